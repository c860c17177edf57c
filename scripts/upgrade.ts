/** `npm run test:upgrade`: the programs of earlier releases, beside this one. */
import { ensureRequirements } from "./requirements.ts";
import { conclude, runLongStep } from "./steps.ts";

ensureRequirements("test:upgrade");
const tests = ["test/compatibility/side_by_side.ts"];
conclude([await runLongStep({ name: "upgrade", args: ["--timeout=120000"], tests })]);
