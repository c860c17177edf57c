/** Dedup options before a migration and after a lost answer. */
import { expect, test } from "bun:test";
import { enqueueAll, prepareRequest } from "../../src/store/postgres/enqueue.ts";
import { rareTest } from "../support/matrix.ts";
import { Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { request } from "../support/world.ts";
import { countedEntropy } from "../support/basics.ts";
import { BASELINE } from "../fixtures/revisions.ts";

const STATUSES = `SELECT string_agg(status, ' ' ORDER BY seq) FROM outbox.dispatch_outbox`;

rareTest("schema 1 refuses the options until it is migrated", async () => {
  await using schema = await freshSchema(BASELINE);
  using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  const db = ["--db", schema.address];
  const enqueue = ["enqueue", "--kind", "k", "--to", "d", "--dedup-key", "k", "--quiet", ...db];
  const calls = [
    [...enqueue, "--dedup-window", "1h"],
    [...enqueue, "--on-duplicate", "replace"],
    [...enqueue, "--on-duplicate", "replace", "--now"],
    ["revive", "a", "--reset-in", "1h", "--replace", "--quiet", ...db],
  ];
  await place.runInProcess(enqueue);
  for (const call of calls) await place.runInProcess(call, { code: 78, stderr: /outbox migrate/ });
  await place.runInProcess(["migrate", ...db], { stdout: /^/ });
  for (const call of calls) await place.runInProcess(call);
  expect(await schema.db.value<string>(STATUSES)).toBe("expired expired delivered pending");
});

test("a request that is sent again does not replace a newer message", async () => {
  await using schema = await reusedSchema();
  const entropy = countedEntropy();
  const replace = request({ dedup_key: "k", on_duplicate: "replace" });
  const older = prepareRequest(replace, entropy);
  await enqueueAll(schema.db, [older, prepareRequest(replace, entropy)]);
  expect(await enqueueAll(schema.db, [older])).toMatchObject([{ outcome: "created", seq: 1 }]);
  expect(await schema.db.value<string>(STATUSES)).toBe("expired pending");
});
