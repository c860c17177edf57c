/**
 * `npm run test:system`: the tests that need root or tools on the machine. strace counts syncs,
 * libfaketime changes the clock, python3 and sqlite3 use the SQL view, curl, tmux and ntfy run the
 * recipes, and cron and systemd start a runner. `npm test` needs none of these.
 */
import { basename } from "node:path";
import { faketime } from "./faketime.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, type Result, runLongStep, testFiles } from "./steps.ts";

ensureRequirements("test:system");

const files = testFiles("test/system/**/*.test.ts");
const tmux = testFiles("test/system/tmux*.test.ts");
const receivers = ["test/system/receivers.test.ts"];
const limited = [...testFiles("test/system/hostile/*.test.ts"), "test/system/heavy.test.ts"];
const others = files.filter((file) => ![...tmux, ...receivers, ...limited].includes(file));

/** Slow files start first, so that no worker is left alone with one at the end. */
const SHARED_WORKERS = ["--no-isolate", "--timings=test/timings.json"];

// The tests of tmux and of receivers mostly wait, so the others run beside them.
const results = await Promise.all([
  runTests("system-tmux", tmux, ["--parallel=4", ...SHARED_WORKERS]),
  runTests("system-receivers", receivers).then(async (result) => [result, ...(await runLimited())]),
  runTests("system", others, ["--parallel=2", ...SHARED_WORKERS]),
]);
conclude(results.flat());

/**
 * On Linux, a child's peak memory starts at that of its parent. These tests limit it, so each
 * of their files gets a test process that no other file has grown.
 */
async function runLimited(): Promise<Result[]> {
  const results: Result[] = [];
  for (const file of limited)
    results.push(await runTests(`system-${basename(file, ".test.ts")}`, [file]));
  return results;
}

function runTests(
  name: string,
  tests: readonly string[],
  flags: readonly string[] = [],
): Promise<Result> {
  const env = { LIBFAKETIME: faketime() ?? "" };
  return runLongStep({ name, args: [...flags, "--timeout=180000"], tests }, env);
}
