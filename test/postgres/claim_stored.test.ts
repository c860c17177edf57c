/** The claim of a stored message, by which `exec` sends its report, is one call of the server. */
import { expect, test } from "bun:test";
import { Relay } from "../fixtures/postgres/relay.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";

/** Only the terms of a claim have this key. */
const CLAIM = '"seed":';

test("an exec that is frozen during its claim does not keep the claim lock", async () => {
  await using schema = await reusedSchema();
  using relay = await Relay.to(schema.address);
  using frozen = new Workstation().settings({ database: relay.address, dispatch: DISPATCH });
  const isFrozen = relay.at(CLAIM, "freeze answer");
  const exec = frozen.runUnchecked(["exec", "--", "false"]);
  await isFrozen;

  // Only a claim that has committed is visible, and its lock has ended with the commit.
  const status = await schema.db.value<string>(`SELECT status FROM outbox.dispatch_outbox`);
  relay.thaw();
  expect(status).toBe("delivering");
  expect(await exec).toMatchObject({ code: 1, stderr: "" });
  expect(frozen.lines("sent")).toHaveLength(1);
});
