/**
 * `outbox version`: prints the version. With `--json`, also prints the commit, and the versions of
 * Bun, SQLite and the schema.
 */
import { defineCommand } from "citty";
import { buildInfo, VERSION } from "../../app/version.ts";
import type { Args } from "../args/args.ts";
import { OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { jsonLine } from "../../core/format.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "version",
    group: "Setup",
    description: "Print the version",
    usage: "version [--json]",
    examples: [
      {
        line: "outbox version --json",
        description: "Include the commit, schema version and platform",
      },
    ],
    exits: [],
  },
  args: { ...JSON_FLAG },
  run: handler(run),
});

function run(args: Args, io: Io): Promise<number> {
  io.out(args.on("json") ? jsonLine(buildInfo()) : `outbox ${VERSION}\n`);
  return Promise.resolve(OK);
}
