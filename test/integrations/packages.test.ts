/** The tarballs in a real project: installed with npm, and bundled with esbuild. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import full from "../../package.json" with { type: "json" };
import { freshDatabase } from "../fixtures/postgres/database.ts";
import { Project, TARBALLS } from "./packed.ts";
import { bunPath, MODULES, nodePath, OLDEST_NODE, REFUSED_BUNS, REFUSED_NODES } from "./project.ts";

/** Runs the checks of app/. Arguments: a driver, and a file or connection URL. */
const SHOP = {
  "scenario.js": readFileSync(join(import.meta.dir, "dist/scenario.js"), "utf8"),
  "sqlite_driver.js": readFileSync(join(import.meta.dir, "dist/sqlite_driver.js"), "utf8"),
  "webhooks.js": readFileSync(join(import.meta.dir, "dist/webhooks.js"), "utf8"),
  "required.cjs": 'module.exports = require("outbox");',
  "shop.js": `
    import assert from "node:assert/strict";
    import { OutboxError } from "outbox";
    import required from "./required.cjs";
    import { checkDriver } from "./sqlite_driver.js";
    import { check } from "./scenario.js";
    import { checkWebhook } from "./webhooks.js";

    const [driver, address] = process.argv.slice(2);
    const open = {
      pg: async () => new (await import("pg")).default.Pool({ connectionString: address }),
      "Bun.SQL": () => new Bun.SQL(address),
      "better-sqlite3": async (file) => new (await import("better-sqlite3")).default(file),
      "node:sqlite": async (file) => new (await import(driver)).DatabaseSync(file),
      "bun:sqlite": async (file) => new (await import(driver)).Database(file),
    }[driver];

    async function main() {
      assert.equal(required.OutboxError, OutboxError);
      if (driver.includes("sqlite"))
        await checkDriver(await open(address + 2), await open(address + 2));
      const db = await open(address);
      const tx = await (db.reserve?.() ?? db.connect?.() ?? db);
      const execute = (sql) => (tx.exec ?? tx.unsafe ?? tx.query).call(tx, sql);
      const committed = [];
      await check(db, async ({ outbox, id, message, finish }) => {
        await execute("BEGIN");
        try {
          const answer = finish(await outbox.enqueue(tx, ...message));
          await execute("COMMIT");
          committed.push(id);
          return answer;
        } catch (error) {
          await execute("ROLLBACK");
          throw error;
        }
      }, () => committed);
      tx.release?.();
      await checkWebhook(db);
      await (db.end ?? db.close).call(db);
      console.log("passed");
    }
    main();`,
};

async function expectDelivery(project: Project, command: string[], driver: string): Promise<void> {
  await using postgres = driver.includes("sqlite") ? null : await freshDatabase();
  const address = postgres?.address ?? project.file(`${crypto.randomUUID()}.db`);
  expect(await project.run(...command, driver, address)).toBe("passed\n");
}

/** Each Node with a driver of each engine. better-sqlite3 is compiled for the Node in PATH. */
const ON_NODE: [node: string, driver: string][] = [
  [OLDEST_NODE, "pg"],
  [OLDEST_NODE, "node:sqlite"],
  ["in PATH", "pg"],
  ["in PATH", "node:sqlite"],
  ["in PATH", "better-sqlite3"],
];
const node = (version: string): string[] => [
  version === "in PATH" ? "node" : nodePath(version),
  "--no-warnings",
];

const ESBUILD_ARGS =
  "shop.js --bundle --platform=node --external:pg --external:better-sqlite3 --log-level=warning";
/** A common workaround for CommonJS dependencies. The bundle must not declare the same names. */
const BANNER =
  'import { createRequire } from "module"; const require = createRequire(import.meta.url);';

describe.each([
  ["full", "--format=esm"],
  ["full", "--format=cjs"],
  ["full", "--format=esm --minify"],
  ["full", "--format=cjs --minify"],
  ["library", "--format=esm"],
  ["library", "--format=cjs --minify"],
  ["library", "--format=esm --conditions=production --target=node26 --keep-names --minify"],
  ["library", `--format=esm --banner:js=${BANNER}`],
] as const)("the %s package bundled with esbuild %s", (tarball, flags) => {
  // The bundle runs where outbox is not installed.
  const server = new Project();
  afterAll(() => server[Symbol.dispose]());
  const bundle = server.file(flags.includes("esm") ? "shop.mjs" : "shop.cjs");

  beforeAll(async () => {
    using project = new Project(SHOP);
    await project.unpack(TARBALLS[tarball]);
    server.linkDrivers();
    const args = `${ESBUILD_ARGS} ${flags} --outfile=${bundle}`.split(/ (?=--)/);
    expect(await project.run(join(MODULES, ".bin/esbuild"), ...args)).toBe("");
  });

  test.each(ON_NODE)("delivers on Node %s with %s", (version, driver) =>
    expectDelivery(server, [...node(version), bundle], driver),
  );
});

