/**
 * `run --dry-run` of the built program lists what the next `run --once` does, and changes no byte.
 */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout } from "bun:test";
import { chmodSync, existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const DRY = ["run", "--dry-run"];
const TAKES = { dispatch: { notify_template: sh("exit 0") } };

/** Enqueues messages that are sent, that end, and that wait for a hold, their key or a fault. */
async function mixed(place: Workstation): Promise<void> {
  place.settings({
    dispatch: {
      ...TAKES.dispatch,
      max_attempts: 3,
      routes: { broken: { notify_template: ["no-such-command"] } },
    },
  });
  await place.enqueue(
    {},
    { ordering_key: "job" },
    { ordering_key: "job", deliver_to: "seat-2", ack_required: true },
    { ordering_key: "job" },
    { kind: "broken" },
    { deliver_to: "held" },
    { not_before: 4_000_000_000 },
    { ordering_key: "job-2", deliver_to: "held" },
    { ordering_key: "job-2" },
    { deliver_to: "late" },
    { deliver_to: "spent", max_attempts: 2 },
  );
  place.sql("UPDATE dispatch_outbox SET expires_at = created_at WHERE deliver_to = 'late'");
  place.sql("UPDATE dispatch_outbox SET max_attempts = 1 WHERE seq = 11");
  for (const [attempt, lease] of [
    [1, 60],
    [2, 30],
  ])
    place.sql(`UPDATE dispatch_outbox SET status = 'delivering', attempt = ${attempt}, lock_token = 't${attempt}', holder = 'gone 1 1',
      max_attempts = 2, updated_at = unixepoch() - ${lease}, next_attempt_at = unixepoch() - ${lease}, reason_code = 'dispatch.delivering.attempt'
      WHERE seq = 11`);
  await place.runInProcess(["hold", "--to", "held"], { stdout: /./ });
}

test.concurrent("it lists what the next run will send, and what will remain and why", async () => {
  using place = new Workstation();
  await mixed(place);
  const fault = /^outbox: route "broken": .*"no-such-command".*PATH .*\n/;
  const listed = await place.json(DRY, { code: 78, stderr: fault });
  expect(listed.map(({ seq, action, reason, command }) => [seq, action, reason, command])).toEqual([
    [11, "die", "max_attempts", null],
    [1, "send", "attempt", "/bin/sh"],
    [2, "send", "attempt", "/bin/sh"],
    [3, "send", "attempt", "/bin/sh"],
    [10, "expire", "deadline", null],
  ]);
  expect(Object.keys(listed[0] ?? {})).toEqual([
    "seq",
    "id",
    "kind",
    "deliver_to",
    "ordering_key",
    "status",
    "attempt",
    "max_attempts",
    "next_attempt_at",
    "expires_at",
    "source",
    "ref",
    "action",
    "reason",
    "command",
    "error",
  ]);
  await place.run(DRY, {
    code: 78,
    stdout:
      /^ID +KIND +DESTINATION +KEY +ACTION\n11 +ping +spent +dead-letter: max_attempts\n +1 +ping +seat-1 +send attempt 1\/3 with \/bin\/sh\n(.*\n){2}10 +ping +late +expire\n$/,
    stderr: /\noutbox: .* 1 \D*configuration\D*2 on hold, 2 \D*ordering key\n$/,
  });
  const before = place.history().at(-1)?.id ?? 0;
  await place.runInProcess(["run", "--once"], { code: 78, stderr: /./ });
  const moved = place
    .history()
    .filter(({ id, reason_code }) => id > before && !reason_code.endsWith("transport_ok"));
  const seqOf = new Map(place.rows().map(({ id, seq }) => [id, seq]));
  const sorted = (rows: readonly (readonly unknown[])[]): unknown =>
    rows.map((row) => JSON.stringify(row)).toSorted();
  expect(
    sorted(
      moved.map(({ entity_id, reason_code }) => [
        seqOf.get(entity_id),
        reason_code.split(".").at(-1),
      ]),
    ),
  ).toEqual(sorted(listed.map(({ seq, reason }) => [seq, reason])));
});

rareTest.concurrent(
  "it changes no byte, even beside a lock and with outcomes that are only in the WAL file",
  async () => {
    using place = new Workstation().settings(TAKES);
    await place.enqueue({}, {});
    await place.json(DRY);
    using writer = new Database(place.database, { readwrite: true, create: false });
    writer.run("PRAGMA wal_autocheckpoint = 0");
    writer.run("UPDATE dispatch_outbox SET user_id = 'x'");
    const bytes = (): string[] =>
      ["", "-wal"].map((end) => Bun.hash(readFileSync(place.database + end)).toString());
    const before = bytes();
    writer.run("BEGIN IMMEDIATE");
    expect((await place.json(DRY)).length).toBe(2);
    expect(bytes()).toEqual(before);
    writer.run("ROLLBACK");
  },
);

test.concurrent("it reads a file that may not be written", async () => {
  using place = new Workstation().settings(TAKES);
  await place.enqueue({});
  chmodSync(place.database, 0o400);
  expect((await place.jsonInProcess(DRY)).map(({ seq }) => seq)).toEqual([1]);
});

rareTest.concurrent("it reports a missing database, and does not create it", async () => {
  using place = new Workstation().settings(TAKES);
  await place.run(DRY, {
    code: 1,
    stderr: new RegExp(`^outbox: no database at ${place.database};.*--db.*outbox enqueue.*\n$`),
  });
  expect(existsSync(place.database)).toBeFalse();
  expect(readdirSync(place.home)).toEqual([".config"]);
});

rareTest.concurrent("it covers all sources, and reports and skips a missing one", async () => {
  using place = new Workstation();
  const shop = join(place.home, "shop.db");
  place.settings({ ...TAKES, sources: { shop, gone: join(place.home, "gone.db") } });
  await place.enqueue({});
  await place.runInProcess(["enqueue", "--kind", "order", "--to", "b", "--db", shop], {
    stdout: /./,
  });
  const listed = await place.json(DRY, {
    code: 1,
    stderr: /^outbox: source gone: no database at .*gone\.db; .*\n$/,
  });
  expect(listed.map(({ source, ref, kind }) => [source, ref, kind])).toEqual([
    ["default", "1", "ping"],
    ["shop", "shop:1", "order"],
  ]);
  await place.runInProcess([...DRY, "--source", "shop"], {
    stdout:
      /^ +ID +KIND +DESTINATION +ACTION\nshop:1 +order +b +send attempt 1\/8 with \/bin\/sh\n$/,
  });
  await place.runInProcess(DRY, {
    code: 1,
    stdout: /^ID .*\n +1 .*\nshop:1 .*\n$/,
    stderr: /gone\.db/,
  });
});

rareTest.concurrent("with nothing to do it says so, and prints nothing with --json", async () => {
  using place = new Workstation().settings(TAKES);
  await place.enqueue({ not_before: 4_000_000_000 });
  await place.run(DRY, { stderr: "outbox: nothing is due\n" });
  await place.runInProcess([...DRY, "--once", "--json"]);
  await place.runInProcess(["hold", "--all"], { stdout: /./ });
  await place.enqueue({});
  await place.runInProcess(DRY, {
    stderr: /^outbox: nothing would .*\n\D*1 on hold\n$/,
  });
});

rareTest.concurrent(
  "without a template it exits as the run would, and settings that are wrong are reported as by the run",
  async () => {
    using place = new Workstation();
    await place.enqueue({});
    await place.run(DRY, {
      code: 78,
      stderr:
        /^outbox: no dispatch\.notify_template configured; .*\noutbox: nothing would .*\n\D*1 \D*configuration error\n$/,
    });
    place.settings({ dispatch: { on_config_error: "fail" } });
    await place.run(DRY, {
      stdout: /fail attempt 1\/8: no dispatch\.notify_template configured\n$/,
    });
    place.settings({ dispatch: { routes: { other: { notify_template: ["true"] } } } });
    await place.run(DRY, {
      code: 78,
      stderr:
        /^outbox: route "ping": no command is set for this kind; .*\noutbox: nothing would .*\n\D*1 \D*configuration error\n$/,
    });
    place.settings({
      dispatch: { on_config_error: "fail", routes: { other: { notify_template: ["true"] } } },
    });
    await place.run(DRY, { stdout: /fail attempt 1\/8: no command is set for this kind\n$/ });
    place.settings({ dispatch: { routes: { ping: null } } });
    await place.run(DRY, {
      stderr: /^outbox: nothing would .*\n\D*1 \D*other runners\n$/,
    });
    place.settings({ dispach: {} });
    await place.run(DRY, { code: 78, stderr: /dispach/ });
  },
);

rareTest.concurrent("it reports the messages that are left to other runners", async () => {
  using place = new Workstation().settings({
    dispatch: { ...TAKES.dispatch, per_destination: 1 },
  });
  await place.enqueue({}, {}, {});
  place.sql(`UPDATE dispatch_outbox SET status = 'delivering', attempt = 1, lock_token = 't', holder = 'other 1 1',
    next_attempt_at = unixepoch() + 600, reason_code = 'dispatch.delivering.attempt' WHERE seq = 1`);
  await place.runInProcess(DRY, {
    stderr: /^outbox: nothing would .*\n\D*2 \D*destination\D*1 in flight\n$/,
  });
  place.settings({ dispatch: { ...TAKES.dispatch, per_destination: 2 } });
  expect((await place.json(DRY)).map(({ seq }) => seq)).toEqual([2, 3]);
});
