/**
 * Makes a database with a past: messages that were enqueued, sent, failed or died at given times,
 * and runners that came and went. It writes SQL, so that each time on a screen is known.
 */
import { Database } from "bun:sqlite";
import type { Status } from "../../src/core/lifecycle.ts";
import { parseDuration } from "../../src/core/duration.ts";
import { hostClock, hostEntropy, ownHolder } from "../../src/platform/host.ts";
import { openStore } from "../../src/store/open.ts";

export interface Reported {
  readonly to: string;
  readonly kind?: string;
  readonly text?: string;
  /** How long ago the message was enqueued. */
  readonly ago: string;
  /** When the message is due. Without it, the message has been due since it was enqueued. */
  readonly dueIn?: string;
  readonly key?: string;
  readonly dedupKey?: string;
  readonly ack?: string;
  readonly expiresIn?: string;
  readonly id?: string;
  readonly body?: Readonly<Record<string, unknown>>;
}

interface Tried {
  /** How long ago the command ended. */
  readonly ago: string;
  readonly tookMs?: number;
  readonly exit?: number;
  readonly output?: string;
  /** When the message is due again. Without it, at once. */
  readonly againIn?: string;
}

const s = (duration: string): number => parseDuration(duration) / 1_000;

export class Past implements Disposable {
  private readonly db: Database;
  /** Epoch seconds. */
  private readonly now: number;

  private constructor(path: string, now: number) {
    this.db = new Database(path);
    this.now = now;
    this.db.run("BEGIN");
  }

  static async at(path: string, now: number): Promise<Past> {
    const options = {
      path,
      missing: "make",
      createDirectory: true,
      checkFileSystem: false,
      allowNetworkFs: true,
      allowSharedDir: true,
      lockTimeoutMs: 1_000,
      uid: process.getuid?.() ?? 0,
    } as const;
    await (await openStore(options, { clock: hostClock, entropy: hostEntropy })).close();
    return new Past(path, now);
  }

  private ago(duration: string): number {
    return this.now - s(duration);
  }

  private run(sql: string, params: Readonly<Record<string, string | number | null>> = {}): void {
    const named = Object.entries(params).map(([name, value]) => [`$${name}`, value]);
    this.db.query(sql).run(Object.fromEntries(named));
  }

  message(seq: number, reported: Reported): this {
    const at = this.ago(reported.ago);
    const {
      to,
      kind = "report",
      text = "hello",
      key = null,
      ack = null,
      dueIn,
      expiresIn,
    } = reported;
    const body = reported.body ?? { text };
    this.run(
      `INSERT INTO dispatch_outbox (seq, id, kind, deliver_to, payload, ordering_key, dedup_key, ack_required, ack_token, next_attempt_at, created_at, updated_at, expires_at)
       VALUES ($seq, $id, $kind, $to, $payload, $key, $dedup, $ack_required, $ack, $due, $at, $at, $expires)`,
      {
        seq,
        id: reported.id ?? seq.toString(16).padStart(32, "0"),
        kind,
        to,
        payload: JSON.stringify({ id: "a", body }),
        key,
        dedup: reported.dedupKey ?? null,
        ack_required: ack === null ? 0 : 1,
        ack,
        due: dueIn === undefined ? at : this.now + s(dueIn),
        at,
        expires: expiresIn === undefined ? null : this.now + s(expiresIn),
      },
    );
    return this;
  }

  /** Adds many equal messages, with falling numbers. */
  messages(seq: number, count: number, reported: Reported): this {
    for (let at = 0; at < count; at += 1) this.message(seq - at, reported);
    return this;
  }

  /** Starts the command of a message. */
  claim(seq: number, ago: string, holder = ownHolder()): this {
    this.claimAt(seq, this.ago(ago), holder);
    return this;
  }

  /** Claims a message again after its runner has vanished. */
  reclaim(seq: number, ago: string, holder = ownHolder()): this {
    this.run(`UPDATE dispatch_outbox SET lost_attempt = attempt WHERE seq = $seq`, { seq });
    return this.claim(seq, ago, holder);
  }

  /** Makes a lease end this long from now. */
  renew(seq: number, endsIn: string): this {
    const sql = `UPDATE dispatch_outbox SET next_attempt_at = $at WHERE seq = $seq`;
    this.run(sql, { seq, at: this.now + s(endsIn) });
    return this;
  }

  private claimAt(seq: number, at: number, holder: string): void {
    this.run(
      `UPDATE dispatch_outbox SET status = 'delivering', attempt = attempt + 1, lock_token = $token, holder = $holder, next_attempt_at = $at + 15,
         reason_code = 'dispatch.delivering.attempt', metadata = json_object('attempt', attempt + 1), updated_at = $at, source = 'scheduler', actor = $holder
       WHERE seq = $seq`,
      { seq, at, token: crypto.randomUUID(), holder },
    );
  }

