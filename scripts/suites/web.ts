/** `npm run test:web`: the dashboard in real browsers, behind nginx and through ssh. */
import { installBrowserPackages } from "./browser_packages.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, runLongStep, testFiles } from "./steps.ts";

const TESTS = "test/browser";
const LINT = ["node_modules/oxlint/bin/oxlint", "--type-check", "--type-aware", "--deny-warnings"];

ensureRequirements("test:web");
await installBrowserPackages();

const tests = testFiles(`${TESTS}/*.test.ts`);
conclude([
  await runLongStep({ name: "web-lint", args: [...LINT, TESTS] }),
  await runLongStep({ name: "web", args: ["--timeout=240000"], tests }),
]);
