/** The page changes what its dialog showed, as the command does. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { MAX_PLANS } from "../../src/web/change_plans.ts";
import { DISPATCH, until, Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { Serving } from "./serving.ts";

const ODD = "-x '$(touch owned)' \u202e<b>";
const UID = `uid ${process.getuid?.()}`;
const POST = { method: "POST" };

/** 1 and 2 are dead, 3 is delivered, 4 and 5 wait, and 4 is held. */
const PREPARED = await (async () => {
  using host = new Workstation().settings({ dispatch: DISPATCH });
  await host.enqueue({ deliver_to: "bad" }, { deliver_to: "bad" }, { deliver_to: "me" });
  await host.runUnchecked(["run", "--once"]);
  await host.enqueue({ deliver_to: "me" }, { deliver_to: ODD });
  await host.runLine("hold --to me");
  await host.runLine("backup copy.db");
  return await Bun.file(host.file("copy.db")).bytes();
})();

function prepared(): Workstation {
  const host = new Workstation();
  mkdirSync(dirname(host.database), { recursive: true, mode: 0o700 });
  writeFileSync(host.database, PREPARED, { mode: 0o600 });
  host.sql("PRAGMA journal_mode = WAL");
  return host;
}

/** `--before` leaves out what has moved in the current millisecond. */
async function nextMillisecond(): Promise<void> {
  const now = Date.now();
  await until(() => Date.now() > now + 1);
}

function stateOf(host: Workstation): unknown {
  return [
    "SELECT id, status, reason_code, attempt, last_error, expires_at > 0 FROM dispatch_outbox",
    "SELECT entity_id, reason_code FROM status_transitions",
    "SELECT deliver_to, kind, note, ends_at > 0 FROM dispatch_holds",
    "SELECT action, target_id, details -> 'filter', details -> 'changed' FROM admin_events",
    "SELECT seen_until > 0 FROM dispatch_figures",
  ].map((statement) => host.sql(statement));
}

test.each([
  ["verb=retry&id=1&expires-in=1d", /^1 message .*retried/],
  ["verb=retry&status=dead_letter&since=1d", /^2 messages .*retried/],
  ["verb=cancel&id=4&force", /^1 message .*cancelled/],
  ["verb=cancel&id=4", /^1 message .*cancelled/],
  [`verb=cancel&to=${encodeURIComponent(ODD)}&to=me`, /^2 messages .*cancelled/],
  ["verb=purge&id=5", /^1 message .*purged/],
  ["verb=purge&all", /^3 messages .*purged/],
  ["verb=hold&to=bad&for=1h&note=--db", /^Future .*hold/],
  ["verb=resume&to=me", /^1 message .*resumed/],
  ["verb=seen", /^2 messages .*seen/],
])("%s does what its command does on a copy", async (query, title) => {
  using host = prepared();
  using copy = prepared();
  await using web = await Serving.start(host);
  const preview = await web.preview(query);
  expect(preview.title).toMatch(title);
  expect(JSON.stringify(preview)).not.toContain("\u202e");
  expect(stateOf(host)).toEqual(stateOf(copy));
  expect(await web.change(preview)).toMatchObject({ isDone: true });
  expect(stateOf(host)).not.toEqual(stateOf(copy));
  writeFileSync(copy.file("pasted"), preview.command);
  expect(await copy.sh("bash pasted")).toMatchObject({ code: 0 });
  expect(stateOf(host)).toEqual(stateOf(copy));
  expect(host.sql("SELECT actor FROM admin_events ORDER BY id").at(-1)).toEqual({
    actor: query === "verb=seen" ? UID : `web ${UID}`,
  });
});

test("a filter covers both engines, and leaves out messages that arrived after the preview", async () => {
  await using team = await freshSchema();
  using host = prepared();
  writeFileSync(host.file("junk.db"), "no database".repeat(100), { mode: 0o600 });
  host.settings({ sources: { team: team.address, junk: host.file("junk.db") } });
  await host.runLine("enqueue --kind note --to me --source team");
  await using web = await Serving.start(host);
  await nextMillisecond();
  const preview = await web.preview("verb=cancel&to=me");
  expect(preview.destinations).toEqual([{ to: "me", count: 2 }]);
  expect(preview.notes).toEqual([expect.stringMatching(/^In junk: skipped: /)]);
  expect(preview.command).toBe(
    "outbox cancel --to me --source default\noutbox cancel --to me --source team",
  );
  await nextMillisecond();
  for (const name of ["default", "team"])
    await host.runLine(`enqueue --kind note --to me --source ${name}`);
  expect(await web.change(preview)).toEqual({
    isDone: false,
    says: ["In default: 1 message cancelled", "In team: 1 message cancelled", ...preview.notes],
  });
  expect(await host.listField("status", "--source team")).toEqual(["expired", "pending"]);
  expect(await web.status(`api/preview?verb=purge&id=${"a".repeat(32)}`)).toBe(400);
  await web.change(await web.preview("verb=purge&id=team:1"));
  expect(await host.listField("status", "--source team")).toEqual(["pending"]);
  expect(host.rows()).toHaveLength(6);
  await web.change(await web.preview("verb=hold&all&source=team"));
  expect(await host.runLine("hold --source team")).toContain(" (web)");
});

