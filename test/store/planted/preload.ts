/** Plants the fault that TEST_PLANTED_FAULT names in the sources that this test run loads. */
import { join } from "node:path";
import { editedFiles } from "../../sim/scenario/plant.ts";
import { FAULTS } from "./faults.ts";

const fault = FAULTS.find(({ name }) => name === process.env["TEST_PLANTED_FAULT"]);
if (fault === undefined) throw new Error("TEST_PLANTED_FAULT names no fault");

Bun.plugin({
  name: "planted fault",
  setup(build) {
    for (const [file, text] of editedFiles(fault.edits)) {
      const filter = new RegExp(`^${RegExp.escape(join(import.meta.dir, "../../../src", file))}$`);
      const contents = file.endsWith(".sql") ? `export default ${JSON.stringify(text)}` : text;
      build.onLoad({ filter }, () => ({ contents, loader: "ts" }));
    }
  },
});