  private settle(
    seq: number,
    status: Status,
    reason: string,
    { ago, tookMs = 12, exit = 0, output = "", againIn }: Tried,
  ): this {
    const at = this.ago(ago);
    this.claimAt(seq, at - tookMs / 1_000, ownHolder());
    const error = exit === 0 ? null : output.trim() || `exit ${exit}`;
    this.run(
      `UPDATE dispatch_outbox SET status = $status, lock_token = NULL, holder = NULL, next_attempt_at = $due, reason_code = $reason, last_error = $error,
         metadata = json_object('attempt', attempt, 'exit', $exit, 'signal', NULL, 'duration_ms', $took, 'head', $output, 'tail', ''), updated_at = $at
       WHERE seq = $seq`,
      {
        seq,
        status,
        reason: `dispatch.${reason}`,
        due: againIn === undefined ? at : this.now + s(againIn),
        error,
        exit,
        took: tookMs,
        output,
        at,
      },
    );
    return this;
  }

  fails(seq: number, tried: Tried, times = 1): this {
    for (let at = 1; at < times; at += 1)
      this.settle(seq, "pending", "pending.retry_backoff", tried);
    return this.settle(seq, "pending", "pending.retry_backoff", tried);
  }

  delivers(seq: number, tried: Tried): this {
    return this.settle(seq, "delivered", "delivered.transport_ok", tried);
  }

  sends(seq: number, tried: Tried): this {
    return this.settle(seq, "pending", "delivered.transport_ok", tried);
  }

  dies(seq: number, reason: "max_attempts" | "rejected" | "unresolvable", tried: Tried): this {
    return this.settle(seq, "dead_letter", `dead_letter.${reason}`, { exit: 1, ...tried });
  }

  /** Ends a message without a command: by its expiry, a missing acknowledgement, or an operator. */
  ends(seq: number, reason: "ack_timeout" | "deadline" | "cancelled", ago: string): this {
    const status = reason === "ack_timeout" ? "dead_letter" : "expired";
    this.run(
      `UPDATE dispatch_outbox SET status = $status, reason_code = $reason, updated_at = $at, source = $source, actor = $actor WHERE seq = $seq`,
      {
        seq,
        status,
        reason: `dispatch.${status}.${reason}`,
        at: this.ago(ago),
        source: reason === "cancelled" ? "operator" : "scheduler",
        actor: reason === "cancelled" ? "mira" : "a",
      },
    );
    return this;
  }

  hold(to: string, ago: string, note: string | null = null): this {
    this.run(
      `INSERT INTO dispatch_holds (deliver_to, note, created_at, actor) VALUES ($to, $note, $at, 'mira')`,
      { to, note, at: this.ago(ago) },
    );
    return this;
  }

  /** Opens the circuit of a destination. */
  cutOff(to: string, failingFor: string, againIn: string): this {
    this.run(
      `UPDATE dispatch_destinations SET failures = 5, failing_since = $since, failed_at = $now, open_until = $until WHERE deliver_to = $to`,
      { to, since: this.ago(failingFor), now: this.now, until: this.now + s(againIn) },
    );
    return this;
  }

  /**
   * Adds a runner on another machine.
   * @param ended how long ago it ended; without it, the runner is still at work
   */
  runner(since: string, ended?: string): this {
    this.run(
      `INSERT INTO dispatch_runners (holder, once, since, ended_at, version, path) VALUES ('desk 4711 8839201', 0, $since, $ended, '1', $path)`,
      { since: this.ago(since), ended: ended === undefined ? null : this.ago(ended), path: PATH },
    );
    return this;
  }

  /** Adds calls of `run --once` that each claimed a message. */
  cron(...agos: readonly string[]): this {
    for (const [at, ago] of agos.entries())
      this.run(
        `INSERT INTO dispatch_runners (holder, once, since, claimed, version, path) VALUES ($holder, 1, $since, 1, '1', $path)`,
        { holder: `desk ${at} 1`, since: this.ago(ago), path: PATH },
      );
    return this;
  }

  /**
   * Sets what was delivered, failed and died in the last hour, day and week. Must be called last.
   */
  happened(hour: Counts, day: Counts, week: Counts): this {
    const totals: Counts = [10_000, 10_000, 10_000];
    this.run(`DELETE FROM dispatch_counters WHERE name <> 'dead'`);
    const counters = [
      ["attempts", "dispatch.delivered.transport_ok"],
      ["attempts", "dispatch.pending.retry_backoff"],
      ["dead_letters", "dispatch.dead_letter.max_attempts"],
    ] as const;
    for (const [at, [name, reason]] of counters.entries())
      this.run(
        `INSERT INTO dispatch_counters (kind, name, reason, n) VALUES ('', $name, $reason, $n)`,
        {
          name,
          reason,
          n: totals[at] ?? 0,
        },
      );
    for (const [ago, counts] of [
      ["3d", week],
      ["12h", day],
      ["30m", hour],
    ] as const)
      this.run(
        `INSERT INTO dispatch_samples (at, delivered, failed, died, expired) SELECT CAST($at / 60 AS INTEGER) * 60, $delivered, $failed, $died, expired_ever FROM dispatch_figures`,
        {
          at: this.ago(ago),
          delivered: totals[0] - counts[0],
          failed: totals[1] - counts[1],
          died: totals[2] - counts[2],
        },
      );
    return this;
  }

  [Symbol.dispose](): void {
    this.db.run("COMMIT");
    this.db.close();
  }
}

type Counts = readonly [delivered: number, failed: number, died: number];
export const PATH = "/usr/local/bin:/usr/bin:/bin";
