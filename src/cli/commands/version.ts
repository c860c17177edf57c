/**
 * `outbox version`: prints the version. With `--json`, also prints the commit, and the versions of
 * Bun, SQLite and the schema.
 */
import { defineCommand } from "citty";
import { sqliteVersion } from "../../store/sqlite/open.ts";
import { SCHEMA_VERSION } from "../../store/sqlite/version.ts";
import type { Args } from "../args/args.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { jsonLine } from "../../core/format.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "version",
    group: "Set up",
    description: "Print the version",
    usage: "version [--json]",
    examples: [
      { line: "outbox version --json", description: "With the schema number and the platform" },
    ],
    exits: [],
  },
  args: { ...JSON_FLAG },
  run: handler(run),
});

/**
 * The build sets these two: the version from package.json, and the commit if the sources equal it.
 */
declare const OUTBOX_VERSION: string | undefined;
declare const OUTBOX_COMMIT: string | null | undefined;

export const VERSION = typeof OUTBOX_VERSION === "string" ? OUTBOX_VERSION : "0.0.0-source";

function run(args: Args, io: Io): Promise<number> {
  io.out(
    args.on("json")
      ? jsonLine({
          version: VERSION,
          commit: typeof OUTBOX_COMMIT === "string" ? OUTBOX_COMMIT : null,
          schema: SCHEMA_VERSION,
          bun: Bun.version,
          sqlite: sqliteVersion(),
          platform: process.platform,
          arch: process.arch,
        })
      : `outbox ${VERSION}\n`,
  );
  return Promise.resolve(OK);
}
