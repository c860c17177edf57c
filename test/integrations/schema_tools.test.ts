/** Runs drizzle-kit and Prisma with the configurations in docs/orms.md. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { countPending, enqueue, install } from "../../src/index.ts";
import { parts } from "../../src/store/sqlite/migrate.ts";
import { scratch } from "../support/basics.ts";
import { MODULES, run } from "./project.ts";

const ROOT = join(import.meta.dir, "../..");
const REQUEST = { kind: "paid", deliver_to: "billing" };

function documented(name: string): string {
  const blocks = readFileSync(join(ROOT, "docs/orms.md"), "utf8").split(/```\w*\n/);
  return blocks.find((block) => block.startsWith(`// ${name}`)) ?? expect.unreachable(name);
}

/** An application whose outbox holds one message. */
class Shop implements Disposable {
  readonly #dir = scratch();

  constructor() {
    symlinkSync(MODULES, this.#dir.file("node_modules"));
    using db = this.open();
    install(db);
    enqueue(db, REQUEST);
  }

  open(): Database {
    return new Database(this.#dir.file("shop.db"));
  }

  write(name: string, text: string): void {
    writeFileSync(this.#dir.file(name), text);
  }

  install(): Promise<string> {
    return run([join(ROOT, "dist/outbox"), "migrate", "--install", "--db=shop.db"], this.#dir.path);
  }

  drizzleKit(command: string, column = "text()"): Promise<string> {
    this.write("drizzle.config.ts", documented("drizzle.config.ts"));
    this.write(
      "schema.ts",
      `import { integer, sqliteTable, text } from "drizzle-orm/sqlite-core";
      export const orders = sqliteTable("orders", { id: integer().primaryKey(), note: ${column} });`,
    );
    return run(["node", join(MODULES, "drizzle-kit/bin.cjs"), command], this.#dir.path);
  }

  /**
   * Uses Prisma 6, whose schema engine is on npm as WebAssembly; Prisma 7 must download its own.
   * That engine leaves a timer running, so each call takes a minute.
   */
  prismaPush(isConfigured: boolean, column = "String?"): Promise<string> {
    this.write("documented.ts", documented("prisma.config.ts"));
    this.write(
      "prisma.config.ts",
      `import { PrismaBetterSQLite3 } from "prisma6-sqlite";
      import config from "./documented.ts";
      export default {
        experimental: { ...config.experimental, adapter: true },
        tables: ${isConfigured ? "config.tables" : "{}"},
        engine: "js",
        adapter: async () => new PrismaBetterSQLite3(config.datasource),
      };`,
    );
    this.write(
      "schema.prisma",
      `generator client {\nprovider = "prisma-client-js"\nengineType = "client"\n}
      datasource db {\nprovider = "sqlite"\nurl = "file:shop.db"\n}
      model orders {\nid Int @id\nnote ${column}\n}`,
    );
    const push = ["db", "push", "--skip-generate", ...(isConfigured ? [] : ["--accept-data-loss"])];
    return run(["node", join(MODULES, "prisma6/build/index.js"), ...push], this.#dir.path);
  }

  expectIntact(messages: number, noteType: string): void {
    using db = this.open();
    using model = new Database(":memory:");
    install(model);
    expect(parts(db)).toEqual(expect.arrayContaining(parts(model)));
    expect(countPending(db)).toBe(messages);
    expect(enqueue(db, REQUEST).outcome).toBe("created");
    const note = db.query("SELECT type FROM pragma_table_info('orders') WHERE name = 'note'");
    expect(note.get()).toEqual({ type: noteType });
  }

  [Symbol.dispose](): void {
    this.#dir[Symbol.dispose]();
  }
}

test.concurrent(
  "drizzle-kit push creates and rebuilds a table, and install restores the views",
  async () => {
    using shop = new Shop();
    await shop.drizzleKit("push");
    await shop.install();
    shop.expectIntact(1, "TEXT");
    await shop.drizzleKit("push", "integer()");
    await shop.install();
    shop.expectIntact(2, "INTEGER");
  },
);

test.concurrent("drizzle-kit generate, migrate and pull leave the outbox alone", async () => {
  using shop = new Shop();
  for (const command of ["generate", "migrate", "pull"]) await shop.drizzleKit(command);
  shop.expectIntact(1, "TEXT");
});

test.concurrent(
  "prisma db push creates and rebuilds a table, and leaves the outbox alone",
  async () => {
    using shop = new Shop();
    await shop.prismaPush(true);
    await shop.prismaPush(true, "Int?");
    shop.expectIntact(1, "INTEGER");
  },
);

test.concurrent(
  "after an unconfigured prisma db push, install reports the loss and starts over",
  async () => {
    using shop = new Shop();
    await shop.prismaPush(false);
    expect(await shop.install()).toContain("lost");
    shop.expectIntact(0, "TEXT");
  },
);
