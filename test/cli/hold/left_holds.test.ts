/** `resume` names the holds that still cover the messages of its scope. */
import { expect } from "bun:test";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

async function withHolds(...scopes: string[]): Promise<Workstation> {
  const home = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  await home.runLine("enqueue --kind invoice --to erp");
  for (const scope of scopes) await home.runLine(`hold ${scope}`, { code: 0 });
  return home;
}

test("wider, narrower and crossing holds are named, and unrelated ones are not", async () => {
  const others = ["--all", "--to erp --kind invoice", "--kind invoice", "--to crm"];
  using home = await withHolds("--to erp", ...others);
  const [result] = await home.jsonInProcess(["resume", "--to", "erp"], {
    stderr: /^(outbox: .* stay under the hold by .*: outbox resume .*\n){3}$/,
  });
  expect(result).toMatchObject({
    changed: 1,
    left_holds: [
      { deliver_to: null, kind: null },
      { deliver_to: "erp", kind: "invoice" },
      { deliver_to: null, kind: "invoice" },
    ],
  });
});

test("resume --all without such a hold ends nothing, and names --force", async () => {
  using home = await withHolds("--to erp");
  await home.runInProcess(["resume", "--all"], {
    code: 1,
    stdout: "0 holds ended\n",
    stderr: /add --force to end every hold\n.*outbox resume --to erp\n$/,
  });
  expect(await home.drain()).toMatchObject({ attempted: 0 });
});

rareTest("only five are named, and a hold that has run out is not", async () => {
  const scopes = [1, 2, 3, 4, 5, 6, 7].map((n) => `--to seat-${n}`);
  using home = await withHolds("--all", "--kind invoice --for 1h", ...scopes);
  home.aheadS += 7_200;
  const output = await home.runLine("resume --all");
  expect(output.match(/stay under/g)).toHaveLength(5);
  expect(output).toContain("2 more holds stay in effect");
});
