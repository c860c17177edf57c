/**
 * Sends one transaction that settles, renews and claims, and hands its answers to the parts that
 * own the outcomes and the leases. The caller starts the new claims. On a server, the store may
 * follow that transaction with further calls, which only continue its claim.
 *
 * An error is of one of two sorts. If the database works but refuses the write, any one outcome may
 * be the cause, and `settleOneByOne` finds out which. Any other error is an outage. A server may
 * then have committed the transaction all the same, but repeating it is safe.
 */
import { type Moment, momentOf } from "../../core/clock.ts";
import { invariant, isRefusal, OutboxError } from "../../core/errors.ts";
import type { SettleAndClaimOptions, SettledAndClaimed, Settlement } from "../../store/delivery.ts";
import type { Watcher } from "../../store/watcher.ts";
import type { Connection } from "../connection.ts";
import type { SourceDeps, SourceSpec } from "../deps.ts";
import type { Drain } from "../drain.ts";
import { asOutboxError } from "../errors.ts";
import { catchUpOf, type Plan } from "../plan.ts";
import type { RunnerRegistration } from "../registration.ts";
import type { WriteWait } from "../write_wait.ts";
import { type AnsweredSource, noteLocked, noteRefused, noteWritten } from "./answers.ts";
import type { InFlight } from "./in_flight.ts";
import type { Outcomes } from "./outcomes.ts";
import type { Prefetched } from "./prefetched.ts";

export type TransactingSource = AnsweredSource & {
  readonly naming: SourceSpec["naming"];
  readonly deps: Pick<SourceDeps, "clock" | "holder" | "isGone" | "write">;
  readonly connection: Pick<Connection, "use">;
  readonly registration: Pick<RunnerRegistration, "next" | "claimed">;
  readonly watcher: Pick<Watcher, "isNotified"> | null;
  readonly drain: Pick<Drain, "dueByOf"> | null;
  readonly writeWait: Pick<WriteWait, "sinceMs" | "committed">;
  readonly inFlight: Pick<InFlight, "renewed">;
  readonly outcomes: Pick<Outcomes, "putBack">;
  readonly prefetched: Pick<Prefetched, "releaseLost">;
  gatherMs: number;
};

/** Each part may be empty. The outcomes must be `writing`. */
type Transaction = Pick<SettleAndClaimOptions, "settle" | "renew" | "claim">;

export interface Committed extends SettledAndClaimed {
  /** A moment before the transaction was sent, and so before any of its leases began. */
  readonly asked: Moment;
}

/** After an error, the outcomes are still `writing`, and the caller decides about them. */
export async function transact(
  source: TransactingSource,
  plan: Plan,
  transaction: Transaction,
): Promise<Committed | OutboxError> {
  const { registration, inFlight, prefetched, deps } = source;
  const { settle, renew, claim } = transaction;
  const asked = momentOf(deps.clock);
  let answer: SettledAndClaimed;
  try {
    answer = await send(source, plan, transaction);
  } catch (error) {
    return asOutboxError(error);
  }

  source.writeWait.committed();
  if (claim !== null && !answer.outdated) registration.claimed(answer.taken.length > 0);
  source.gatherMs = answer.gatherMs ?? 0;

  inFlight.renewed(renew, answer.renewed, asked);
  for (const [index, settlement] of settle.entries()) {
    const settled = answer.settled[index];
    invariant(settled !== undefined, "a store answers each outcome");
    const { result, move, circuit } = settled;
    if (result === "locked") noteLocked(source, settlement);
    else noteWritten(source, plan, settlement, { result, move, circuit, at: answer.settledAt });
  }
  for (const series of answer.failingSeries ?? [])
    deps.onEvent({ kind: "series failing", source: source.name, series });
  if (answer.renewed.includes(false)) prefetched.releaseLost();
  return { ...answer, asked };
}

/**
 * Writes each outcome in a transaction of its own, so that a refused one blocks no other.
 * @returns the error of an outage, after which the remaining outcomes are `ready` again
 */
export async function settleOneByOne(
  source: TransactingSource,
  plan: Plan,
  settlements: readonly Settlement[],
): Promise<OutboxError | null> {
  for (const [index, settlement] of settlements.entries()) {
    const answer = await transact(source, plan, { settle: [settlement], renew: [], claim: null });
    if (!(answer instanceof OutboxError)) continue;

    if (!isRefusal(answer)) {
      source.outcomes.putBack(settlements.slice(index));
      return answer;
    }
    noteRefused(source, settlement, answer);
  }
  return null;
}

function send(
  { connection, registration, watcher, drain, writeWait, naming, deps }: TransactingSource,
  plan: Plan,
  transaction: Transaction,
): Promise<SettledAndClaimed> {
  const options = {
    ...transaction,
    holder: deps.holder,
    isNotified: watcher?.isNotified?.(),
    isGone: deps.isGone,
    waitingSinceMs: writeWait.sinceMs,
    circuit: plan.circuit,
    catchUp: catchUpOf(plan),
    alerts: plan.alerts === null ? null : { ...plan.alerts, naming },
  };
  if (deps.write !== undefined) return deps.write(options);

  return connection.use(async (store) => {
    const { claim } = transaction;
    const retention = plan.runsHandlers ? undefined : plan.retention;
    const enter = claim && (await registration.next(store, claim.priorities, retention));
    const dueBy = (await drain?.dueByOf(store)) ?? null;
    return store.settleAndClaim({ ...options, dueBy, enter });
  });
}
