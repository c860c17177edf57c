/** `outbox move`: what it prints, what it refuses, and how it continues after an interruption. */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout } from "bun:test";
import { copyFileSync, linkSync, rmSync, writeFileSync } from "node:fs";
import { ID } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

async function shop(): Promise<Workstation> {
  const place = new Workstation();
  place.settings({
    database: place.database,
    sources: { shop: place.file("shop.db"), blog: place.file("blog.db") },
    dispatch: { notify_template: ["/bin/true"] },
  });
  for (const source of ["shop", "blog"])
    await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", source], {
      stdout: ID,
    });
  return place;
}
const refs = async (place: Workstation, ...flags: string[]): Promise<unknown[]> =>
  (await place.jsonInProcess(["ls", "--oldest", ...flags])).map(({ ref }) => ref);

test.concurrent("messages go by ID, by filter and all at once, there and back", async () => {
  using place = await shop();
  await place.enqueue({}, {}, { kind: "other" }, {});
  const [first] = place.rows();
  await place.run(["move", "--kind", "ping", "--into", "shop", "--dry-run"], {
    stdout: "3 messages would be moved to shop\n",
  });
  await place.run(["move", first?.id ?? "", "--into", "shop"], {
    stdout: "1 message moved to shop\n",
  });
  await place.run(["move", "--kind", "ping", "--into", "shop"], {
    stdout: "2 messages moved to shop\n",
  });
  expect(await refs(place, "--source", "default")).toEqual(["3"]);
  expect(await place.jsonInProcess(["move", "blog:1", "shop:1", "--into", "default"])).toEqual([
    { changed: 2, refused: 0 },
  ]);
  expect(await place.jsonInProcess(["move", first?.id ?? "", "--into", "default"])).toEqual([
    { changed: 1, refused: 0 },
  ]);
  expect(
    await place.jsonInProcess(["move", "--all", "--source", "shop", "--into", "default"]),
  ).toEqual([{ changed: 2, refused: 0 }]);
  expect(await refs(place, "--source", "default")).toHaveLength(6);
  expect(await place.drain()).toMatchObject({ attempted: 6, delivered: 6 });
});

test.concurrent("a message that is not moved is reported with its reason, exit 1", async () => {
  using place = await shop();
  await place.enqueue({ ordering_key: "k", not_before: 4e9 }, { ordering_key: "k" }, {});
  await place.runInProcess(["cancel", "3"], { stdout: /./ });
  await place.run(["move", "2", "3", "9", "--into", "shop"], {
    code: 1,
    stdout: "0 messages moved to shop\n",
    stderr: /^.* 9: .*not found\n.* 2: .*ordering key.*\n.* 3: .*pending.*\n$/,
  });
});

