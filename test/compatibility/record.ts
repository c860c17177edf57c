/**
 * `bun test/compatibility/record.ts COMMIT` writes the fixtures of a release, with its binary. Set
 * TEST_POSTGRES_BIN to the oldest supported PostgreSQL, so that every server can restore the dump.
 */
import { Database } from "bun:sqlite";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { COMMANDS } from "../fixtures/cli/commands.ts";
import { hostClock } from "../../src/platform/host.ts";
import { Workstation } from "../support/workstation.ts";
import { recordInitSettings } from "./init_settings.ts";
import { recordJobStates } from "./job_states.ts";
import { recordPostgres } from "./postgres_dump.ts";
import { buildRelease, COMPATIBLE, fixtureOf, runWith } from "./releases.ts";
import { ackToken, commandLines, exportsOf, fill, flagsOf, namesIn, SETTINGS } from "./scenario.ts";

const release = process.argv[2];
if (release === undefined) throw new Error("name the commit of a release");
const checkout = await buildRelease(release);
using place = new Workstation().settings(SETTINGS);
const run = runWith(join(checkout, "dist/outbox"), place);

await fill(run);
writeFileSync(place.file("crash"), "");
await run(["run", "--once"]); // is killed, and leaves a claim behind
rmSync(place.file("crash"));
const at = hostClock.now();
const db = new Database(place.database);
const bytes = db.serialize();
db.close();
await Bun.write(fixtureOf(release, "outbox.db"), bytes);

const USAGE = 2;
const outputs: Record<string, unknown> = {};
for (const line of commandLines(await ackToken(run, 3))) {
  for (const suffix of ["-wal", "-shm"]) rmSync(place.database + suffix, { force: true });
  writeFileSync(place.database, bytes);
  const { code, stdout } = await run(line.split(" "));
  if (code !== USAGE) outputs[line] = { code, names: namesIn(stdout).join(" ") };
}

const flags: Record<string, string> = { "": (await flagsOf(run, "")).join(" ") };
for (const { name } of COMMANDS)
  if ((await run(["help", ...name.split(" ")])).code !== USAGE)
    flags[name] = (await flagsOf(run, name)).join(" ");

const exports = exportsOf((await import(join(checkout, "src/index.ts"))) as object).join(" ");
const table = join(checkout, "src/web/routes.ts");
const routes = existsSync(table) ? readFileSync(table, "utf8").match(/[A-Z]+ api\/\w+/g) : [];
const text = JSON.stringify({ at, flags, outputs, exports, routes }, null, 2);
writeFileSync(fixtureOf(release, "interface.json"), `${text}\n`);

await recordInitSettings(release, join(checkout, "dist/outbox"));
await recordJobStates(release, join(checkout, "dist/outbox"));
if (COMPATIBLE.includes(release)) await recordPostgres(release, join(checkout, "dist/outbox"));
