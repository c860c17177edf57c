/** A home whose source `shop` is on either engine, and a shell in which hints are pasted. */
import { expect } from "bun:test";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { DISPATCH, sh, Workstation } from "../support/workstation.ts";

export const ENGINES = ["SQLite", "PostgreSQL"] as const;

/** Messages to `bad` are rejected, those to `down` fail, and the others are noted in `sent`. */
const dispatch = {
  ...DISPATCH,
  notify_template: sh(
    'case $OUTBOX_DELIVER_TO in bad) exit 9;; down) echo refused >&2; exit 1;; esac; echo "$1" >> sent',
  ),
};

export class Shop extends Workstation implements AsyncDisposable {
  schema: Awaited<ReturnType<typeof freshSchema>> | null = null;
  address = this.file("shop.db");

  /** @param schemaSql the schema of an earlier revision */
  static async on(engine: string, schemaSql?: string): Promise<Shop> {
    const shop = new Shop();
    if (engine !== "SQLite") shop.schema = await freshSchema(schemaSql);
    shop.address = shop.schema?.address ?? shop.address;
    return shop.settings({ sources: { shop: shop.address }, dispatch });
  }

  /** Enqueues a batch. A line that is no text gets a kind and a destination. */
  async add(lines: readonly (object | string)[], flags = "--source shop"): Promise<void> {
    const texts = lines.map((line) =>
      typeof line === "string" ? line : JSON.stringify({ kind: "k", deliver_to: "me", ...line }),
    );
    await this.runLine(`enqueue --batch - ${flags}`, { stdin: texts.join("\n") });
  }

  /** Runs a line in a shell, and returns its stdout. It must succeed. */
  async paste(line: string): Promise<string> {
    const result = await this.sh(line);
    expect({ line, ...result }).toEqual({ line, ...result, code: 0 });
    return result.stdout;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.schema?.[Symbol.asyncDispose]();
    this[Symbol.dispose]();
  }
}

/** Returns the commands that an error or a note suggests. */
export function suggested(text: string): string[] {
  return Array.from(text.matchAll(/: +(outbox .*?)(?=; |$)/gm), ([, line = ""]) => line);
}
