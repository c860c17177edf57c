/**
 * Tests the built program against crashes: `npm run torture` takes about an hour on two cores,
 * `npm run torture:quick` about three minutes. It kills the program before every system call that
 * writes. It cuts the power of its disk at every moment, fills the disk, and lets every call to its
 * files fail. It also races and freezes runners. A missing tool is an error. The figures go to
 * dist/torture.json.
 */
import { mkdtempSync, rmdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { crashes } from "../../test/torture/crashes.ts";
import { disks } from "../../test/torture/disks.ts";
import { power } from "../../test/torture/power.ts";
import { lineOf, type Part, part, show } from "../../test/torture/report.ts";
import { races } from "../../test/torture/races.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude } from "./steps.ts";

const root = join(import.meta.dir, "../..");
/**
 * `wanted` holds the names of the parts to run; empty means all. An unknown name is refused at
 * once, not after an hour.
 */
const {
  values: { quick },
  positionals: wanted,
} = parseArgs({ options: { quick: { type: "boolean", default: false } }, allowPositionals: true });

const PARTS: Readonly<
  Record<string, (scratch: string) => Promise<Omit<Part, "name" | "seconds">>>
> = {
  crash: (scratch) =>
    crashes(
      scratch,
      quick ? { every: 40, randomly: 30, atOnce: 3 } : { every: 1, randomly: 500, atOnce: 3 },
    ),
  disk: (scratch) => disks(scratch, quick ? { every: 40, atOnce: 3 } : { every: 1, atOnce: 3 }),
  power: (scratch) => power(scratch, quick ? 4_000 : 110_000),
  race: (scratch) =>
    races(scratch, quick ? { enqueues: 40, freezes: 2 } : { enqueues: 200, freezes: 8 }),
};

const unknown = wanted.filter((name) => !Object.hasOwn(PARTS, name));
for (const name of unknown)
  console.error(`torture: there is no part ${name}; name some of ${Object.keys(PARTS).join(" ")}`);
if (unknown.length > 0) process.exit(1);
ensureRequirements("torture");

// A disk in memory is enough, because killing a process leaves the machine running. It also wears
// out no real disk.
const scratch = mkdtempSync(join(tmpdir(), "outbox-torture-"));
mount(["-t", "tmpfs", "-o", "size=4g,mode=700", "tmpfs", scratch]);
const done: Part[] = [];
// The run counts as failed unless it reaches its end.
process.exitCode = 1;
let finished = false;
process.on("exit", () => {
  if (!finished) console.error("torture: FAILED, it ended before its end");
  if (Bun.spawnSync(["umount", "-l", scratch]).exitCode === 0) rmdirSync(scratch);
  else console.error(`torture: ${scratch} is still mounted; umount it`);
});
for (const signal of ["SIGINT", "SIGTERM"] as const)
  process.on(signal, () => {
    console.error(`torture: ended by ${signal}`);
    process.exit(1);
  });
for (const [name, work] of Object.entries(PARTS)) {
  if (wanted.length > 0 && !wanted.includes(name)) continue;
  const result = await part(name, () => work(scratch));
  show(result);
  done.push(result);
}
await Bun.write(
  join(root, "dist", "torture.json"),
  `${JSON.stringify({ date: new Date().toISOString().slice(0, 10), quick, parts: done.map((part) => figures(part)) }, null, 2)}\n`,
);
const violations = done.reduce((sum, { violations }) => sum + violations.length, 0);
console.log(`torture: ${violations === 0 ? "passed" : "FAILED"}, ${violations} violations`);
const failed = done.filter((part) => part.violations.length > 0).length;
conclude([{ tally: { passed: done.length - failed, failed } }]);
finished = true;
process.exit();

function mount(options: readonly string[]): void {
  const { exitCode, stderr } = Bun.spawnSync(["mount", ...options]);
  if (exitCode === 0) return;
  console.error(
    `torture: cannot mount a disk in memory: ${stderr.toString().trim()}; ` +
      "run it where root may mount",
  );
  process.exit(1);
}

/** The figures of a part, for `scripts/docs/figures.ts`. */
function figures({ name, counts, violations, seconds, ...rest }: Part): object {
  const part = { name, counts, violations, seconds, ...rest };
  return {
    part: name,
    ...counts,
    violations: violations.length,
    seconds: Math.round(seconds),
    line: lineOf(part),
  };
}
