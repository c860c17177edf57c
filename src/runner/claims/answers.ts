/** Acts on the database's answer to one outcome: it was written, is locked, or was refused. */
import { circuitKey } from "../../core/circuit_key.ts";
import type { Claim } from "../../core/claim.ts";
import { connectionIdentity } from "../../core/connection_url.ts";
import type { Outcome } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { isConnectionUrl } from "../../core/text.ts";
import type { Move } from "../../core/transition.ts";
import {
  type CircuitChange,
  circuitTopic,
  type Settled,
  type Settlement,
  staysDue,
} from "../../store/delivery.ts";
import type { SourceDeps, SourceSpec } from "../deps.ts";
import type { Drain } from "../drain.ts";
import { countSettled } from "../events.ts";
import { circuitRouteOf, type Plan } from "../plan.ts";
import type { InFlight } from "./in_flight.ts";
import type { Deferred, Outcomes } from "./outcomes.ts";
import type { Prefetched } from "./prefetched.ts";

export interface AnsweredSource extends Pick<SourceSpec, "name" | "path"> {
  readonly deps: Pick<SourceDeps, "counters" | "notices" | "onEvent">;
  readonly drain: Pick<Drain, "dueBy" | "settled"> | null;
  readonly inFlight: Pick<InFlight, "forget">;
  readonly outcomes: Pick<Outcomes, "defer" | "written">;
  readonly prefetched: Pick<Prefetched, "releaseBlocked">;
}

interface Written {
  readonly result: Settled;
  readonly move: Move;
  readonly circuit: CircuitChange;
  /** When a server wrote the outcome, by its clock. Undefined on SQLite. */
  readonly at: number | undefined;
}

/** Ends the claim, and tells everyone who depends on its result. */
export function noteWritten(
  source: AnsweredSource,
  plan: Plan,
  settlement: Settlement,
  { result, move, circuit, at }: Written,
): void {
  const { name, inFlight, outcomes, prefetched, drain, deps } = source;
  const { claim: dispatch, outcome } = settlement;
  outcomes.written(settlement);
  inFlight.forget(dispatch);

  // A drain sends each message once, so it skips one that is due again. The exception is a
  // message that the receiver never took, for example because of a brief rate limit.
  const isDueAgain =
    drain !== null && move.to === "pending" && move.nextAttemptAt <= (drain.dueBy ?? Infinity);
  if (isDueAgain && !mayStartAgain(outcome, move)) drain.settled.add(dispatch.seq);

  const event = { kind: "settled", source: name, dispatch, outcome, move, result, at } as const;
  countSettled(deps.counters, event);
  deps.onEvent(event);

  if (move.pauseS !== undefined) prefetched.releaseBlocked(dispatch, "pause");
  else if (circuit !== null && circuit !== "closed") prefetched.releaseBlocked(dispatch, "circuit");
  if (circuit !== null && circuit !== "probing")
    reportCircuit(source, plan, dispatch, { isClosed: circuit === "closed", move });
}

/** The claim keeps its lease, so that nobody takes the message over once the lock has ended. */
export function noteLocked(source: AnsweredSource, settlement: Settlement): void {
  const error = new OutboxError(
    "busy",
    `an open transaction has locked a message in database ${source.path}`,
    "find the transaction in pg_stat_activity and end it",
  );
  defer(source, settlement, "locked", error);
}

/** The lease is left to run out, because a row that refuses its outcome may refuse renewals too. */
export function noteRefused(
  source: AnsweredSource,
  settlement: Settlement,
  error: OutboxError,
): void {
  source.inFlight.forget(settlement.claim);
  defer(source, settlement, "refused", error);
}

/** Whether the machine, runner, database or receiver was briefly too busy for an attempt. */
export function mayStartAgain(outcome: Outcome, move?: Move): boolean {
  if (outcome.kind !== "released") return staysDue(outcome, move);
  return outcome.exhausted || outcome.busy === true;
}

function defer(
  { name: source, outcomes, deps }: AnsweredSource,
  settlement: Settlement,
  state: Deferred,
  error: OutboxError,
): void {
  const { claim: dispatch, outcome } = settlement;
  const isWorthReporting = outcomes.defer(settlement, state, error);
  if (isWorthReporting) deps.onEvent({ kind: "outcome refused", source, dispatch, outcome, error });
}

function reportCircuit(
  { name: source, path, deps }: AnsweredSource,
  plan: Plan,
  { kind, deliver_to: deliverTo }: Claim,
  { isClosed, move }: { readonly isClosed: boolean; readonly move: Move },
): void {
  const isOwn = circuitRouteOf(plan, kind) !== null;
  const about = { source, deliverTo, ...(isOwn && { route: kind }) };
  // Runners on different hosts may spell the same connection URL differently.
  const topic = circuitTopic(
    isConnectionUrl(path) ? encodeURI(connectionIdentity(path)) : path,
    circuitKey(deliverTo, about.route),
  );
  if (isClosed) return deps.notices.end(topic, { kind: "circuit closed", ...about });

  const opening = { cooldownMs: plan.circuit.cooldownS * 1_000, error: move.lastError };
  deps.notices.begin(topic, { kind: "circuit open", ...about, ...opening }, "open");
}