test.each(["--db", "--source", "OUTBOX_DB"])("%s names the database that changes", async (how) => {
  using shop = prepared();
  using host = prepared().settings({ sources: how === "--source" ? { shop: shop.database } : {} });
  await using web = await (how === "OUTBOX_DB"
    ? Serving.start(host, [], { [how]: shop.database })
    : Serving.start(host, [how, how === "--db" ? shop.database : "shop"]));
  await web.change(await web.preview("verb=purge&id=1"));
  await host.sh((await web.preview("verb=purge&id=2")).command);
  expect([host.rows().length, shop.rows().length]).toEqual([5, 3]);
});

test("the preview of a purge names the copy that a restore has kept", async () => {
  using host = prepared();
  await host.runLine("backup copy");
  await host.runLine("restore copy");
  await using web = await Serving.start(host);
  expect((await web.preview("verb=cancel&id=5")).notes).toEqual([]);
  expect((await web.preview("verb=purge&id=5")).notes).toEqual([
    expect.stringMatching(/erases nothing in \S+replaced-1\.backup/),
  ]);
});

test("refusals are reported before and after", async () => {
  using host = prepared();
  host.sql("UPDATE dispatch_outbox SET expires_at = updated_at WHERE seq = 1");
  await using web = await Serving.start(host);
  expect(await web.preview("verb=cancel&id=3")).toMatchObject({
    title: expect.stringMatching(/^Nothing/),
    notes: [expect.stringMatching(/cancel 3: .*delivered/)],
    plan: null,
  });
  const why = expect.stringMatching(/^1 message .*not .*expiry has passed; open the message/);
  const preview = await web.preview("verb=retry&all");
  expect(preview).toMatchObject({ count: 1, refused: 1, notes: [why] });
  expect(await web.change(preview)).toEqual({
    isDone: false,
    says: [why, expect.stringMatching(/^1 message retried/)],
  });
});

test.each([
  ["verb=purge&id=1", "outbox retry 1"],
  ["verb=resume&all&force", "outbox hold --to other"],
  ["verb=retry&id=1", "outbox retry 1; outbox run --once"],
  ["verb=resume&all&force", "outbox resume --all --force; outbox hold --to other"],
  ["verb=seen", "outbox retry 1; outbox run --once"],
])("%s does nothing after %s", async (query, meanwhile) => {
  using host = prepared().settings({ dispatch: DISPATCH });
  await using web = await Serving.start(host);
  const preview = await web.preview(query);
  await host.sh(meanwhile);
  const before = stateOf(host);
  expect(await web.change(preview)).toEqual({
    isDone: false,
    says: [expect.stringContaining("out of date")],
  });
  expect(stateOf(host)).toEqual(before);
});

test("a filter leaves the messages that a backup has brought back", async () => {
  using host = prepared();
  await host.runLine("purge 1");
  await using web = await Serving.start(host);
  const preview = await web.preview("verb=purge&all");
  for (const end of ["", "-wal", "-shm"]) rmSync(host.database + end, { force: true });
  writeFileSync(host.database, PREPARED, { mode: 0o600 });
  expect(await web.change(preview)).toMatchObject({ isDone: true });
  expect(host.rows().map(({ seq }) => seq)).toEqual([1, 4, 5]);
});

test("a filter leaves a new message that has the number of a counted one", async () => {
  using host = prepared();
  await host.enqueue({});
  await using web = await Serving.start(host);
  const preview = await web.preview("verb=cancel&to=seat-1");
  for (const end of ["", "-wal", "-shm"]) rmSync(host.database + end, { force: true });
  writeFileSync(host.database, PREPARED, { mode: 0o600 });
  await nextMillisecond();
  await host.enqueue({});
  expect(await web.change(preview)).toMatchObject({ isDone: false });
  expect(host.row(6).status).toBe("pending");
});

