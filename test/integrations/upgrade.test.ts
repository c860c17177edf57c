/** Any call can be the first after an upgrade, with each SQLite driver on its oldest runtime. */
import { describe, expect, test } from "bun:test";
import { SCHEMA_REVISION } from "../../src/store/sqlite/version.ts";
import { recorded, revisionOf } from "../compatibility/origins.ts";
import { COMPATIBLE, fixtureOf } from "../compatibility/releases.ts";
import { scratch } from "../support/basics.ts";
import { nodePath, OLDEST_NODE, run } from "./project.ts";

function needsMigration(release: string): boolean {
  using db = recorded(release);
  return revisionOf(db) < SCHEMA_REVISION;
}

/** The last release, and the last one with an older schema if that is another. */
const RELEASES = new Set([COMPATIBLE.at(-1) ?? "", COMPATIBLE.findLast(needsMigration) ?? ""]);

describe.each([...RELEASES])("the file of release %s", (release) => {
  describe.each([
    ["bun:sqlite", "Bun", process.execPath],
    ["better-sqlite3", "Node", "node"],
    ["node:sqlite", `Node ${OLDEST_NODE}`, nodePath(OLDEST_NODE)],
    ["node:sqlite", "Node", "node"],
  ])("with %s on %s", (driver, _, binary) => {
    test.each([
      ["only outbox's tables", "none"],
      ["an application's table", "shop"],
    ])("serves every first call if it has %s", async (_title, tables) => {
      using dir = scratch();
      const file = fixtureOf(release, "outbox.db");
      const output = await run([binary, "dist/first_call.js", driver, file, dir.file(""), tables]);

      const isCopied = tables === "none" && needsMigration(release);
      const calls = isCopied ? "work,drain,deliver,list,stats,cancel" : "never";
      expect(output).toStartWith(`copied: ${calls}\n`);
    });
  });
});
