/**
 * Checks everything that must hold before a commit: `bun run check`, or `npm test`, which installs
 * first. Checks types, lint, format and documents, builds the binary, and runs the quick tests.
 * With `--slow`, it builds the binary and runs only the slow tests. Only a failed build stops later
 * steps; a failed step shows its output. The failed tests are listed again at the end, because that
 * output can be long. The last line is `N passed, N failed`.
 */
import {
  closeSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  rmSync,
} from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { type Server, startServer } from "../test/fixtures/postgres/server.ts";
import { scratchRoot } from "./scratch_root.ts";
import { type Group, groupOf } from "./test_groups.ts";
import { failuresIn, sum, type Tally, tally } from "./tally.ts";

const root = join(import.meta.dir, "..");
const bun = process.execPath;
const group: Group = process.argv.includes("--slow") ? "slow" : "quick";
const OXLINT = [bun, "node_modules/oxlint/bin/oxlint", "--type-aware", "--deny-warnings"];
const SOURCES = [
  "src/**/*.ts",
  "src/**/*.tsx",
  "src/**/*.css",
  "test/**/*.ts",
  "scripts/**/*.ts",
  "examples/*/*.js",
];
/** A test that takes longer is ended as hanging. */
const TEST_TIMEOUT_MS = 60_000;
/** A step that takes longer is ended as hanging. */
const STEP_TIMEOUT_MS = 900_000;

/**
 * Turns off features that only help processes that live for minutes. This saves a fifth of the
 * work. In tests, these are the last compiler of the JIT, parallel garbage collection, and the
 * return of memory to the system. In the checkers, which are written in Go, it is frequent garbage
 * collection.
 */
const SHORT_LIVED = {
  BUN_JSC_useFTLJIT: "0",
  BUN_JSC_numberOfGCMarkers: "1",
  MIMALLOC_PURGE_DELAY: "-1",
  GOGC: "400",
};

const PARALLEL: readonly string[] = [
  // One more worker than cores, because many tests wait for child processes.
  `--parallel=${availableParallelism() + 1}`,
  // Isolation would load the sources again for every file.
  "--no-isolate",
  // Slow files start first. `npm test -- --update-timings` measures them again.
  "--timings=test/timings.json",
  ...process.argv.filter((argument) => argument === "--update-timings"),
];

interface Step {
  readonly name: string;
  readonly command: readonly string[];
  /** For a test run: its files, and the path of its report. */
  readonly tests?: { readonly files: readonly string[]; readonly report: string };
}

interface Result {
  readonly ok: boolean;
  readonly tally: Tally;
  readonly failedTests?: readonly string[];
}

const scratch = mkdtempSync(join(scratchRoot(), "outbox-check-"));
/** The directory for temporary files of the steps. */
const temporary = join(scratch, "tmp");
mkdirSync(temporary);
/** It starts beside the build. Tests wait for it. */
const server = sharedServer();
try {
  const results = (await Promise.all([buildAndTest(), staticChecks()])).flat();
  const { passed, failed } = sum([...results, litter()].map((result) => result.tally));
  for (const line of results.flatMap((result) => result.failedTests ?? []))
    console.log(`FAILED  ${line}`);
  process.exitCode = failed === 0 ? 0 : 1;
  console.log(`${passed} passed, ${failed} failed`);
} finally {
  rmSync(scratch, { recursive: true, force: true });
  await (await server)?.[Symbol.asyncDispose]();
}

/**
 * Starts one PostgreSQL server for all tests. Returns null if the caller names one, or if it does
 * not start. Then the tests that need one try themselves, and fail if they cannot.
 */
async function sharedServer(): Promise<Server | null> {
  if (process.env["TEST_POSTGRES_URL"] !== undefined) {
    console.log("using   the server of TEST_POSTGRES_URL");
    return null;
  }
  try {
    const started = await startServer();
    process.env["TEST_POSTGRES_URL"] = started.url;
    console.log(`using   ${started.description}`);
    return started;
  } catch (error) {
    console.log(String(error));
    return null;
  }
}

