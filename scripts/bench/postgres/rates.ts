/** Compares the rates of outbox with those of other queues on the same server (goals 1, 2 and 9). */
import { connectTo } from "../../../test/fixtures/postgres/server.ts";
import type { Line } from "../report.ts";
import { compared, inTurns, type Lab, startLab } from "./lab.ts";
import { startFloor, startPeer } from "./others.ts";
import { BODY, KINDS, Ours, perSecond, type Queue } from "./ours.ts";

export async function enqueueRates(rounds: number): Promise<readonly Line[]> {
  await using lab = await startLab();
  const [ours, program] = [await startPeer(lab, "outbox"), await startProgram(lab)];
  const { peers, others, missing } = await startOthers(lab, 1, ["pg-boss", "graphile-worker"]);
  const ratesOf = await inTurns([ours, program, ...others], rounds, (side) => side.enqueue(250));
  const lines = [ours, program].flatMap((side) =>
    others.map((other) => ({
      goal: 1,
      what: `${side === ours ? "enqueue" : "outbox.enqueue()"}, a commit each: of ${other.name}`,
      ...compared(ratesOf(side), ratesOf(other)),
      ...(peers.includes(other) && { atLeast: 1 }),
    })),
  );
  return [...lines, ...missing];
}

export async function batchRate(rounds: number): Promise<readonly Line[]> {
  await using lab = await startLab();
  const ours = await startPeer(lab, "outbox");
  const ratesOf = await inTurns(["batch", "calls"] as const, rounds, (how) =>
    ours.inTransaction(how, 2_000),
  );
  const what = "enqueueMany of 2,000: of 2,000 calls in one transaction";
  return [{ goal: 9, what, ...compared(ratesOf("batch"), ratesOf("calls")), atLeast: 3 }];
}

/** The required rate as a multiple of default graphile-worker's. */
const WORKLOADS = [
  { concurrency: 8, count: 640, atLeast: 1 },
  { concurrency: 64, count: 1_280, atLeast: 1.8 },
];

/** Every queue runs a no-op handler through its public API, on Node with `pg`. */
export async function drainRates(rounds: number): Promise<readonly Line[]> {
  await using lab = await startLab();
  const start = (name: string) => startPeer(lab, name, KINDS);
  const ours = await start("outbox");
  const graphile = await start("graphile-worker");
  const peers = [
    graphile,
    await start("graphile-worker in batches"),
    await start("pg-boss in batches"),
  ];
  const polling = await start("pg-boss");
  const lines: Line[] = [];
  for (const { concurrency, count, atLeast } of WORKLOADS) {
    const ratesOf = await inTurns([ours, ...peers], rounds, (side) =>
      side.drain(count, { concurrency }),
    );
    // Default pg-boss is bound by its polling interval, so one short round is enough.
    const polled = await polling.drain(2 * concurrency, { concurrency });
    for (const peer of [polling, ...peers])
      lines.push({
        goal: 2,
        what: `handlers of ${KINDS} kinds, ${concurrency} at a time: of ${peer.name}`,
        ...compared(
          ratesOf(ours),
          peer === polling ? ratesOf(ours).map(() => polled) : ratesOf(peer),
        ),
        ...(peer === graphile && { atLeast }),
      });
  }
  return lines;
}

/** A program that calls the SQL function, which also checks the body and draws the ids. */
async function startProgram(lab: Lab): Promise<Pick<Queue, "enqueue">> {
  const sql = lab.keep(connectTo((await Ours.start(lab)).store.path));
  return {
    enqueue: async (count) => {
      const began = performance.now();
      for (let at = 0; at < count; at += 1)
        await sql`SELECT * FROM outbox.enqueue('ping', 'seat', ${JSON.stringify(BODY)}::text)`;
      return perSecond(count, began);
    },
  };
}

/** Starts the peers and the floor. For each that cannot start, a line says why. */
async function startOthers(lab: Lab, goal: number, names: readonly string[]) {
  const missing: Line[] = [];
  const tried = async (what: string, start: Promise<Queue>): Promise<Queue[]> => {
    try {
      return [await start];
    } catch (error) {
      missing.push({ goal, what, value: null, unit: "", note: `not measured: ${String(error)}` });
      return [];
    }
  };
  const peers: Queue[] = [];
  for (const name of names) peers.push(...(await tried(name, startPeer(lab, name))));
  return { peers, others: [...peers, ...(await tried("pgbench", startFloor(lab)))], missing };
}
