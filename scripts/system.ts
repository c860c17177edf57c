/**
 * `npm run test:system`: the tests that need root or tools on the machine. strace counts syncs,
 * libfaketime changes the clock, python3 and sqlite3 use the SQL view, curl, tmux and ntfy run the
 * recipes, and cron and systemd start a runner. `npm test` needs none of these.
 */
import { basename } from "node:path";
import { faketime } from "./faketime.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, runLongStep, testFiles } from "./steps.ts";

ensureRequirements("test:system");
// On Linux, a child's peak memory starts at that of its parent. The hostile tests limit it, so each
// of their files gets a test process that no other file has grown.
// The tmux tests take as long as all others, so they get a time limit of their own.
const byStep = Map.groupBy(testFiles("test/system/**/*.test.ts"), (file) => {
  if (file.includes("/hostile/")) return `system-${basename(file, ".test.ts")}`;
  return basename(file).startsWith("tmux") ? "system-tmux" : "system";
});
const env = { LIBFAKETIME: faketime() ?? "" };
const results = [];
for (const [name, tests] of byStep)
  results.push(await runLongStep({ name, args: ["--timeout=60000"], tests }, env));
conclude(results);
