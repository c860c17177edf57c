/** What one message costs the server if `outbox.deliver` handles it, and if a `drain` does. */
import { readFileSync } from "node:fs";
import pg from "pg";
import { type Answer, OutboxClient, type WorkCounts } from "../../../src/index.ts";
import { connectTo } from "../../../test/fixtures/postgres/server.ts";
import { cpuMs } from "../cpu_cost.ts";
import type { Line } from "../report.ts";
import { median, ratio } from "../rounds.ts";
import { inTurns, startLab } from "./lab.ts";
import { QUIET } from "./workers.ts";

/** The messages of each side in one round. */
const MESSAGES = 20;
/** /proc counts the CPU time of ended processes in ticks of this length. */
const TICK_MS = 10;
const HANDLERS = { receipt() {} };

export async function deliverCosts(rounds: number): Promise<Line[]> {
  await using lab = await startLab(QUIET);
  const address = await lab.database();
  await using server = connectTo(address);
  const pool = new pg.Pool({ connectionString: address, max: 1, idleTimeoutMillis: 0 });
  lab.keep({ [Symbol.asyncDispose]: () => pool.end() });

  // Each outbox has its own connection, so a call on the next one is cold without any wait.
  const outboxes = Array.from({ length: MESSAGES }, () => new OutboxClient(pool));
  const first = new OutboxClient(pool);
  await first.install();
  const handleOne = async (handle: (answer: Answer) => Promise<WorkCounts>): Promise<void> => {
    const { delivered } = await handle(await first.enqueue(pool, "receipt", { order: 7 }));
    if (delivered !== 1) throw new Error(`a call delivered ${delivered} messages instead of 1`);
  };

  const perMessage = async (readMs: () => Promise<number>, work: typeof deliverOn) => {
    const beforeMs = await readMs();
    for (const outbox of outboxes) await work(outbox);
    return ((await readMs()) - beforeMs) / MESSAGES;
  };
  const deliverOn = (outbox: typeof first) => handleOne((it) => outbox.deliver(it, HANDLERS));
  const drainOn = (outbox: typeof first) => handleOne(() => outbox.drain(HANDLERS));

  const ended = (): Promise<number> => endedSessionsMs(server);
  const drain = () => perMessage(ended, drainOn);
  const cold = () => perMessage(ended, deliverOn);
  const warm = async () => {
    await ended();
    for (let calls = 0; calls < MESSAGES; calls += 1) await deliverOn(first);
    return perMessage(
      () => cpuMs(server),
      () => deliverOn(first),
    );
  };

  const costs = await inTurns([drain, cold, warm], rounds, (side) => side());
  const against = (side: typeof drain) => {
    const { median: value, spread } = ratio(costs(side), costs(drain));
    const both = [side, drain].map((each) => median(costs(each)).toFixed(1)).join(" against ");
    return { goal: 1, value, unit: "x", note: `${both} ms, rounds ${spread}` } as const;
  };
  return [
    { ...against(warm), what: "open connection: server CPU of a drain", atMost: 0.3 },
    { ...against(cold), what: "new connection: server CPU of a drain" },
  ];
}

/** Waits until outbox has closed its sessions, and returns the CPU time of all that have ended. */
async function endedSessionsMs(server: Bun.SQL): Promise<number> {
  const [{ pid }] = await server`SELECT pg_backend_pid() AS pid`;
  const isOpen = async (): Promise<boolean> =>
    (await server`SELECT FROM pg_stat_activity WHERE application_name LIKE 'outbox%'`).count > 0;
  while (await isOpen()) await Bun.sleep(50);
  await Bun.sleep(200); // a process outlives its row, and counts only once it has been reaped

  // The numbers of these fields are those of proc_pid_stat(5).
  const postmaster = statField(pid, 4);
  return (statField(postmaster, 16) + statField(postmaster, 17)) * TICK_MS;
}

function statField(pid: number, field: number): number {
  const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
  return Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[field - 3]);
}
