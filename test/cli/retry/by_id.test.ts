/** Commands that change messages: ack, retry, cancel and purge; also migrate. */
import { expect } from "bun:test";
import { Database } from "bun:sqlite";
import { join } from "node:path";
import { SCHEMA_REVISION, SCHEMA_VERSION } from "../../../src/store/sqlite/version.ts";
import { ID, TestHome } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";

const enqueue = (place: TestHome, ...flags: string[]): Promise<string> =>
  place.runInProcess(["enqueue", "--kind", "k", "--to", "d", ...flags], { stdout: ID });
const status = async (place: TestHome, id: string): Promise<unknown> =>
  (await place.jsonInProcess(["show", id]))[0]?.["status"];

test("ack accepts the token, and succeeds again if it is repeated", async () => {
  using place = new TestHome();
  const [answer] = await place.jsonInProcess(["enqueue", "--kind", "k", "--to", "d", "--ack"]);
  const [id, token] = [String(answer?.["id"]), String(answer?.["ack_token"])];
  await place.run(["ack", id, "wrong"], {
    code: 1,
    stderr: new RegExp(`${id}: .*token does not match`),
  });
  expect(await place.json(["ack", id, token])).toEqual([{ outcome: "acked" }]);
  await place.run(["ack"], {}, { env: { OUTBOX_ID: id, OUTBOX_ACK_TOKEN: token } });
  expect(await place.json(["ack", "1", token])).toEqual([{ outcome: "already_acked" }]);
  expect(await status(place, id)).toBe("acked");
});

rareTest.each([
  [["99", "t"], "not_found"],
  [["nonsense", "t"], "not_found"],
  [["1", "t"], "not_requested"],
  [["2", "t"], "mismatch"],
])("ack %j prints %p, exit 1", async (words, outcome) => {
  using place = new TestHome();
  await enqueue(place);
  await enqueue(place, "--ack");
  expect(
    await place.jsonInProcess(["ack", ...words], {
      code: 1,
      stderr: /^outbox: cannot acknowledge /,
    }),
  ).toEqual([{ outcome }]);
});

rareTest("ack needs both arguments or the environment of a delivered command", async () => {
  using place = new TestHome();
  await place.run(["ack"], { code: 2, stderr: /OUTBOX_ID is not set/ });
  await place.run(["ack", "1"], { code: 2, stderr: /requires TOKEN/ });
});

test("cancel and retry do all that they can and exit 1 if one was refused", async () => {
  using place = new TestHome();
  await enqueue(place);
  await enqueue(place);
  const [counts] = await place.json(["cancel", "1", "99", "1", "2"], {
    code: 1,
    stderr: /cancel 99: .*not found/,
  });
  expect(counts).toEqual({ changed: 2, refused: 1 });
  await place.run(["cancel", "1"], {
    code: 1,
    stdout: "0 messages cancelled\n",
    stderr: /cancel 1: .*expired/,
  });
  await place.run(["retry", "1", "2"], { stdout: "2 messages retried\n" });
  await place.run(["retry", "1"], { stdout: "1 message retried\n" });
  expect(await status(place, "1")).toBe("pending");
});

test("an empty ID is reported as empty", async () => {
  using place = new TestHome();
  await enqueue(place);
  for (const verb of ["cancel", "purge"])
    await place.runInProcess([verb, ""], {
      code: 1,
      stdout: /^0 /,
      stderr: /"": .*not found/,
    });
  await place.runInProcess(["show", ""], { code: 1, stderr: /"" not found/ });
});

test("a message by number and by id is one message", async () => {
  using place = new TestHome();
  const id = await enqueue(place);
  expect(await place.jsonInProcess(["cancel", id, "1", "001", "--dry-run"])).toEqual([
    { changed: 1, refused: 0 },
  ]);
  expect(await place.jsonInProcess(["cancel", "1", id])).toEqual([{ changed: 1, refused: 0 }]);
});

test("retry needs a new expiry once the old one has passed", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--expires-at", "2020-01-01"], {
    stdout: ID,
    stderr: /expiry .*past/,
  });
  await place.runInProcess(["cancel", "1"], { stdout: /./ });
  await place.runInProcess(["retry", "1"], {
    code: 1,
    stdout: /^0 /,
    stderr: /--expires-in/,
  });
  await place.runInProcess(["retry", "1", "--expires-in", "1h"], { stdout: "1 message retried\n" });
});

test("retry --expires-in counts from now, and what --rate would make due after it is refused", async () => {
  using place = new TestHome();
  for (let n = 0; n < 3; n++) await enqueue(place);
  await place.runInProcess(["cancel", "1", "2", "3"], { stdout: /./ });
  await place.runInProcess(["retry", "1", "2", "3", "--rate", "1/m", "--expires-in", "90s"], {
    code: 1,
    stdout: /^2 messages retried.* until 20.*\n$/,
    stderr: /retry 3: .*would expire.*--expires-in.*--rate/,
  });
  const [first, second, third] = await place.jsonInProcess(["ls", "--oldest"]);
  expect(Number(second?.["expires_at"]) - Number(first?.["expires_at"])).toBeWithin(0, 5);
  expect(Number(second?.["next_attempt_at"]) - Number(first?.["next_attempt_at"])).toBeWithin(
    59.9,
    65,
  );
  expect(third).toMatchObject({ status: "expired", expires_at: null });
});

