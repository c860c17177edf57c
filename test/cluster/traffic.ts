/** Programs and an operator who use an outbox, and remember what they were answered. */
import type { SQL } from "bun";
import { CLAIM_LOCK } from "../fixtures/postgres/contention.ts";
import type { Answers, Held } from "./checker.ts";
import type { Server } from "./server.ts";
import type { Member } from "./team.ts";

const MOST_ROUNDS = 5_000;
/** Done, nothing to do, the disk fails, try again later. */
const EXPECTED_CODES = new Set([0, 1, 74, 75]);

export function pick<T>(choices: readonly T[]): T {
  return choices[Math.floor(Math.random() * choices.length)] as T;
}

export class Traffic implements Answers, AsyncDisposable {
  readonly ids: string[] = [];
  readonly rolledBack: string[] = [];
  readonly holds: Held[] = [];
  /** What commands said that ended in a way that no outage explains. */
  readonly surprises: string[] = [];

  private readonly loops: Promise<void>[] = [];
  private isOver = false;

  /** Starts a program that enqueues in transactions which stay open for up to `openMs`. */
  produce(server: Server, kinds: readonly string[], openMs: number): void {
    this.repeatOn(server, (sql) => this.transaction(sql, pick(kinds), openMs));
  }

  /** Holds the lock of all claims half of the time, so that the runners skip the sync. */
  contend(server: Server): void {
    this.repeatOn(server, async (sql) => {
      await sql.unsafe(`SELECT pg_sleep(0.03) FROM ${CLAIM_LOCK}`);
      await Bun.sleep(30);
    });
  }

  /** Starts a person who enqueues, holds, retries, cancels and looks, from any of these hosts. */
  operate(members: readonly Member[]): void {
    const outbox = async (line: string): Promise<string | null> => {
      const { code, out, err } = await pick(members).outbox(...line.split(" "));
      if (!EXPECTED_CODES.has(code)) this.surprises.push(`${line}: ${code}: ${err}`);
      return code === 0 ? out : null;
    };
    const loop = this.repeat(async () => {
      const to = `seat-${pick([0, 1, 2])}`;
      const beforeS = Date.now() / 1_000;
      const isHeld = (await outbox(`hold --to ${to} --for 3s`)) !== null;
      const fromS = Date.now() / 1_000;
      for (const options of ["plain --delay 1s", "plain --now", "unwanted"]) {
        const id = await outbox(`enqueue --to ${pick([to, "desk"])} --kind ${options}`);
        if (id !== null) this.ids.push(id.trim());
      }
      await outbox("cancel --kind unwanted");
      if (isHeld) this.holds.push({ to, fromS, untilS: Math.min(Date.now() / 1_000, beforeS + 3) });
      await outbox(`resume --to ${to}`);
      await outbox(`retry --kind doomed --to ${to}`);
      await outbox(pick(["ls", "status --json", "status", "run --dry-run"]));
      await Bun.sleep(1_000);
    });
    this.loops.push(loop);
  }

  async stop(): Promise<void> {
    this.isOver = true;
    await Promise.all(this.loops);
  }

  /** Does not wait, because a test that failed may have left a commit waiting for a standby. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.isOver = true;
  }

  private repeatOn(server: Server, round: (sql: SQL) => Promise<void>): void {
    let sql = server.connect();
    const loop = this.repeat(async () => {
      try {
        await round(sql);
      } catch {
        await sql.close({ timeout: 0 });
        await Bun.sleep(200);
        sql = server.connect();
      }
    });
    this.loops.push(loop.then(() => sql.close({ timeout: 0 })));
  }

  private async repeat(round: () => Promise<void>): Promise<void> {
    for (let count = 0; count < MOST_ROUNDS && !this.isOver; count += 1) await round();
  }

  private async transaction(sql: SQL, kind: string, openMs: number): Promise<void> {
    // The journal cannot tell whether a claim saw a retry, so what gets retried has no key.
    const key = kind === "doomed" ? null : pick([null, null, null, "a", "b", "c"]);
    const dedupKey = pick([null, null, `tick ${Math.floor(Date.now() / 200)}`]);
    using session = await sql.reserve();
    await session`BEGIN`;
    const [{ id, outcome }] = await session<[{ id: string; outcome: string }]>`
      SELECT * FROM outbox.enqueue(
        ${kind}, ${`seat-${pick([0, 1, 2])}`}, ordering_key => ${key}, dedup_key => ${dedupKey})`;
    await Bun.sleep(Math.random() * openMs);
    const isWanted = Math.random() < 0.9;
    await session.unsafe(isWanted ? "COMMIT" : "ROLLBACK");
    if (isWanted) this.ids.push(id);
    else if (outcome === "created") this.rolledBack.push(id);
  }
}
