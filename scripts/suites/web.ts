/** `npm run test:web`: the dashboard in real browsers, behind nginx and through ssh. */
import { join } from "node:path";
import { dependencies } from "../../test/browser/package.json";
import { installPackages } from "../../test/fixtures/postgres/programs.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, runLongStep, testFiles } from "./steps.ts";

const root = join(import.meta.dir, "../..");
const TESTS = "test/browser";
const LINT = ["node_modules/oxlint/bin/oxlint", "--type-check", "--type-aware", "--deny-warnings"];

ensureRequirements("test:web");
for (const [name, version] of Object.entries(dependencies)) {
  const manifest = Bun.file(join(root, TESTS, "node_modules", name, "package.json"));
  const found = (await manifest.json().catch(() => null)) as { version: string } | null;
  if (found?.version !== version) await installPackages(join(root, TESTS));
}

const tests = testFiles(`${TESTS}/*.test.ts`);
conclude([
  await runLongStep({ name: "web-lint", args: [...LINT, TESTS] }),
  await runLongStep({ name: "web", args: ["--timeout=120000"], tests }),
]);