test("retry --rate spreads the due times", async () => {
  using place = new TestHome();
  for (let n = 0; n < 3; n++) await enqueue(place);
  await place.runInProcess(["cancel", "1", "2", "3"], { stdout: /./ });
  await place.runInProcess(["retry", "1", "2", "3", "--rate", "6/m", "--dry-run"], {
    stdout: /^3 messages would .* until /,
  });
  await place.runInProcess(["retry", "1", "2", "3", "--rate", "6/m"], {
    stdout: /^3 messages retried.* until .* \(in \d/,
  });
  const due = (await place.jsonInProcess(["ls", "--oldest"])).map((row) =>
    Number(row["next_attempt_at"]),
  );
  expect((due[1] ?? 0) - (due[0] ?? 0)).toBeWithin(9.9, 15);
  expect((due[2] ?? 0) - (due[1] ?? 0)).toBeWithin(9.9, 15);
  await place.runInProcess(["retry", "1", "--rate", "5"], {
    code: 2,
    stderr: /--rate "5".* 5\/s/,
  });
});

test("--dry-run says what would change and changes nothing", async () => {
  using place = new TestHome();
  await enqueue(place);
  await place.runInProcess(["cancel", "1", "--dry-run"], {
    stdout: "1 message would be cancelled\n",
  });
  expect(await place.jsonInProcess(["purge", "1", "--dry-run"])).toEqual([
    { changed: 1, refused: 0, statuses: expect.any(Object) },
  ]);
  expect(await status(place, "1")).toBe("pending");
});

test("purge deletes whatever the status, and an audit row stays", async () => {
  using place = new TestHome();
  await enqueue(place, "--dedup-key", "once");
  await place.run(["purge", "1"], { stdout: "1 message purged: 1 pending\n" });
  await place.run(["show", "1"], { code: 1, stderr: /message 1 not found/ });
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--dedup-key", "once"], {
    stdout: ID,
  });
  using db = new Database(place.database, { readonly: true });
  expect(db.query("SELECT action FROM admin_events").all()).toEqual([{ action: "dispatch.purge" }]);
});

test("purge reports the statuses of the deleted messages, by ID and by filter", async () => {
  using place = new TestHome();
  for (let at = 0; at < 5; at += 1) await enqueue(place);
  await place.runInProcess(["cancel", "2", "3", "4"], { stdout: "3 messages cancelled\n" });
  await place.runInProcess(["purge", "1", "2", "--dry-run"], {
    stdout: "2 messages would be purged: 1 pending, 1 expired\n",
  });
  await place.runInProcess(["purge", "1", "2"], {
    stdout: "2 messages purged: 1 pending, 1 expired\n",
  });
  // Without a status, the filter matches only messages that have ended.
  await place.runInProcess(["purge", "--kind", "k"], { stdout: "2 messages purged: 2 expired\n" });
  await place.runInProcess(["purge", "--kind", "k"], { stdout: "0 messages purged\n" });
  expect(await status(place, "5")).toBe("pending");
});

rareTest("purge refuses a message whose command runs, unless forced", async () => {
  using place = new TestHome();
  await enqueue(place);
  {
    using db = new Database(place.database, { readwrite: true });
    db.run(`UPDATE dispatch_outbox SET status = 'delivering', attempt = attempt + 1, next_attempt_at = unixepoch() + 600, lock_token = 'held', holder = 'h',
      updated_at = unixepoch(), reason_code = 'dispatch.delivering.attempt', source = 'scheduler', actor = 'test'`);
  }
  await place.runInProcess(["cancel", "1"], {
    code: 1,
    stdout: /^0 /,
    stderr: /cannot cancel 1: .*lease expires in (9|10)m.*: outbox cancel 1 --force\n$/,
  });
  await place.runInProcess(["purge", "1"], {
    code: 1,
    stdout: /^0 /,
    stderr: /cannot purge 1: .*: outbox purge 1 --force\n$/,
  });
  for (const verb of ["retry", "cancel"])
    for (const which of [["1"], ["--status", "delivering"]])
      await place.runInProcess([verb, ...which, "--force", "--dry-run"], { stdout: /^1 message/ });
  await place.runInProcess(["purge", "1", "--force"], {
    stdout: "1 message purged: 1 delivering\n",
  });
});

rareTest("migrate restores WAL mode, or says who has to", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: ID });
  using db = new Database(place.database);
  /** Returns the mode in the file. A handle notices a change only when it reads. */
  const mode = (): unknown => (
    db.run("SELECT count(*) FROM dispatch_outbox"),
    db.query("PRAGMA journal_mode").values()[0]?.[0]
  );
  db.run("PRAGMA journal_mode = DELETE");
  db.run("BEGIN; SELECT count(*) FROM dispatch_outbox");
  const said = {
    stdout: /is at schema/,
    stderr: /WAL mode.*outbox migrate/,
  };
  await place.runInProcess(["migrate"], said);
  db.run("COMMIT");
  expect(mode()).toBe("delete");
  await place.runInProcess(["migrate"], { stdout: /is at schema.*repaired WAL mode/ });
  expect(mode()).toBe("wal");
});

test("migrate --install adds the tables to a program's own database", async () => {
  using place = new TestHome();
  const path = join(place.home, "own.db");
  {
    using db = new Database(path);
    db.run("CREATE TABLE things (id INTEGER PRIMARY KEY)");
  }
  await place.run(["ls", "--db", path], {
    code: 74,
    stderr: /no outbox tables.*migrate --install/,
  });
  const current = `${path} is at schema ${SCHEMA_VERSION}, revision ${SCHEMA_REVISION}`;
  await place.run(["migrate", "--install", "--db", path], {
    stdout: `${current}; installed\n`,
  });
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--db", path], { stdout: ID });
  // A script may do it at each start.
  await place.runInProcess(["migrate", "--install", "--db", path], {
    stdout: `${current}; already up to date\n`,
  });
  await place.run(["migrate", "--db", path], {
    stdout: `${current}; already up to date\n`,
  });
});