/** Returns the steps without tests. The tools run in this Bun, so Node is not needed. */
function staticSteps(): Step[] {
  return [
    // The linter contains the compiler, and reports the type errors of the source.
    { name: "types, lint", command: [...OXLINT, "--type-check", "src"] },
    {
      name: "lint of tests",
      command: [
        ...OXLINT,
        // Their own suites install the packages that these files import, and check them.
        "--ignore-pattern=test/browser",
        "--ignore-pattern=test/integrations/app",
        "test",
        "scripts",
      ],
    },
    // Their packages are not installed here. `test:integrations` lints them with types.
    {
      name: "lint of examples",
      command: [...OXLINT.filter((word) => word !== "--type-aware"), "examples"],
    },
    { name: "format", command: [bun, "fmt", "--no-script", "--check", ...SOURCES] },
    { name: "declarations", command: [bun, "scripts/types.ts", "--check"] },
    { name: "docs", command: [bun, "scripts/docs.ts", "--check"] },
  ];
}

async function staticChecks(): Promise<Result[]> {
  const results: Result[] = [];
  for (const step of group === "quick" ? staticSteps() : []) results.push(await runStep(step));
  return results;
}

async function buildAndTest(): Promise<Result[]> {
  const built = await runStep({ name: "build", command: [bun, "scripts/build.ts"] });
  if (!built.ok) return [built];
  const files = [...new Bun.Glob("test/**/*.test.ts").scanSync({ cwd: root })]
    .toSorted()
    .filter((file) => groupOf(file) === group);
  // These measure memory, so they need a small process: a child's peak starts at its parent's size.
  const hostile = files.filter((file) =>
    /^test\/(?:hostile\/|unit\/transport\/command\/spawn)/.test(file),
  );
  const others = files.filter((file) => !hostile.includes(file));
  await server;
  const steps = [testStep("tests", others, PARALLEL)];
  if (hostile.length > 0) steps.push(testStep("hostile input", hostile));
  return [built, ...(await Promise.all(steps.map(runStep)))];
}

function testStep(name: string, files: readonly string[], flags: readonly string[] = []): Step {
  const report = join(scratch, `${name}.xml`);
  const command = [
    bun,
    "test",
    ...flags,
    "--only-failures",
    `--timeout=${TEST_TIMEOUT_MS}`,
    "--reporter=junit",
    `--reporter-outfile=${report}`,
    ...files.map((file) => `./${file}`),
  ];
  return { name, command, tests: { files, report } };
}

/**
 * Fails if a step left temporary files behind. On a machine that runs the tests every day, they
 * would become thousands.
 */
function litter(): Result {
  const left = readdirSync(temporary);
  if (left.length === 0) return { ok: true, tally: { passed: 0, failed: 0 } };
  console.log(
    `FAILED  temporary files: ${left.length} left behind: ${left.slice(0, 5).join(", ")}`,
  );
  return { ok: false, tally: { passed: 0, failed: 1 } };
}

async function runStep(step: Step): Promise<Result> {
  const started = performance.now();
  const output = join(scratch, `${step.name}.txt`);
  const exitCode = await run(step, output);
  const report = step.tests === undefined ? null : read(step.tests.report);
  const counted =
    step.tests === undefined
      ? { passed: 0, failed: exitCode === 0 ? 0 : 1 }
      : tally({ exitCode, report, files: step.tests.files });
  const ok = counted.failed === 0;
  const seconds = ((performance.now() - started) / 1_000).toFixed(1);
  const count =
    step.tests === undefined
      ? ""
      : `, ${counted.passed} passed${ok ? "" : `, ${counted.failed} failed`}`;
  console.log(`${ok ? "ok    " : "FAILED"}  ${step.name} (${seconds} s${count})`);
  if (!ok)
    console.log(`${read(output)?.trimEnd() ?? ""}\n--- end of ${step.name}, exit code ${exitCode}`);
  return { ok, tally: counted, failedTests: failuresIn(report ?? "") };
}

/**
 * Runs a command with its output in a file. A pipe would stay open while a process runs that a
 * failed test left behind.
 */
async function run({ command }: Step, output: string): Promise<number> {
  const fd = openSync(output, "w");
  try {
    const child = Bun.spawn([...command], {
      cwd: root,
      env: { ...environment(), ...SHORT_LIVED },
      stdio: ["ignore", fd, fd],
      timeout: STEP_TIMEOUT_MS,
      killSignal: "SIGKILL",
    });
    return await child.exited;
  } finally {
    closeSync(fd);
  }
}

/**
 * The caller's environment, without the variables that would lead a test to the caller's own
 * outbox, and with a separate directory for temporary files.
 */
function environment(): Record<string, string | undefined> {
  const own = Object.entries(process.env).filter(([name]) => !/^(?:OUTBOX_|PG[A-Z])/.test(name));
  return { ...Object.fromEntries(own), TZ: "UTC", TMPDIR: temporary };
}

function read(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return null;
  }
}
