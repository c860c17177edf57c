/**
 * The one connection that all calls of `outbox.deliver` share.
 *
 * If each call sent its own statements, a burst of calls would queue so many that leases ran out
 * before their renewals got through. So the work is sorted into four queues: lookups, claims,
 * writes (outcomes and renewals), and the rest. The queues take turns on the connection, and each
 * turn serves many calls with one transaction. A write therefore waits for at most one turn of each
 * queue, however many calls there are.
 */
import type { Clock } from "../../core/clock.ts";
import { isRefusal, OutboxError } from "../../core/errors.ts";
import type { SettledAndClaimed } from "../../store/delivery.ts";
import {
  type ClaimGivenOptions,
  GIVEN_AT_ONCE,
  type GivenClaim,
  type Untried,
} from "../../store/given.ts";
import type { Store } from "../../store/store.ts";
import { Batches } from "./batches.ts";
import { Connection } from "../connection.ts";
import type { Write } from "../deps.ts";
import { asOutboxError } from "../errors.ts";

interface Claim {
  readonly message: Untried;
  readonly options: ClaimGivenOptions;
  /** Equal for equal options. */
  readonly group: string;
  readonly stop: AbortSignal;
}

type Work<T> = (store: Store) => Promise<T>;

const LOOKUPS_AT_ONCE = 1_000;
const WRITES_AT_ONCE = 1_000;
/** Neither a stop nor a renewal ends a rest here, so it must stay far below the shortest lease. */
const LONGEST_REST_MS = 105;

export class SharedConnection {
  private readonly connection: Connection;
  private readonly lookups: Batches<string, Untried | null>;
  private readonly claims: Batches<Claim, GivenClaim>;
  private readonly writes: Batches<Write, SettledAndClaimed | OutboxError>;
  private readonly others: Batches<Work<unknown>, unknown>;
  /** What `once` has done or is doing, by name. */
  private readonly done = new Map<string, Promise<void>>();
  /** Resolves when all turns so far have ended. */
  private idle: Promise<unknown> = Promise.resolve();
  private isClosed = false;

  /** It connects when it is first used, and again after an error. */
  constructor(clock: Clock, open: () => Promise<Store>) {
    this.connection = new Connection(clock, open);
    const restMs = (): number => Math.min(this.connection.restMs(false), LONGEST_REST_MS);
    this.lookups = new Batches({ clock, size: LOOKUPS_AT_ONCE, run: (ids) => this.lookUp(ids) });
    this.claims = new Batches({
      clock,
      restMs,
      size: GIVEN_AT_ONCE,
      groupOf: ({ group }) => group,
      run: (claims) => this.claimTogether(claims),
    });
    this.writes = new Batches({
      clock,
      restMs,
      size: WRITES_AT_ONCE,
      groupOf: ({ holder, circuit }) => JSON.stringify([holder, circuit]),
      run: (writes) => this.writeTogether(writes),
    });
    this.others = new Batches({ clock, size: 1, run: async ([work]) => [await this.turn(work)] });
  }

  /** @see ForGiven.untried */
  async untried(ids: readonly string[]): Promise<Untried[]> {
    const found = await Promise.all(ids.map((id) => this.lookups.add(id)));
    return found.filter((message) => message !== null);
  }

  /**
   * Returns one promise for each message, because they may be claimed in several transactions.
   * @param stop once it has aborted, messages that are still queued are not claimed
   */
  claim(
    messages: readonly Untried[],
    options: ClaimGivenOptions,
    stop: AbortSignal,
  ): Promise<GivenClaim>[] {
    const group = JSON.stringify(options, (_, it: unknown) => (it instanceof Map ? [...it] : it));
    return messages.map((message) => this.claims.add({ message, options, group, stop }));
  }

  async write(write: Write): Promise<SettledAndClaimed> {
    const result = await this.writes.add(write);
    if (result instanceof OutboxError) throw result;
    return result;
  }

  /** Runs work that is not urgent. */
  use<T>(work: Work<T>): Promise<T> {
    return this.others.add(work) as Promise<T>;
  }

  /** Like `use`, unless work of this name has already succeeded or is under way. */
  once(name: string, work: Work<void>): Promise<void> {
    const done = this.done.get(name) ?? this.use(work);
    this.done.set(name, done);
    done.catch(() => this.done.delete(name));
    return done;
  }

  /** Work that is still queued fails. */
  close(): Promise<void> {
    this.isClosed = true;
    return this.connection.close();
  }

  /** Turns never overlap, because an error closes the connection under any other work. */
  private turn<T>(work: Work<T>): Promise<T> {
    const result = this.idle.then(() => {
      if (this.isClosed) throw new OutboxError("no", "the connection was closed");
      return this.connection.use(work);
    });
    this.idle = result.catch(() => {});
    return result;
  }

  private async lookUp(ids: readonly string[]): Promise<(Untried | null)[]> {
    const found = await this.turn((store) => store.untried(ids));
    const byId = new Map(found.map((message) => [message.id, message]));
    return ids.map((id) => byId.get(id) ?? null);
  }

  private async claimTogether(claims: readonly [Claim, ...Claim[]]): Promise<GivenClaim[]> {
    // Two calls may name the same message. Only the first of them gets the claim.
    const wanted = claims
      .filter(({ stop }) => !stop.aborted)
      .filter(({ message }, at, all) => all.findIndex((it) => it.message.id === message.id) === at);
    if (wanted.length === 0) return claims.map(() => "taken");

    const messages = wanted.map(({ message }) => message);
    const results = await this.turn((store) => store.claimGiven(messages, claims[0].options));
    return claims.map((claim) => results[wanted.indexOf(claim)] ?? "taken");
  }

  /** If the database refuses the transaction, each write gets its own, so that only one fails. */
  private async writeTogether(
    writes: readonly [Write, ...Write[]],
  ): Promise<(SettledAndClaimed | OutboxError)[]> {
    const [{ holder, circuit }] = writes;
    const settle = writes.flatMap((write) => write.settle);
    const renew = writes.flatMap((write) => write.renew);
    const options = { holder, circuit, settle, renew, claim: null, dueBy: null };

    const result = await this.turn((store) => store.settleAndClaim(options)).catch(asOutboxError);
    if (!(result instanceof OutboxError)) return split(result, writes);
    if (writes.length === 1 || !isRefusal(result)) return writes.map(() => result);

    // Halving finds the refused write in few transactions, which the renewals have to wait for.
    const results = [];
    const half = Math.ceil(writes.length / 2);
    for (const part of [writes.slice(0, half), writes.slice(half)])
      results.push(...(await this.writeTogether(part as [Write, ...Write[]])));
    return results;
  }
}

/** Gives each write its own part of the result. */
function split(result: SettledAndClaimed, writes: readonly Write[]): SettledAndClaimed[] {
  const settled = [...result.settled];
  const renewed = [...result.renewed];
  const failingSeries = [...(result.failingSeries ?? [])];
  return writes.map(({ settle, renew }) => ({
    ...result,
    // Each series is reported once, by the first call.
    failingSeries: failingSeries.splice(0),
    settled: settled.splice(0, settle.length),
    renewed: renewed.splice(0, renew.length),
  }));
}
