/** Enqueues from a host with another clock, over a bad network, or with few rights. */
import { expect } from "bun:test";
import { TestHome } from "../support/home.ts";
import { rareTest, test } from "../support/matrix.ts";
import { until, Workstation } from "../support/workstation.ts";
import { freshRole, Session } from "../fixtures/postgres/database.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { callEnqueue, resultOf } from "../fixtures/postgres/program.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { request } from "../support/world.ts";
import { T0 } from "../support/basics.ts";

const ANY = { stdout: /^/, stderr: /^/ };
const ENQUEUE = ["enqueue", "--kind", "k", "--to", "d"];

test("durations count from the time of the server, and times stay as they are", async () => {
  await using world = await PostgresWorld.open();
  using place = new TestHome();
  const flags = ["--db", world.path, "--delay", "1m"];
  const stdin = `{}\n{"not_before":${T0 + 5}}\n{"expires_at":9000000000}\n`;
  await place.runInProcess([...ENQUEUE, ...flags, "--expires-in", "1h", "--batch", "-"], ANY, {
    stdin,
  });
  await place.runInProcess(["revive", "seat", "--reset-epoch", "0", ...flags], ANY);
  const sql = "SELECT next_attempt_at AS due, expires_at FROM dispatch_outbox ORDER BY seq";
  expect(await world.sql(sql)).toEqual([
    { due: T0 + 60, expires_at: T0 + 3_600 },
    { due: T0 + 5, expires_at: T0 + 3_600 },
    { due: T0 + 60, expires_at: 9_000_000_000 },
    { due: T0 + 60, expires_at: null },
  ]);
});

rareTest.each([
  ["cut request", "seat-1", [null]],
  ["cut answer", "seat-1", [null]],
  ["cut answer", "seat-1", ["k"]],
  ["cut answer", "seat-1", ["k", null]],
  ["cut answer", "; COMMIT", ["k", null]],
] as const)("after a %s at %p, the keys %j are created once", async (mishap, text, keys) => {
  await using world = await PostgresWorld.open();
  using relay = await Relay.to(world.path);
  const store = await world.connect(relay.address);
  await store.now();
  const cut = relay.at(text, mishap);
  const result = await store.enqueueNew(keys.map((dedup_key) => request({ dedup_key })));
  await cut;
  const answers = await world.sql("SELECT id, seq FROM dispatch_outbox ORDER BY seq");
  expect(result).toMatchObject({ outcome: "created", answers });
});

test("if the server cannot be asked again, the error says that it may be stored", async () => {
  await using world = await PostgresWorld.open();
  using relay = await Relay.to(world.path);
  const store = await world.connect(relay.address);
  await store.now();
  void relay.at("seat-1", "cut answer").then(() => relay[Symbol.dispose]());
  expect(await store.enqueue([request()]).catch((error: unknown) => error)).toMatchObject({
    kind: "busy",
    hint: expect.stringContaining("may have been stored"),
  });
});

test("enqueue --now that loses the server's response says that the message may be stored", async () => {
  await using world = await PostgresWorld.open();
  using relay = await Relay.to(world.path);
  using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  void relay.at("only once", "cut answer");
  await place.runInProcess([...ENQUEUE, "--text", "only once", "--now", "--db", relay.address], {
    code: 75,
    stderr: /may have been stored/,
  });
  await until(async () => (await world.sql("SELECT seq FROM dispatch_outbox")).length === 1);
});

test("a role that may only enqueue can do so in every way, and reads no message", async () => {
  await using schema = await reusedSchema();
  using place = new TestHome();
  const url = new URL(schema.address);
  url.username = await freshRole();
  await place.runInProcess(
    ["migrate", "--db", schema.address, "--grant", url.username, "enqueue"],
    ANY,
  );
  const batch = [...ENQUEUE, "--db", url.href, "--ordering-key", "a", "--batch", "-"];
  await place.runInProcess(batch, ANY, { stdin: "{}\n{}\n" });
  await using program = new Session(url.href);
  const { id, seq } = await callEnqueue(program, { ordering_key: "a" });
  expect(seq).toBe(3);
  await program.run(`SELECT outbox.handled($id), outbox.endings_of(ARRAY[$id])`, { id });
  for (const source of ["dispatch_outbox", "dispatch_whole", "if_short('{1}')"])
    expect(await resultOf(program.run(`SELECT * FROM outbox.${source}`))).toStartWith("42501");
});
