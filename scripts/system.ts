/**
 * `npm run test:system`: the tests that need root or tools on the machine. strace counts syncs,
 * libfaketime changes the clock, python3 and sqlite3 use the SQL view, curl, tmux and ntfy run the
 * recipes, and cron and systemd start a runner. `npm test` needs none of these.
 */
import { faketime } from "./faketime.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, runLongStep, testFiles } from "./steps.ts";

ensureRequirements("test:system");
const tests = testFiles("test/system/**/*.test.ts");
const step = { name: "system", args: ["--timeout=60000"], tests };
conclude([await runLongStep(step, { LIBFAKETIME: faketime() ?? "" })]);
