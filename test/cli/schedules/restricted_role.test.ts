/** Schedules as a role sees them whose privileges were granted by hand. */
import { expect } from "bun:test";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { freshRole, freshSchema } from "../../fixtures/postgres/database.ts";
import { rareTest } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

rareTest("a role that may not read the audit log still gets schedules and status", async () => {
  await using schema = await freshSchema();
  const role = await freshRole();
  const settings = {
    dispatch: { notify_template: ["true"] },
    schedules: { tea: { every: "1d", kind: "note", to: "me" } },
  };
  using home = new Workstation().settings({ ...settings, database: schema.address });
  await home.runLine(`migrate --grant ${role} look`);
  await home.runLine("run --once");
  await schema.db.run(`REVOKE ALL ON outbox.admin_events FROM ${role}`);

  home.settings({ ...settings, database: asUser(role, schema.address) });
  expect(await home.runLine("schedules")).toMatch(/tea +every 1d/);
  expect(await home.runLine("status")).not.toContain("permission");
});
