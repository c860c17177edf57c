/** `npm run test:upgrade`: the programs of earlier releases, beside this one. */
import { buildRelease, RELEASES } from "../../test/compatibility/releases.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, type Result, runLongStep } from "./steps.ts";

ensureRequirements("test:upgrade");
// Steps that run together must not build the same release.
for (const release of RELEASES) await buildRelease(release);
const sideBySide = run("upgrade", "side_by_side.ts");
conclude([
  await run("config-route", "config_route.ts"),
  await run("outages-sqlite", "outages/on_sqlite.ts"),
  await run("outages-postgres", "outages/on_postgres.ts"),
  await sideBySide,
]);

function run(name: string, file: string): Promise<Result> {
  return runLongStep({ name, args: ["--timeout=120000"], tests: [`test/compatibility/${file}`] });
}
