/** `npm run test:upgrade`: the previous release beside this one, and what earlier ones stored. */
import { buildRelease, PREVIOUS } from "../../test/compatibility/releases.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, type Result, runLongStep } from "./steps.ts";

ensureRequirements("test:upgrade");
// The steps that run together both use this release, and must not build it at the same time.
await buildRelease(PREVIOUS);
const sideBySide = run("upgrade", "side_by_side.ts");
conclude([
  await run("config-route", "config_route.ts"),
  await run("in-flight", "previous_in_flight.ts"),
  await run("outages", "outages/compare.ts"),
  await sideBySide,
]);

function run(name: string, file: string): Promise<Result> {
  return runLongStep({ name, args: ["--timeout=120000"], tests: [`test/compatibility/${file}`] });
}
