/** Runs the steps of a test suite, counts their results, and prints the suite's closing line. */
import { closeSync, mkdirSync, openSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { type Env, testEnv } from "./environment.ts";
import { crashesIn, failuresIn, sum, type Tally, tally } from "./tally.ts";

const root = join(import.meta.dir, "../..");

export interface Step {
  readonly name: string;
  /** The arguments of Bun. For a test run, these are the flags of `bun test`. */
  readonly args: readonly string[];
  /** The files of a test run, as paths from the root. */
  readonly tests?: readonly string[];
}

export interface StepOptions {
  /** The directory that gets the output of the step, and the report of its tests. */
  readonly logs: string;
  /** What the step gets in addition to `testEnv`. */
  readonly env: Env;
  /** A step that takes longer is ended as hanging. */
  readonly timeoutMs: number;
}

export interface Result {
  readonly tally: Tally;
  readonly failedTests?: readonly string[];
}

/** Returns the test files that match a glob, as paths from the root. */
export function testFiles(glob: string): string[] {
  return [...new Bun.Glob(glob).scanSync({ cwd: root })]
    .filter((file) => !file.includes("/node_modules/"))
    .toSorted();
}

/** Runs a step that takes minutes. Its output stays in `dist/logs`, where it can be followed. */
export function runLongStep(step: Step, env: Env = {}): Promise<Result> {
  const logs = join(root, "dist/logs");
  mkdirSync(logs, { recursive: true });
  console.log(`running ${step.name}; its output is in dist/logs/${step.name}.txt`);
  return runStep(step, { logs, env, timeoutMs: 2_400_000 });
}

/** Runs a step and prints a line about it. A failed step also shows its output. */
export async function runStep({ name, args, tests }: Step, options: StepOptions): Promise<Result> {
  // Without files, Bun would run every test of the repository.
  if (tests?.length === 0) throw new Error(`the step ${name} has no test files`);

  const started = performance.now();
  const output = join(options.logs, `${name}.txt`);
  const reportFile = join(options.logs, `${name}.xml`);
  // The report of an earlier run must not count for a run that writes none.
  rmSync(reportFile, { force: true });
  const reporter = ["--reporter=junit", `--reporter-outfile=${reportFile}`];
  const exitCode = await run(
    tests === undefined
      ? args
      : ["test", ...args, ...reporter, ...tests.map((file) => `./${file}`)],
    output,
    options,
  );
  if (exitCode === null) {
    const line = `${name} timed out after ${options.timeoutMs / 1_000} s, so it has no result`;
    console.log(`FAILED  ${line}\n${read(output)?.trimEnd() ?? ""}\n--- end of ${name}`);
    const hint = "a test hangs, or the machine is too busy";
    return { tally: { passed: 0, failed: 1 }, failedTests: [`${line}; ${hint}`] };
  }
  const report = read(reportFile);
  const counted =
    tests === undefined
      ? { passed: 0, failed: exitCode === 0 ? 0 : 1 }
      : tally({ exitCode, report, files: tests });
  const ok = counted.failed === 0;
  const seconds = ((performance.now() - started) / 1_000).toFixed(1);
  const count =
    tests === undefined
      ? ""
      : `, ${counted.passed} passed${ok ? "" : `, ${counted.failed} failed`}`;
  console.log(`${ok ? "ok    " : "FAILED"}  ${name} (${seconds} s${count})`);
  if (ok) return { tally: counted };
  const printed = read(output)?.trimEnd() ?? "";
  console.log(`${printed}\n--- end of ${name}, exit code ${exitCode}`);
  return { tally: counted, failedTests: [...crashesIn(printed), ...failuresIn(report ?? "")] };
}

/**
 * Lists the failed tests again, because the output of a step can be long. Then prints
 * `N passed, N failed`, which `.ci/run` reads, and sets the exit code.
 */
export function conclude(results: readonly Result[]): void {
  const { passed, failed } = sum(results.map((result) => result.tally));
  for (const line of results.flatMap((result) => result.failedTests ?? []))
    console.log(`FAILED  ${line}`);
  process.exitCode = failed === 0 ? 0 : 1;
  console.log(`${passed} passed, ${failed} failed`);
}

/**
 * Runs Bun with its output in a file. A pipe would stay open while a process runs that a failed
 * test left behind.
 * @returns the exit code, or null if it timed out
 */
async function run(
  args: readonly string[],
  output: string,
  { env, timeoutMs }: StepOptions,
): Promise<number | null> {
  const fd = openSync(output, "w");
  try {
    const signal = AbortSignal.timeout(timeoutMs);
    const code = await Bun.spawn([process.execPath, ...args], {
      cwd: root,
      env: { ...testEnv(), ...env },
      stdio: ["ignore", fd, fd],
      signal,
      killSignal: "SIGKILL",
    }).exited;
    return signal.aborted ? null : code;
  } finally {
    closeSync(fd);
  }
}

function read(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return null;
  }
}
