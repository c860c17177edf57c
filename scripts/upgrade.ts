/** `npm run test:upgrade`: the programs of earlier releases, beside this one. */
import { buildRelease, RELEASES } from "../test/compatibility/releases.ts";
import { ensureRequirements } from "./requirements.ts";
import { conclude, type Result, runLongStep } from "./steps.ts";

ensureRequirements("test:upgrade");
// Steps that run together must not build the same release.
for (const release of RELEASES) await buildRelease(release);
const outages = ["sqlite", "postgres"].map((it) => run(`outages-${it}`, `outages/on_${it}.ts`));
conclude([...(await Promise.all(outages)), await run("upgrade", "side_by_side.ts")]);

function run(name: string, file: string): Promise<Result> {
  return runLongStep({ name, args: ["--timeout=120000"], tests: [`test/compatibility/${file}`] });
}
