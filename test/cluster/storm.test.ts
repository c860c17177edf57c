/** Runners on three hosts, whose clocks are an hour apart, meet everything that can go wrong. */
import { expect, test } from "bun:test";
import { TIMEOUT_MS } from "../sim/scenario/settings.ts";
import { evidenceOf, HAS_CONFIRMED, verdict } from "./checker.ts";
import { Network, until } from "./network.ts";
import { Server } from "./server.ts";
import { drained, type Member, Team } from "./team.ts";
import { pick, Traffic } from "./traffic.ts";
import { orLong } from "../support/long.ts";

const KINDS = [...Array<string>(24).fill("plain"), ...Array<string>(6).fill("flaky"), "doomed"];

async function threeHosts(network: Network, run: object = {}) {
  const server = await Server.on(await network.add("db"));
  const team = new Team([server], { timeout: `${TIMEOUT_MS}ms` }, run);
  await team.install();
  const members = [
    await team.add("early", 1),
    await team.add("late", -1),
    await team.add("exact"),
  ] as const;
  return { server, team, members };
}

/** Waits until the runner of each of these hosts has written one more outcome. */
async function deliver(server: Server, members: readonly Member[]): Promise<void> {
  const since = `SELECT FROM outbox.dispatch_outbox WHERE updated_at > ${Date.now() / 1_000}`;
  for (const { host, runner } of members)
    await until(`${host.name} delivers`, () =>
      server.is(`EXISTS (${since} AND status = 'delivered' AND actor LIKE '% ${runner?.pid} %')`),
    );
}

/** Waits until one of these hosts logs such words anew. */
function report(members: readonly Member[], words: string): Promise<void> {
  const count = (): number => members.flatMap(({ host }) => host.log.split(words)).length;
  const before = count();
  return until(`a runner says "${words}"`, () => count() > before);
}

test("a storm loses nothing, and breaks neither a limit nor an order", async () => {
  await using network = new Network();
  const { server, team, members } = await threeHosts(network);
  for (const member of members) member.start();
  await using traffic = new Traffic();
  for (const openMs of [100, 200, 200, 1_000]) traffic.produce(server, KINDS, openMs);
  traffic.operate(members);
  await deliver(server, members);

  for (let kills = 0; kills < orLong(8, 15); kills += 1) {
    const member = pick(members);
    await member.stop("SIGKILL");
    member.start();
    await team.sends(10);
  }

  const [cutOff, asleep, last] = members;
  await deliver(server, members);
  await network.freeze(cutOff.host);
  asleep.runner?.kill("SIGSTOP");
  await report([cutOff], "cannot be reached");
  await deliver(server, [last]);
  await network.thaw(cutOff.host);
  asleep.runner?.kill("SIGCONT");
  await deliver(server, members);

  for (const signal of ["SIGINT", "SIGQUIT", "SIGQUIT"] as const) {
    await network.freeze(last.host);
    await server.stop(signal);
    await server.start();
    await network.thaw(last.host);
    await team.sends(30);
  }
  await deliver(server, members);

  await server.set("default_transaction_read_only", "on");
  await report(members, "is read-only");
  await server.set("default_transaction_read_only", "off");
  await deliver(server, members);

  await Promise.all([report(members, "out of resources"), server.fillDisk()]);
  await server.freeDisk();
  await deliver(server, members);

  await traffic.stop();
  await drained(server);
  expect(await Promise.all(members.map((member) => member.stop("SIGTERM")))).toEqual([0, 0, 0]);
  const evidence = await evidenceOf(server, team.notes, traffic);
  const { rows, moves } = evidence;
  const claims = moves.filter(({ status }) => status === "delivering");
  const takeovers = claims.filter(({ previous_status }) => previous_status === "delivering");
  console.log(`${rows.length} messages, ${claims.length} claims, ${takeovers.length} takeovers`);
  expect([...verdict(evidence), ...traffic.surprises]).toEqual([]);
  const dead = rows.filter(({ status }) => status === "dead_letter");
  expect(dead.filter(({ kind }) => kind !== "doomed")).toEqual([]);
  expect(takeovers).not.toBeEmpty();
  expect(traffic.holds).not.toBeEmpty();
  expect(moves.map(({ reason_code }) => reason_code)).toContain("dispatch.pending.operator_retry");
  expect(members.map(hoursAhead)).toEqual([1, -1, 0]);
}, 300_000);

