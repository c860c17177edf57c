/** Every command on PostgreSQL, from the command line to the server and back. */
import { expect, test } from "bun:test";
import { screens } from "../docs/markdown.ts";
import { DISPATCH, TERMINAL, until, Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { Relay } from "../fixtures/postgres/relay.ts";

const BATCH = '{"kind":"a","deliver_to":"me","ordering_key":"k"}\n';

/** Command lines, each with its exit code if that is not 0. */
const A_DAY: readonly (readonly [line: string, code?: number])[] = [
  ["enqueue --kind a --to me --text hello --dedup-key first"],
  ["enqueue --kind a --to bad --dedup-key second"],
  ["enqueue --kind a --to you --delay 2h --expires-in 1d"],
  ["enqueue --batch -"],
  ["enqueue --kind a --to now --now"],
  ["revive seat-1 --reset-epoch 4000000000"],
  ["enqueue --kind b --to me --dedup-key first"],
  ["enqueue --kind a --to me --dedup-key first --on-duplicate fail", 1],
  ["hold --ordering-key k --for 1h --note repairs"],
  ["hold"],
  ["show 1 --wait delivered --timeout 1ms", 75],
  ["run --once --json"],
  ["show 1 --wait delivered"],
  ["show 2 --wait delivered", 1],
  ["show 4"],
  ["show 99", 1],
  ["ls"],
  ["ls --status pending --since 1h --oldest --after 3 --limit 2"],
  ["ls --to yuo"],
  ["enqueue --kind a --to bad --dedup-key second"],
  ["status", 1],
  ["status --seen"],
  ["resume --all", 1],
  ["resume --all --force"],
  ["retry 2"],
  ["retry 1", 1],
  ["cancel --to bad"],
  ["retry --status cancelled --dry-run"],
  ["cancel 3"],
  ["run --once --json"],
  ["ack 1 wrong", 1],
  ["inbox run 1 -- false", 1],
  ["inbox run 1 -- true"],
  ["inbox run 1 -- false"],
  ["purge 1"],
  ["purge --status expired"],
  ["ls"],
];

test("everyday commands print the same text as on SQLite", async () => {
  await using server = await freshSchema();
  const dayOn = async (database: string): Promise<readonly string[]> => {
    using host = new Workstation().settings({ database, dispatch: DISPATCH });
    const { seen } = screens();
    const texts: string[] = [];
    for (const [line, code = 0] of A_DAY) {
      const text = await host.runLine(line, { code, stdin: BATCH.repeat(2) });
      texts.push(
        seen(`$ ${line}\n${text.replaceAll(/"(id|created_at)": .*/g, "")}`).replaceAll(
          /\bnow\b|DURATION ago|\d\d:\d\d(:\d\d)?/g,
          "THEN",
        ),
      );
    }
    expect(host.lines("sent")).toHaveLength(4);
    return texts;
  };
  expect(await dayOn(server.address)).toEqual(await dayOn("outbox.db"));
});

test("--db, OUTBOX_DB and a source name the same outbox", async () => {
  await using server = await freshSchema();
  using host = new Workstation().settings({
    sources: { team: server.address },
    dispatch: DISPATCH,
  });
  await host.runLine(`enqueue --kind a --to me --db ${server.address}`);
  await host.runLine("enqueue --kind a --to me", { env: { OUTBOX_DB: server.address } });
  await host.runLine("enqueue --kind a --to me --source team");
  expect(await host.listField("ref")).toEqual(["team:1", "team:2", "team:3"]);
  expect(await host.runLine("migrate --source team")).toContain(`${server.address} is at schema`);
  expect(await host.runLine(`service systemd --db ${server.address}`)).toContain(server.address);
  await host.runLine("test me --source team");
  await host.runLine("status --source team --prometheus figures");
  expect(host.lines("figures")).toContain('outbox_source_up{source="team"} 1');
});

test("backup names the pg_dump that does its work", async () => {
  using host = new Workstation();
  const address = "postgres://me@localhost/app?schema=mail&sslmode=disable";
  expect(await host.runLine(`backup copy --db ${address}`, { code: 2 })).toEndWith(
    " pg_dump --schema mail --file copy 'postgres://me@localhost/app?sslmode=disable'",
  );
});

test("a dry run says that it rolls a claim back, and where it stops", async () => {
  await using server = await freshSchema();
  using host = new Workstation().settings({
    database: server.address,
    dispatch: { ...DISPATCH, per_destination: 500 },
  });
  await host.enqueue({});
  expect(await host.runLine("run --dry-run")).toMatch(/\/bin\/sh\noutbox: .*rolled back$/);
  expect(await host.listField("attempt")).toEqual([0]);
  await host.enqueue(...Array.from({ length: 1_000 }, () => ({})));
  expect(await host.runLine("run --dry-run --json")).toContain("stops at 1000 messages");
});

test("one runner serves a file and a server, and ls --watch sees it", async () => {
  await using server = await freshSchema();
  using host = new Workstation().settings({
    sources: { team: server.address },
    dispatch: DISPATCH,
  });
  const runner = host.background("run");
  const ids = [
    await host.runLine("enqueue --kind a --to me"),
    await host.runLine("enqueue --kind a --to me --source team"),
  ];
  await host.runLine(`show ${ids.join(" ")} --wait delivered`);
  expect(host.lines("sent").toSorted()).toEqual(ids.toSorted());
  let screen = "";
  const data = (_: unknown, bytes: Uint8Array): void =>
    void (screen += Buffer.from(bytes).toString());
  const watcher = host.spawn(["ls", "--watch"], { terminal: { data } });
  await until(() => screen.includes("team:1"));
  await host.runLine("enqueue --kind a --to me --source team");
  await until(() => /team:2 +delivered/.test(screen));
  watcher.terminal?.close();
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
  expect(runner.readStderr()).not.toContain("empty database");
});

test("messages move to a server and back, and are sent once", async () => {
  await using server = await freshSchema();
  using host = new Workstation().settings({
    sources: { team: server.address },
    dispatch: DISPATCH,
  });
  const ids = (await host.runLine("enqueue --batch -", { stdin: BATCH.repeat(3) })).split("\n");
  expect(await host.runLine("move --all --into team")).toBe("3 messages moved to team");
  expect(await host.listField("ref")).toEqual(["team:1", "team:2", "team:3"]);
  expect(await host.runLine("move --all --source team --into default")).toBe(
    "3 messages moved to default",
  );
  expect(await host.listField("id", "--source team")).toEqual([]);
  await host.runLine("run --once");
  expect(host.lines("sent")).toEqual(ids);
});

test("two spellings of a connection URL are one source", async () => {
  await using server = await freshSchema();
  const twin = `${server.address.replace("postgres:", "postgresql:")}&sslmode=disable`;
  using host = new Workstation().settings({ database: server.address, sources: { twin } });
  await host.enqueue({});
  expect(await host.listField("ref")).toEqual(["1"]);
  expect(await host.runLine("move --all --into twin", { code: 2 })).toContain("already in twin");
});

test("a notice that one host began is ended by a host that spells the URL differently", async () => {
  await using server = await freshSchema();
  const dispatch = (program: string): object => ({
    notify_template: [program],
    circuit: { failures: 1 },
  });
  using one = new Workstation().settings({ database: server.address, dispatch: dispatch("false") });
  using other = new Workstation().settings({
    database: `${server.address}&sslmode=disable`,
    dispatch: dispatch("true"),
  });
  const notices = (): Promise<number> =>
    server.db.value("SELECT count(*) FROM outbox.dispatch_told WHERE topic NOT LIKE 'runner %'");
  await one.enqueue({});
  await one.runLine("run --once");
  expect(await notices()).toBe(1);
  await other.runLine("retry 1");
  await other.runLine("run --once");
  expect(await notices()).toBe(0);
});

test("a silent server is given up early, and the other sources are shown", async () => {
  await using server = await freshSchema();
  using relay = await Relay.to(server.address);
  relay.freeze();
  using host = new Workstation().settings({ sources: { team: relay.address }, dispatch: DISPATCH });
  const id = await host.runLine("enqueue --kind a --to me");
  const [list, status, message] = await Promise.all([
    host.runLine("ls", { code: 74 }),
    host.runLine("status", { code: 1 }),
    host.runLine(`show ${id}`),
  ]);
  for (const text of [list, status])
    expect(text).toMatch(/Source team is unavailable: .*within 3s/i);
  expect(list).toMatch(/ 1 +pending/);
  expect(status).toContain("1 message is waiting");
  expect(message).toContain(id);
});

test("status names the active hosts, and does not report commands that only they need as missing", async () => {
  await using server = await freshSchema();
  using laptop = new Workstation().settings({ database: server.address });
  await laptop.enqueue({});
  expect(await laptop.runLine("status", { code: 1 })).toContain("command");
  await server.db.run(
    `INSERT INTO outbox.dispatch_runners (holder, once, since, seen_at, version, path)
     SELECT holder, 0, outbox.clock(), outbox.clock(), '', '/opt/bin'
     FROM unnest(ARRAY['birch 7 1', 'alder 7 1', 'alder 8 1']) holder`,
  );
  expect(await laptop.runLine("status", { terminal: TERMINAL })).toMatch(
    /^All is well\. 1 message .*due now.*\n3 runners .*alder and birch/,
  );
});

test("status says how a database without an outbox gets one", async () => {
  await using server = await freshSchema("");
  using host = new Workstation().settings({ sources: { team: server.address } });
  const install = `outbox migrate --install --db '${server.address}'`;
  expect(await host.runLine("status", { code: 1 })).toContain(install);
});
