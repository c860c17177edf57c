/** Alerts for expired messages need a migration, and deliveries continue without it. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";
import { BASELINE } from "../fixtures/revisions.ts";

test("a runner names migrate until it can send expiry alerts", async () => {
  await using schema = await freshSchema(BASELINE);
  using host = new Workstation();
  const config = join(host.home, "alerts.yaml");
  const settings = { dispatch: DISPATCH, alerts: { to: "me", on: ["dead_letter", "expired"] } };
  writeFileSync(config, JSON.stringify(settings), { mode: 0o600 });
  const flags = `--db ${schema.address} --config ${config}`;
  await host.runLine(`enqueue --kind note --to seat ${flags}`);
  expect(await host.runLine(`run --once ${flags}`, { code: 78 })).toMatch(/alerts\.on.*migrate/s);
  expect(await host.listField("status", flags)).toEqual(["delivered"]);

  await host.runLine(`migrate ${flags}`);
  await host.runLine(`enqueue --kind revival_ping --to seat ${flags}`);
  await schema.db.run("UPDATE outbox.dispatch_outbox SET expires_at = created_at WHERE seq = 2");
  await host.runLine(`run --once ${flags}`);
  expect(await host.listField("status", flags)).toEqual(["delivered", "expired", "delivered"]);
});
