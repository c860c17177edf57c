/** Measures what priorities and turns cost, and how soon they serve a message (goal 12). */
import type { Dispatch } from "../../../src/core/dispatch.ts";
import { claiming, request, settlement } from "../../../test/support/world.ts";
import type { Line } from "../report.ts";
import { MANY, rows } from "./flat.ts";
import { compared, execute, inTurns, type Lab, type Rates, startLab } from "./lab.ts";
import { type Peer, startPeer } from "./others.ts";
import { BATCH, HOUR_S, KINDS, Ours } from "./ours.ts";
import { HANDLER_MS, inShortTurns, paired, QUIET, SYNC_MS } from "./workers.ts";

/** Each side has to reach this share of the rate without priorities. */
const GOALS = { "outbox with an idle level": 0.9, "outbox with three levels": 0.7 };
const NAMES = ["outbox", ...Object.keys(GOALS)];

export async function priorityRates(rounds: number): Promise<readonly Line[]> {
  const one = await onEachPeer(0, (peers) => inShortTurns(peers, rounds, 30, {}));
  const eight = await onEachPeer(SYNC_MS, async (peers) => {
    const workload = { workers: 8, handlerMs: HANDLER_MS, vacuum: true };
    return peers.map(await inTurns(peers, rounds, (peer) => peer.drain(4_800, workload)));
  });
  return Object.entries(GOALS).flatMap(([of, atLeast]) => {
    const [goal, what, to] = [12, `${of}: of outbox`, "outbox"];
    return [
      { goal, what: `fast disk, 1 worker, ${what}`, atLeast, ...paired(one(of), one(to)) },
      { goal, what: `slow disk, 8 workers, ${what}`, atLeast, ...compared(eight(of), eight(to)) },
    ];
  });
}

async function onEachPeer(syncMs: number, measure: (peers: Peer[]) => Promise<Rates[]>) {
  await using lab = await startLab(QUIET, syncMs);
  const peers: Peer[] = [];
  for (const name of NAMES) peers.push(await startPeer(lab, name, KINDS));
  const rates = await measure(peers);
  return (name: string): Rates => rates[NAMES.indexOf(name)] ?? [];
}

export async function slotsUntilServed(): Promise<readonly Line[]> {
  await using lab = await startLab(QUIET);
  const lines: Line[] = [];
  for (const destinations of [1, 20, MANY]) lines.push(...(await besideLow(lab, destinations)));
  return lines;
}

/** Keeps all slots busy with low messages, and frees one at a time until a new message has it. */
async function besideLow(lab: Lab, destinations: number): Promise<readonly Line[]> {
  const { store } = await Ours.start(lab);
  const backlog = rows(MANY, { kind: "'low'", deliver_to: `'seat-' || n % ${destinations}` });
  await execute(store.path, `${backlog} TRUNCATE outbox.dispatch_uncounted; ANALYZE`);
  const priorities = new Map((["high", "low"] as const).map((level) => [level, level]));
  const running: Dispatch[] = [];
  const pass = async (): Promise<void> => {
    const settle = running.splice(0, 1).map((claim) => settlement(claim));
    const limits = { priorities, takesTurns: true, perDestination: BATCH, defaultLeaseS: HOUR_S };
    const options = claiming({ ...limits, atMost: BATCH - running.length });
    running.push(...(await store.settleAndClaim({ ...options, settle })).taken);
  };
  for (let warmUps = 0; warmUps < 10; warmUps += 1) await pass();
  const lines: Line[] = [];
  for (const kind of ["high", "normal"]) {
    await store.enqueue([request({ kind, deliver_to: "seat-0" })]);
    const began = performance.now();
    let slots = 0;
    for (; slots < 100 && running.at(-1)?.kind !== kind; slots += 1) await pass();
    const note = `${(performance.now() - began).toFixed(1)} ms`;
    const what = `free slots until a ${kind} message, beside ${MANY} low ones to ${destinations}`;
    lines.push({ goal: 12, what, value: slots, unit: "", atMost: 2, note });
  }
  return lines;
}
