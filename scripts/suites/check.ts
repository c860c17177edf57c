/**
 * Checks everything that must hold before a commit: `bun run check`, or `npm test`, which installs
 * first. Checks types, lint, format and documents, builds the binary, and runs the quick tests.
 * With `--slow`, it lints the tests with types and runs the slow tests instead. `--long` runs the
 * further seeds and rows, and `--mutations` the planted faults. Only a failed build stops later
 * steps. The last line is `N passed, N failed`.
 */
import { mkdirSync, mkdtempSync, readdirSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join } from "node:path";
import { type Server, startServer } from "../../test/fixtures/postgres/server.ts";
import type { Env } from "./environment.ts";
import { runLongCasesOfOtherSuites } from "./long.ts";
import { ensureRequirements } from "./requirements.ts";
import { scratchRoot } from "./scratch_root.ts";
import { conclude, type Result, runStep, type Step, testFiles } from "./steps.ts";
import { groupOf, hasLongCases, hasRareCases } from "./test_groups.ts";

const suite =
  (["slow", "long", "mutations"] as const).find((it) => process.argv.includes(`--${it}`)) ??
  "quick";
const OXLINT = ["node_modules/oxlint/bin/oxlint", "--deny-warnings"];
const TEST_CODE = [
  // Their own suites install the packages that these files import, and check them.
  "--ignore-pattern=test/browser",
  "--ignore-pattern=test/integrations/app",
  "test",
  "scripts",
];
const SOURCES = [
  "src/**/*.ts",
  "src/**/*.tsx",
  "src/**/*.css",
  "test/**/*.ts",
  "scripts/**/*.ts",
  "examples/*/*.js",
];
/** A test that takes longer is ended as hanging. */
const TEST_TIMEOUT_MS = 120_000;
/** A step that takes longer is ended as hanging. */
const STEP_TIMEOUT_MS = suite === "quick" ? 900_000 : 2_400_000;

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

/** Each thread of a checker resolves the shared types again, and the tests need cores too. */
const CHECKERS: Env = { GOMAXPROCS: String(Math.ceil(availableParallelism() / 2)) };

/** Trades memory for time, with larger pages and no garbage collection by the clock. */
const MORE_MEMORY: Env = { MIMALLOC_ALLOW_THP: "1", BUN_GC_TIMER_DISABLE: "1" };

const PARALLEL: readonly string[] = [
  // More workers than cores, because many tests wait for child processes, and slow ones for timers.
  `--parallel=${availableParallelism() + (suite === "slow" ? 2 : 1)}`,
  // Isolation would load the sources again for every file.
  "--no-isolate",
  // Slow files start first. `npm test -- --update-timings` measures them again.
  "--timings=test/timings.json",
  ...process.argv.filter((argument) => argument === "--update-timings"),
];

if (suite === "long") ensureRequirements("test:long");
const parent = scratchRoot();
const scratch = mkdtempSync(join(parent, "outbox-check-"));
/** The directory for temporary files of the steps. */
const temporary = join(scratch, "tmp");
mkdirSync(temporary);
/** It starts beside the build. Tests wait for it. */
const server = sharedServer();
try {
  const results = (await Promise.all([buildAndTest(), staticChecks()])).flat();
  conclude([...results, litter()]);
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
    const isInMemory = parent !== tmpdir();
    const started = await startServer(isInMemory && suite === "quick" ? { parent } : {});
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
  if (suite === "mutations" || suite === "long") return [];
  if (suite === "slow")
    return [{ name: "lint of tests with types", args: [...OXLINT, "--type-aware", ...TEST_CODE] }];
  return [
    // The linter contains the compiler, and reports the type errors of the source.
    { name: "types, lint", args: [...OXLINT, "--type-aware", "--type-check", "src"] },
    // The examples' packages are not installed here. `test:integrations` lints them with types.
    { name: "lint of tests and examples", args: [...OXLINT, "test", "scripts", "examples"] },
    { name: "format", args: ["fmt", "--no-script", "--check", ...SOURCES] },
    { name: "declarations", args: ["scripts/build/types.ts", "--check"] },
    { name: "docs", args: ["scripts/docs/docs.ts", "--check"] },
  ];
}

async function staticChecks(): Promise<Result[]> {
  const results: Result[] = [];
  for (const step of staticSteps()) results.push(await run(step, CHECKERS));
  return results;
}

async function buildAndTest(): Promise<Result[]> {
  const built = await run({ name: "build", args: ["scripts/build/build.ts"] });
  if (built.tally.failed > 0) return [built];
  await server;
  return [built, ...(await test())];
}

async function test(): Promise<Result[]> {
  const files = testFiles("test/**/*.test.ts");
  const own = files.filter((file) => groupOf(file) === suite);
  switch (suite) {
    case "quick":
      return runTests("tests", own, { TEST_CASES: "ordinary" });
    case "slow":
      return [
        ...(await runTests("slow files", own)),
        ...(await runTests("rare cases", files.filter(hasRareCases), { TEST_CASES: "rare" })),
      ];
    case "long": {
      const long = files.filter((file) => groupOf(file) !== "separate" && hasLongCases(file));
      return [
        ...(await runTests("further seeds and rows", long, { TEST_LONG: "1" })),
        ...(await runLongCasesOfOtherSuites()),
      ];
    }
    case "mutations":
      return runTests("planted faults", own);
  }
}

function runTests(name: string, files: readonly string[], env: Env = {}): Promise<Result[]> {
  // These measure memory, so they need a small process: a child's peak starts at its parent's size.
  const hostile = files.filter((file) =>
    /^test\/(?:hostile\/|unit\/transport\/command\/spawn)/.test(file),
  );
  const others = files.filter((file) => !hostile.includes(file));
  const memory = suite === "quick" ? MORE_MEMORY : {};
  const steps = [run(testStep(name, others, PARALLEL), { ...memory, ...env })];
  if (hostile.length > 0) steps.push(run(testStep(`${name} with hostile input`, hostile), env));
  return Promise.all(steps);
}

function testStep(name: string, tests: readonly string[], flags: readonly string[] = []): Step {
  return { name, args: [...flags, "--only-failures", `--timeout=${TEST_TIMEOUT_MS}`], tests };
}

/**
 * Fails if a step left temporary files behind. On a machine that runs the tests every day, they
 * would become thousands.
 */
function litter(): Result {
  const left = readdirSync(temporary);
  if (left.length === 0) return { tally: { passed: 0, failed: 0 } };
  console.log(
    `FAILED  temporary files: ${left.length} left behind: ${left.slice(0, 5).join(", ")}`,
  );
  return { tally: { passed: 0, failed: 1 } };
}

function run(step: Step, more: Env = {}): Promise<Result> {
  const env = { ...SHORT_LIVED, ...more, TMPDIR: temporary };
  return runStep(step, { logs: scratch, env, timeoutMs: STEP_TIMEOUT_MS });
}
