/** Measures several workers on a slow disk (goal 10), and compares workers in short turns. */
import type { Line } from "../report.ts";
import { meanRatio, median } from "../rounds.ts";
import { compared, inTurns, type Rates, startLab } from "./lab.ts";
import { type Peer, startPeer, type Workload } from "./others.ts";
import { BATCH, KINDS } from "./ours.ts";

const PREFETCH = "outbox with prefetch";
const SHORT_PREFETCH = "outbox with a short prefetch";
const GRAPHILE = "graphile-worker";
const BATCHED = "graphile-worker in batches";

export const HANDLER_MS = 20;
export const SYNC_MS = 3;
/** Each round starts with a vacuum. No upkeep after one side's round may fall into another's. */
export const QUIET = { autovacuum: "off", max_wal_size: "4GB" };

/** The timed messages of a round, by the number of workers. */
const COUNTS = new Map([
  [1, 640],
  [4, 2_000],
  [8, 4_800],
]);

const RATIOS = [
  { of: "outbox", to: GRAPHILE },
  { of: PREFETCH, to: GRAPHILE, atLeast: 1.3 },
  { of: PREFETCH, to: BATCHED },
];

export async function severalWorkers(rounds: number): Promise<readonly Line[]> {
  await using lab = await startLab(QUIET, SYNC_MS);
  const cells: { peer: Peer; workers: number; count: number }[] = [];
  for (const name of [
    "outbox",
    SHORT_PREFETCH,
    PREFETCH,
    GRAPHILE,
    BATCHED,
    "pg-boss in batches",
  ]) {
    const peer = await startPeer(lab, name, KINDS);
    // This warms the process up, in less time than a round of all its cells would take.
    await peer.drain(1_280, { workers: 4, handlerMs: 2 });
    for (const [workers, count] of COUNTS) cells.push({ peer, workers, count });
  }
  const ratesOf = await inTurns(
    cells,
    rounds,
    ({ peer, workers, count }) =>
      peer.drain(count, { workers, handlerMs: HANDLER_MS, vacuum: true }),
    0,
  );
  const rate = (name: string, workers: number, value: number, note: string): Line => ({
    goal: 10,
    what: `slow disk, ${name}: ${workers} x ${BATCH} handlers`,
    value,
    unit: "/s",
    note,
  });
  const withEight = (name: string): Rates =>
    cells.filter(({ peer, workers }) => peer.name === name && workers === 8).flatMap(ratesOf);
  return [
    ...Array.from(COUNTS.keys(), (workers) =>
      rate("limit", workers, (workers * BATCH * 1_000) / HANDLER_MS, "calculated"),
    ),
    ...cells.map((cell) => {
      const note = `rounds ${ratesOf(cell).map(Math.round).join(", ")}`;
      return rate(cell.peer.name, cell.workers, median(ratesOf(cell)), note);
    }),
    ...RATIOS.map(({ of, to, ...goal }) => ({
      goal: 10,
      what: `slow disk, 8 workers, ${of}: of ${to}`,
      ...compared(withEight(of), withEight(to)),
      ...goal,
    })),
  ];
}

/** The messages of a turn, which takes about a tenth of a second without waits. */
export const TURN = 128;

/**
 * Keeps every peer's workers running, and lets their handlers work in short turns. A machine's
 * speed drifts by more than 5% between whole drains, but little between neighbouring turns. Each
 * round has new workers and connections.
 */
export async function inShortTurns(
  peers: readonly Peer[],
  rounds: number,
  turns: number,
  workload: Partial<Workload>,
): Promise<Rates[]> {
  const warmUps = 2;
  const results: ((peer: Peer) => Rates)[] = [];
  while (results.length < rounds) {
    const count = (warmUps + turns) * TURN;
    await Promise.all(peers.map((peer) => peer.pause(count, { ...workload, vacuum: true })));
    results.push(await inTurns(peers, turns, (peer) => peer.resume(TURN), warmUps));
    await Promise.all(peers.map((peer) => peer.finish()));
  }
  return peers.map((peer) => results.flatMap((ratesOf) => ratesOf(peer)));
}

/** Returns the fields of a `Line` that compares many pairs of turns. */
export function paired(one: Rates, other: Rates) {
  const { mean, low, high } = meanRatio(one, other);
  const both = `${median(one).toFixed(0)} against ${median(other).toFixed(0)} a second`;
  const interval = `95% interval ${low.toFixed(2)}-${high.toFixed(2)}`;
  return { value: mean, unit: "x", note: `${both}, ${one.length} pairs, ${interval}` } as const;
}
