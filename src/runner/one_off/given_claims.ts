/**
 * Claims the messages of one `outbox.deliver` as slots become free, and starts their attempts. Each
 * step runs in the background, so that a claim in a long queue never delays the call's renewals.
 */
import { momentOf } from "../../core/clock.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import type { OutboxError } from "../../core/errors.ts";
import type { ClaimGivenOptions, Untried } from "../../store/given.ts";
import type { Store } from "../../store/store.ts";
import { GivenQueue } from "./given_queue.ts";
import type { KindSlots } from "./kind_slots.ts";
import { leasesOf } from "../claims/lease_length.ts";
import { startClaims } from "../claims/start.ts";
import { asOutboxError, newerSchema } from "../errors.ts";
import { Outage } from "../outage.ts";
import { attemptLimitsOf, type Plan, routeLimitsOf } from "../plan.ts";
import { publishOnce } from "../tasks/routes.ts";
import type { SharedConnection } from "./shared_connection.ts";
import type { RunnerSource } from "../source.ts";

/**
 * How long to keep trying a database that is locked or out of reach. It is shorter than for a
 * drain, because a request may be waiting, and an unclaimed message loses nothing.
 */
const RETRY_FOR_MS = 5_000;
const LONGEST_RETRY_MS = 1_000;

export interface Given {
  readonly ids: readonly string[];
  readonly connection: SharedConnection;
  readonly slots: KindSlots;
}

export class GivenClaims {
  /** The error that has ended the claims; null if there is none. */
  problem: OutboxError | null = null;
  /** Whether a step is waiting for the database. */
  isAsking = false;

  private readonly given: Given;
  private readonly source: RunnerSource;
  /** Of the claims alone. The source has its own, for the writes. */
  private readonly outage: Outage;
  /** Null until the messages have been looked up. */
  private queue: GivenQueue | null = null;

  constructor(given: Given, source: RunnerSource) {
    this.given = given;
    this.source = source;
    this.outage = new Outage({ clock: source.deps.clock, onFailure() {}, onEnd() {} });
  }

  /** Milliseconds until a failed step or a refused claim is tried again; null if none will be. */
  get retryInMs(): number | null {
    if (this.isAsking || !this.mayClaim) return null;
    if (this.outage.current === null) return this.queue?.askAgainInMs() ?? null;
    return Math.max(0, this.outage.retryAtMs - this.source.deps.clock.monotonicMs());
  }

  /** Begins the next step, if there is one. The end of a step wakes the runner. */
  advance(): void {
    if (this.isAsking || this.outage.isWaiting || !this.mayClaim) return;
    if (this.queue === null) return void this.step(() => this.lookUp());

    const { queue } = this;
    const { slots } = this.given;
    const messages = queue.take();
    const kinds = messages.map(({ kind }) => kind);
    if (messages.length > 0)
      return void this.step(() => slots.noteClaim(this.claim(messages, queue), kinds));

    // While another call's claim may still free a slot, its answer counts as a step of this call.
    // SQLite answers at once, so without the sleep a row of refusals would block the event loop.
    const { clock } = this.source.deps;
    const answer = slots.nextAnswer(queue.fullKinds());
    if (answer !== null) void this.step(() => answer.then(() => clock.sleep(0)));
    else this.outage.answered(); // other calls have taken the slots of the step that failed
  }

  settled({ seq }: Dispatch): void {
    this.queue?.settled(seq);
  }

  close(): void {
    this.queue?.close();
  }

  private get mayClaim(): boolean {
    const { claimsNoMore, outage } = this.source;
    return this.problem === null && !claimsNoMore && outage.current === null;
  }

  /** Never rejects. */
  private async step(work: () => Promise<void>): Promise<void> {
    const { clock, signals } = this.source.deps;
    const beganMs = clock.monotonicMs();
    this.isAsking = true;
    try {
      await work();
      this.outage.answered();
    } catch (thrown) {
      const error = asOutboxError(thrown);
      this.outage.failed(error, LONGEST_RETRY_MS, clock.monotonicMs() - beganMs);
      const failingMs = clock.monotonicMs() - (this.outage.current?.sinceMs ?? beganMs);
      if (error.kind !== "busy" || failingMs >= RETRY_FOR_MS) this.problem = error;
    }
    this.isAsking = false;
    signals.wake();
  }

  /** Nothing is written before this, because the caller's transaction may still be open. */
  private async lookUp(): Promise<void> {
    const { ids, connection, slots } = this.given;
    const plan = this.source.deps.plan();
    const messages = (await connection.untried(ids)).filter(({ kind }) => plan.routes.has(kind));

    const routes = Array.from(plan.routes, ([kind, route]) => [kind, route?.hasCircuit]);
    if (messages.length > 0)
      await connection.once(JSON.stringify(routes), (store) => publishKinds(store, plan));
    this.queue = new GivenQueue(messages, plan, slots.active, this.source.deps.clock);
  }

  private async claim(messages: readonly Untried[], queue: GivenQueue): Promise<void> {
    const { source, given } = this;
    const { clock, signals, holder, plan } = source.deps;
    const beforeClaim = momentOf(clock);
    const results = await Promise.allSettled(
      given.connection.claim(messages, claimOptions(plan(), holder), signals.stop),
    );

    const claims: Dispatch[] = [];
    for (const [index, { seq }] of messages.entries()) {
      const result = results[index];
      if (result?.status !== "fulfilled") queue.notClaimed(seq, null);
      else if (result.value === "outdated") this.problem = newerSchema(source.path);
      else if (typeof result.value === "string") queue.notClaimed(seq, result.value);
      else claims.push(result.value);
    }

    await startClaims(source, plan(), claims, beforeClaim);
    const failure = results.find((result) => result.status === "rejected");
    if (failure !== undefined) throw failure.reason;
  }
}

/** Tells the database what a worker tells it before its first claim. */
async function publishKinds(store: Store, plan: Plan): Promise<void> {
  await store.reserveKinds([...plan.routes.keys()]);
  if (plan.publishesRoutes === true) await publishOnce(store, plan);
}

function claimOptions(plan: Plan, holder: string): ClaimGivenOptions {
  const { circuit, perDestination, paceS } = plan;
  const { kinds } = leasesOf(plan, () => false);
  const limits = { routeLimits: routeLimitsOf(plan), attemptLimits: attemptLimitsOf(plan) };
  return { holder, circuit, kinds, perDestination, paceS, ...limits };
}
