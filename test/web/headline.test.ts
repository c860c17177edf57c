/** The overview does not fold away the item that its headline is about. */
import { expect, test } from "bun:test";
import { Workstation } from "../support/workstation.ts";
import { Looking } from "./looking.ts";

test("an item explains the headline only while no problem needs attention", async () => {
  using home = new Workstation();
  const read = async () => {
    const { headline, troubles } = await new Looking(home).overview();
    return [headline, ...troubles.filter((it) => it.explainsHeadline).map(({ why }) => why)];
  };
  home.settings({ dispatch: { notify_template: ["no-such-command"] } });
  await home.run(["run", "--once"], { code: 78, stderr: /not found/ });
  await home.runLine("hold --to ann");
  expect(await read()).toEqual(["No runner is ready.", expect.stringContaining("no-such-command")]);
  await home.enqueue({ kind: "k", deliver_to: "ann" });
  await home.enqueue({ kind: "k", deliver_to: "bob" });
  expect(await read()).toEqual([expect.stringMatching(/stopped|attention/)]);
});