function hoursAhead({ host }: Member): number {
  const logged = /\d{4}-\d\d-\d\dT[\d:.]+Z/.exec(host.log)?.[0] ?? "";
  return Math.floor((Date.parse(logged) - Date.now()) / 3_600_000 + 0.5);
}

test("server crashes undo no attempt or outcome while passes skip the sync", async () => {
  await using network = new Network();
  const { server, team, members } = await threeHosts(network);
  // Nobody else commits, so only the runners' confirmations bring the WAL to the disk.
  await server.set("wal_writer_delay", "10s");
  await server.all(
    "SELECT outbox.enqueue('plain', 'seat-' || n % 9) FROM generate_series(1, 600) n",
  );
  for (const member of members) member.start();
  await using traffic = new Traffic();
  traffic.contend(server);
  for (let crashes = 0; crashes < 5; crashes += 1) {
    await team.sends(60);
    await server.stop("SIGQUIT");
    await server.start();
  }
  await traffic.stop();
  await drained(server);
  expect(verdict(await evidenceOf(server, team.notes, traffic))).toEqual([]);
  expect(team.notes.filter(({ what }) => what === "start")).toHaveLength(600);
  expect(await server.is(HAS_CONFIRMED)).toBeTrue();
});

test("after kill -9, another host takes the message over when its lease ends", async () => {
  await using network = new Network();
  // Only the end of the lease can wake the second runner. The benchmark measures how soon.
  const { server, team, members } = await threeHosts(network, { interval: "1h" });
  const [early, late] = members;
  await server.all("SELECT FROM outbox.enqueue('stuck', 'seat')");
  late.start();
  await until("its command runs", () => team.notes.length > 0);
  await late.stop("SIGKILL");
  early.start();
  await drained(server);
  const evidence = await evidenceOf(server, team.notes, new Traffic());
  expect(verdict(evidence)).toEqual([]);
  const takeover = evidence.journal
    .filter((entry) => entry.what === "row")
    .find(({ is }) => is?.attempt === 2);
  expect(takeover?.was?.status).toBe("delivering");
  expect(takeover?.is?.holder).toContain(` ${early.runner?.pid} `);
  expect(takeover?.at).toBeGreaterThanOrEqual(takeover?.was?.next_attempt_at ?? Infinity);
});

test("the checks find faults that are planted in the server, and in the evidence", async () => {
  await using network = new Network();
  const { server, team, members } = await threeHosts(network);
  await server.all(`
    CREATE OR REPLACE FUNCTION outbox.live_claims(
      at float8, OUT to_keys text[], OUT ordering_keys text[])
    LANGUAGE sql AS $$ SELECT '{}'::text[], '{}'::text[] $$;
    CREATE OR REPLACE FUNCTION outbox.clock() RETURNS float8
    LANGUAGE sql AS $$ SELECT extract(epoch FROM clock_timestamp())::float8 + 3600 $$;
    UPDATE pg_proc SET prosrc = 'BEGIN END' WHERE proname = 'lock_key';
    SELECT outbox.enqueue('plain', 'seat') FROM generate_series(1, 20)`);
  const keyed = "SELECT FROM outbox.enqueue('plain', 'seat', ordering_key => 'key')";
  await using program = server.connect();
  await program.unsafe(`BEGIN; ${keyed}`);
  await server.all(keyed);
  for (const member of members) member.start();
  await drained(server);
  await program.unsafe("COMMIT");
  await drained(server);

  const real = await evidenceOf(server, team.notes, new Traffic());
  const found = (forged: Partial<typeof real>): string => verdict({ ...real, ...forged }).join();
  expect(found({})).toContain("other claims of its destination were live");
  expect(found({})).toContain("of its key, which is earlier, had not come to its end");
  expect(found({})).toContain("a time of another clock");
  expect(found({ ids: ["missing"] })).toContain("lost: missing was answered");
  expect(found({ rolledBack: real.rows.map(({ id }) => id) })).toContain("back again");
  expect(found({ notes: [...real.notes, ...real.notes] })).toContain("2 commands, 1 claims");
  expect(found({ notes: [] })).toContain("no command took it");
  expect(found({ rows: [] })).toContain("sent, and not stored");
  expect(found({ moves: real.moves.slice(1) })).toContain("a gap in its history");
  expect(found({ holds: [{ to: "seat", fromS: 0, untilS: Infinity }] })).toContain("it was held");
});