rareTest.concurrent("a move and its dry run name a kind that the target reserves", async () => {
  using place = await shop();
  await place.enqueue({ kind: "job" }, { kind: "job" }, {});
  using db = new Database(place.database, { readwrite: true, create: false });
  db.run("INSERT INTO dispatch_handler_kinds (kind) VALUES ('job')");
  const move = (line: string, stderr: RegExp) =>
    place.runInProcess(["move", ...line.split(" "), "--into", "shop"], { stdout: /^1 /, stderr });

  await move("3 --dry-run", /^$/);
  await move("1 --dry-run", /kind job would belong to an application's handler in shop too\n$/);
  await move("1", /kind job now belongs to an application's handler in shop too\n$/);
  await move("2 --dry-run", /^$/);
});

rareTest.concurrent.each([
  "shop:1",
  "--all --source shop",
  "1 --db shop.db",
  "--all --db shop.db",
  "--all --source default",
])("move %s --into default moves into $OUTBOX_DB", async (origin) => {
  using place = await shop();
  await place.enqueue({});
  const env = { OUTBOX_DB: place.file("own.db") };
  await place.runLine("enqueue --kind k --to d", { env });

  const moved = await place.runLine(`move ${origin} --into default`, { env });
  expect(moved).toBe("1 message moved to default");
  expect(await refs(place, "--db", "own.db")).toHaveLength(2);
});

rareTest.concurrent("--db names only the origin, and $OUTBOX_DB no other target", async () => {
  using place = await shop();
  await place.enqueue({});
  await place.runLine("move 1 --db shop.db --into default");
  expect(place.rows()).toHaveLength(2);

  await place.runLine("move 1 --into shop", { env: { OUTBOX_DB: place.file("blog.db") } });
  expect(await refs(place, "--source", "shop")).toHaveLength(1);
});

rareTest.concurrent("a move from $OUTBOX_DB into default is refused", async () => {
  using place = await shop();
  await place.enqueue({});
  const env = { OUTBOX_DB: place.file("shop.db") };
  const [{ id }] = await place.jsonInProcess(["ls", "--source", "shop"]);
  for (const which of ["--all", "1", id])
    expect(await place.runLine(`move ${which} --into default`, { env, code: 2 })).toMatch(
      /already in default.*OUTBOX_DB.*unset.*--db/,
    );
});

rareTest.concurrent("an interrupted move into $OUTBOX_DB asks for that variable", async () => {
  using place = await shop();
  await place.enqueue({});
  const env = { OUTBOX_DB: place.file("own.db") };
  await place.runLine("enqueue --kind k --to d", { env });
  using db = new Database(place.file("shop.db"), { readwrite: true, create: false });
  db.run(`INSERT INTO dispatch_holds (deliver_to, kind, ordering_key, note, created_at, actor, moving_to)
    VALUES ('', '', '', 'default', unixepoch(), 'uid 0', '${env.OUTBOX_DB}')`);
  db.run("INSERT INTO dispatch_moving (seq, hold, token) VALUES (1, 1, 'f')");

  const finish = "move --into default --source shop";
  expect(await place.runLine(finish, { code: 1 })).toMatch(/own\.db.*set \$OUTBOX_DB to that/);
  expect(await place.runLine(finish, { env })).toBe("1 message moved to default");
});

rareTest.concurrent("--db does not hide that default is malformed or unknown", async () => {
  using place = await shop();
  await place.enqueue({});
  const move = "move --all --db shop.db --into default";
  const malformed = { OUTBOX_DB: "postgres://me:SECRET@127.0.0.1:port/db" };
  const refusal = await place.runLine(move, { env: malformed, code: 2 });
  expect(refusal).toContain("OUTBOX_DB");
  expect(refusal).not.toContain("SECRET");

  place.settings({ database: 7 });
  await place.runLine(move, { code: 78 });
  await place.runLine(move, { env: { OUTBOX_DB: place.file("blog.db") } });
  place.settings({});
  expect(await refs(place, "--db", "blog.db")).toHaveLength(2);
});

rareTest.each([
  [["move", "1"], /requires --into/],
  [["move", "1", "--into", "shp"], /source "shp".* shop\?/],
  [["move", "1", "--into", "default"], /already in default/],
  [["move", "--status", "expired", "--into", "shop"], /--status expired: .*pending/],
])("%j is refused", async (args, stderr) => {
  using place = await shop();
  await place.enqueue({});
  await place.runInProcess(args, { code: 2, stderr });
});

rareTest.concurrent(
  "an interrupted move is reported by every reading command, and can be resumed",
  async () => {
    using place = await shop();
    await place.enqueue({}, {});
    using db = new Database(place.database, { readwrite: true, create: false });
    db.run(`INSERT INTO dispatch_holds (deliver_to, kind, ordering_key, note, created_at, actor, moving_to)
    VALUES ('', '', '', 'shop', unixepoch(), 'uid 0', '${place.file("shop.db")}')`);
    db.run("INSERT INTO dispatch_moving (seq, hold, token) VALUES (1, 1, 'f')");
    const goOn = /move to source shop.*: outbox move --into shop\n$/;
    await place.runInProcess(["retry", "1"], { stdout: /./, stderr: goOn });
    await place.runInProcess(["hold"], { stdout: /moving to shop\n$/ });
    for (const flags of [[], ["--force"]])
      await place.runInProcess(["resume", "--all", ...flags], {
        code: 1,
        stdout: /^0/,
        stderr: new RegExp(`no holds.*\\n.*${goOn.source}`),
      });
    const { deliver_to } = place.row(1);
    await place.runInProcess(["hold", "--to", deliver_to], { stdout: /./ });
    await place.runInProcess(["resume", "--to", deliver_to], { stdout: /ended/, stderr: goOn });
    await place.runInProcess(["cancel", "--all"], {
      code: 1,
      stdout: "1 message cancelled\n",
      stderr: /1 message was not cancelled: .*another source.*outbox move/,
    });
    expect(place.row(1).status).toBe("pending");
    await place.runInProcess(["move", "--into", "shop"], { stdout: "1 message moved to shop\n" });
    await place.runInProcess(["move", "--into", "shop"], { stdout: "0 messages moved to shop\n" });
    expect(await refs(place, "--source", "shop")).toEqual(["shop:1", "shop:2"]);
  },
);

rareTest.concurrent(
  "a move warns that holds do not apply in the target, and names the command",
  async () => {
    using place = await shop();
    await place.enqueue({ deliver_to: "robot" }, {});
    await place.runInProcess(["hold", "--to", "robot", "--source", "default"], { stdout: /./ });
    const stderr = /hold .*: outbox hold --to robot --source shop\n$/;
    for (const which of [["1"], ["--all"], ["--to", "robot"]])
      await place.runInProcess(["move", ...which, "--into", "shop", "--dry-run"], {
        stdout: /./,
        stderr,
      });
    for (const which of [["2"], ["--to", "seat-1"]])
      await place.runInProcess(["move", ...which, "--into", "shop", "--dry-run"], { stdout: /./ });
    await place.runInProcess(["hold", "--all", "--source", "shop"], { stdout: /./ });
    await place.runInProcess(["move", "--all", "--into", "shop"], {
      stdout: "2 messages moved to shop\n",
    });
  },
);

rareTest.concurrent(
  "an interrupted move resumes after its source has changed its path",
  async () => {
    using place = await shop();
    await place.enqueue({});
    const old = place.file("old.db");
    writeFileSync(old, "");
    place.sql(`INSERT INTO dispatch_holds (deliver_to, kind, ordering_key, note, created_at, actor, moving_to)
    VALUES ('', '', '', 'shop', unixepoch(), 'uid 0', '${old}')`);
    place.sql("INSERT INTO dispatch_moving (seq, hold, token) VALUES (1, 1, 'f')");
    await place.runInProcess(["move", "--into", "shop"], {
      code: 1,
      stderr: /old\.db .*unfinished/,
    });
    rmSync(old);
    await place.runInProcess(["move", "--into", "shop"], { stdout: "1 message moved to shop\n" });
  },
);

test.concurrent("nothing moves to a second name of the same file", async () => {
  using place = new Workstation();
  const twin = place.file("twin.db");
  place.settings({ database: place.database, sources: { twin } });
  await place.enqueue({});
  linkSync(place.database, twin);
  const stderr = /already in twin/;
  await place.runInProcess(["move", "--all", "--into", "twin"], { code: 2, stderr });
});

rareTest.concurrent(
  "an ID names the message in its new source before the move has finished",
  async () => {
    using place = await shop();
    await place.enqueue({ ack_required: true });
    const { id, ack_token } = place.row(1);
    const copy = place.file("copy.db");
    copyFileSync(place.database, copy);
    await place.runInProcess(["move", "1", "--into", "shop"], { stdout: /^1 message moved/ });
    copyFileSync(copy, place.database);
    place.sql(`INSERT INTO dispatch_holds (deliver_to, kind, ordering_key, note, created_at, actor, moving_to)
    VALUES ('', '', '', 'shop', unixepoch(), 'uid 0', '${place.file("shop.db")}')`);
    place.sql("INSERT INTO dispatch_moving (seq, hold, token) VALUES (1, 1, 'f')");
    expect(await place.jsonInProcess(["show", id])).toMatchObject([{ ref: "shop:2" }]);
    await place.runInProcess(["ack", id, ack_token ?? ""]);
    expect(await place.jsonInProcess(["show", "shop:2"])).toMatchObject([{ status: "acked" }]);
  },
);