test("a large purge shows a sample of its destinations, and deletes no more than it counted", async () => {
  using host = prepared();
  using db = new Database(host.database);
  const unguarded = db.transaction((statement: string) => {
    const triggers = db
      .query<{ name: string; sql: string }, []>(
        "SELECT * FROM sqlite_schema WHERE type = 'trigger'",
      )
      .all();
    for (const { name } of triggers) db.run(`DROP TRIGGER ${name}`);
    db.run(statement);
    for (const { sql } of triggers) db.run(sql);
  });
  const deliver = (first: number, last: number): string =>
    `INSERT INTO dispatch_outbox (id, kind, deliver_to, payload, status, reason_code, attempt,
       next_attempt_at, created_at, updated_at)
     WITH RECURSIVE g (n) AS (SELECT ${first} UNION ALL SELECT n + 1 FROM g WHERE n < ${last})
     SELECT printf('%032x', n), kind, iif(n < 3, 'old', 'me'), payload, status, reason_code, 1,
       n, n, n
     FROM g, dispatch_outbox WHERE seq = 3`;
  db.run("PRAGMA ignore_check_constraints = ON");
  unguarded(`${deliver(1, 50_000)}; UPDATE dispatch_figures SET delivered = 50001`);
  await using web = await Serving.start(host);
  const first = await web.preview("verb=purge&status=delivered");
  const second = await web.preview("verb=purge&status=delivered");
  expect(first).toMatchObject({
    count: 50_001,
    destinations: [{ to: "me", count: 2_000 }],
    notes: [expect.stringContaining("sample of 2000")],
  });
  unguarded(deliver(50_001, 50_001));
  expect((await web.change(first)).says.at(-1)).toContain("out of date");

  unguarded("DELETE FROM dispatch_outbox WHERE deliver_to = 'me' AND seq > 5");
  expect(await web.change(second)).toEqual({
    isDone: false,
    says: [
      "49998 of 50001 messages were left unchanged",
      expect.stringMatching(/^49998 messages were not purged: .* deleted or moved$/),
      "3 messages purged: 3 delivered",
    ],
  });
  expect(host.rows()).toHaveLength(4);
});

test("a password in OUTBOX_DB serves a change, and is not shown", async () => {
  await using team = await freshSchema();
  using host = new Workstation().settings({ sources: { team: team.address } });
  await host.runLine("enqueue --kind note --to me --source team");
  const url = new URL(team.address);
  url.password ||= "sesame";
  await using web = await Serving.start(host, [], { OUTBOX_DB: url.href });
  const preview = await web.preview("verb=cancel&id=1");
  expect(JSON.stringify(preview)).not.toContain(`:${url.password}@`);
  expect(await web.change(preview)).toEqual({ isDone: true, says: ["1 message cancelled"] });
});

test("a plan works once, and old plans are forgotten", async () => {
  using host = prepared();
  await using web = await Serving.start(host);
  const paths: string[] = [];
  while (paths.length <= MAX_PLANS)
    paths.push(`api/change?plan=${(await web.preview("verb=seen")).plan}`);
  const [oldest = "", next = ""] = paths;
  expect(await web.status(oldest, {}, POST)).toBe(409);
  expect(await web.status(next, {}, POST)).toBe(200);
  expect(await web.status(next, {}, POST)).toBe(409);
});

test.each(["verb=retry&id=1", "verb=retry&all", "verb=hold&all"])(
  "the server answers while %s waits for a lock",
  async (query) => {
    using host = prepared();
    await using web = await Serving.start(host);
    const preview = await web.preview(query);
    using other = new Database(host.database);
    other.run("BEGIN IMMEDIATE");
    const { begun } = web.sleeps;
    const report = web.change(preview);
    await until(() => web.sleeps.begun > begun);
    expect(await web.status("")).toBe(200);
    other.run("ROLLBACK");
    expect(await report).toMatchObject({ isDone: true });
  },
);

test("the page learns the result of a change that Ctrl-C has interrupted", async () => {
  using host = prepared();
  await using web = await Serving.start(host);
  const preview = await web.preview("verb=retry&id=1");
  using other = new Database(host.database);
  other.run("BEGIN IMMEDIATE");
  const { begun } = web.sleeps;
  const report = web.change(preview);
  await until(() => web.sleeps.begun > begun);
  await web.stop();
  expect(await report).toMatchObject({ isDone: false });
});

test("a confirmed purge by tenant deletes the waiting messages, as its command does", async () => {
  using host = prepared();
  await host.enqueue({ tenant_id: "acme" }, { tenant_id: "acme", deliver_to: "me" });
  await using web = await Serving.start(host);
  const preview = await web.preview("verb=purge&tenant-id=acme");
  expect(preview).toMatchObject({ count: 2, command: "outbox purge --tenant-id acme" });
  expect(preview.what).toContain("Waiting messages");
  expect(await web.change(preview)).toEqual({
    isDone: true,
    says: ["2 messages purged: 2 pending"],
  });
});