// Bun loads the sources of the full package, and the build of the other.
describe.each(["full", "library"] as const)("the %s package", (tarball) => {
  test.each([...REFUSED_BUNS])("says that Bun %s is too old", async (version) => {
    using project = new Project({
      "imports.js": 'import { OutboxClient } from "outbox"; console.log(OutboxClient);',
      "requires.cjs": 'require("outbox");',
    });
    await project.unpack(TARBALLS[tarball]);
    for (const program of ["imports.js", "requires.cjs"])
      await expect(project.run(bunPath(version), program)).rejects.toThrow(
        `error: outbox needs Bun ${full.engines.bun}, but this is ${version}; upgrade Bun`,
      );
  });
});

describe("the library-only package", () => {
  const project = new Project(SHOP);
  afterAll(() => project[Symbol.dispose]());
  const npm = (where: Project, ...args: string[]): Promise<string> =>
    where.run("npm", ...args, "--offline", "--no-audit", `--cache=${where.file("cache")}`);
  beforeAll(async () => {
    await npm(project, "install", TARBALLS.library);
    project.linkDrivers();
  });

  test("installs alone in under 5 MB, and stays so", async () => {
    using empty = new Project();
    for (const args of [["install", TARBALLS.library], ["install"], ["ci"]]) {
      await npm(empty, ...args);
      const installed = readdirSync(empty.file("node_modules")).toSorted();
      expect(installed).toEqual([".package-lock.json", "outbox"]);
      expect(parseInt(await empty.run("du", "-sk", "node_modules"))).toBeLessThan(4_800);
    }
  });

  test("has the same entry points, its licence, and nothing that runs at install", async () => {
    const manifest = await Bun.file(project.file("node_modules/outbox/package.json")).json();
    expect(manifest).toMatchObject({
      name: "outbox",
      version: full.version,
      engines: full.engines,
    });
    expect(Object.keys(manifest.exports)).toEqual(Object.keys(full.exports));
    expect(Object.keys(manifest).filter((key) => /bin|scripts|dependencies/i.test(key))).toEqual(
      [],
    );
    expect(await project.run("cat", "node_modules/outbox/LICENSE")).toContain("MIT");
  });

  test.each(ON_NODE)("delivers on Node %s with %s", (version, driver) =>
    expectDelivery(project, [...node(version), "shop.js"], driver),
  );

  test.each([...REFUSED_NODES])("says that Node %s is too old", (version) =>
    expect(expectDelivery(project, [...node(version), "shop.js"], "node:sqlite")).rejects.toThrow(
      /Error: .*; upgrade (Node|to Node 26)/,
    ),
  );

  test.each(["bun:sqlite", "Bun.SQL", "pg"])("delivers on Bun with %s", (driver) =>
    expectDelivery(project, [process.execPath, "shop.js"], driver),
  );

  test.each(["bun", OLDEST_NODE])("exports every name once on %s", async (runtime) => {
    project.write({
      "names.js": `import * as imported from "outbox";
        import required from "./required.cjs";
        const same = Object.keys(required).filter((name) => imported[name] === required[name]);
        console.log(same.sort().join());`,
    });
    const names = Object.keys(await import("../../src/index.ts")).toSorted();
    const binary = runtime === "bun" ? process.execPath : nodePath(runtime);
    expect(await project.run(binary, "names.js")).toBe(`${names.join()}\n`);
  });

  test("`npm run pack:library` writes the same bytes again, relative to the caller", async () => {
    const root = join(import.meta.dir, "../..");
    const pack = ["npm", "--silent", "--prefix", root, "run", "pack:library", "--", "--to", "a b"];
    const file = (await project.run(...pack)).trim();
    expect(file).toBe(project.file(`a b/outbox-library-${full.version}.tgz`));
    expect(readFileSync(file).equals(readFileSync(TARBALLS.library))).toBe(true);
  });
});
