/**
 * Delivers a claimed message with a function of the program
 * (docs/internals/decisions.md#claim-at-enqueue). The lease is renewed while the function runs. The
 * result is written under the lock token, so a program that lost its lease changes nothing.
 */
import type { Database } from "../database.ts";
import { DEFAULT_BACKOFF } from "../../core/backoff.ts";
import type { Dispatch, Outcome } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { type Move, moveAfter, type Policy } from "../../core/transition.ts";
import { noteSuccess, routeOf } from "../../store/sqlite/circuits.ts";
import { byRef } from "../../store/sqlite/read.ts";
import { sampled } from "../../store/sqlite/stats.ts";
import { finalMove, renew, settle } from "../../store/sqlite/settle.ts";
import { lastPause, throttle, unthrottle } from "../../store/sqlite/throttle.ts";
import { isRateLimited } from "../../store/delivery.ts";
import type { Claim } from "./claim.ts";
import { InFlight } from "../../runner/in_flight.ts";
import { momentOf } from "../../store/sqlite/lease_clock.ts";
import { handlerTransport } from "../../transport/handler.ts";
import type { Transport } from "../../transport/transport.ts";
import type { Outbox } from "../api.ts";
import { object } from "../options.ts";
import { bad, checkOptions, hasMethods, nameOf, signal, workerName } from "../arguments.ts";
import type { Handle } from "../../store/sqlite/driver.ts";
import { handleOf, HERE, withSchema, type LibraryHost, reading } from "../handle.ts";

export interface HandlerInput {
  /** The message to deliver; `payload` is the envelope. */
  readonly dispatch: Dispatch;
  /**
   * Aborts if the lease is lost, because another process may send the message then. Also aborts
   * with the caller's own signal.
   */
  readonly signal: AbortSignal;
}

/** Delivers the message. If it returns, the attempt succeeded; if it throws, the attempt failed. */
export type Handler = (input: HandlerInput) => unknown;

export interface DeliverOptions {
  /**
   * Passed on to the handler. If it has aborted before the handler starts, the handler does not
   * start and the claim is released.
   */
  readonly signal?: AbortSignal | undefined;
  /** Names the caller in the history, as `worker` in the metadata of the outcome. */
  readonly name?: string | undefined;
}

/**
 * The result of `deliver`. `replaced` overrides `status`: a newer message or `cancelByKey` withdrew
 * this one while the handler ran, so it has ended and is not sent again.
 */
export type Delivery =
  /**
   * The handler did not run. The claim was rolled back, is not committed yet, was delivered before,
   * or belongs to another process by now.
   */
  | { readonly outcome: "not_ours" }
  /**
   * The handler did not run, because the caller's signal had aborted. A runner may send the message
   * at once.
   */
  | { readonly outcome: "released" }
  /** The handler succeeded. `pending` means that the message waits for its acknowledgement. */
  | {
      readonly outcome: "delivered";
      readonly status: "delivered" | "pending";
      readonly replaced?: true;
    }
  /** The consumer acknowledged the message while the handler ran. */
  | { readonly outcome: "acked" }
  /**
   * The handler threw `error`. `pending` means that a runner may try again at once; `dead_letter`
   * means that this was the last attempt.
   */
  | {
      readonly outcome: "failed";
      readonly status: "pending" | "dead_letter";
      readonly replaced?: true;
      readonly error: unknown;
    }
  /**
   * The lease was lost while the handler ran, so its result changes nothing. A handler that ignores
   * its signal may still be running.
   */
  | { readonly outcome: "lost" };

/**
 * SQLite only. Runs the program's handler for a committed claim. First renews the lease, and runs
 * the handler only if that succeeds. So the handler never runs after a rollback, before the commit,
 * or after a runner took over. The lease is renewed until the handler ends.
 * @throws OutboxError `data` if the claim or handler is invalid; `usage` inside a transaction,
 *   before the handler runs; `busy` or `io` if the database does not answer until the lease is
 *   over. If that happens after the handler, the message will be sent again.
 * @example await deliver(db, claim, ({ dispatch, signal }) => post(dispatch.payload, signal))
 */
export function deliver(
  db: Database,
  claim: Claim,
  handler: Handler,
  options: DeliverOptions = {},
): Promise<Delivery> {
  return deliverAt(HERE, db, claim, handler, options);
}

const USE_THE_METHOD = "call the method deliver of OutboxClient: outbox.deliver(answer, handlers)";

/**
 * Like `deliver`, with the clock, entropy and holder of `place`.
 * @internal
 */
export async function deliverAt(
  place: LibraryHost,
  database: Database,
  claim: Claim,
  handler: Handler,
  options: DeliverOptions = {},
): Promise<Delivery> {
  if (hasMethods<Outbox>(database, "enqueue", "drain"))
    throw bad("the function deliver() takes a SQLite database, not an outbox", USE_THE_METHOD);
  if (typeof claim !== "object" || claim === null)
    throw bad(
      `invalid claim: got ${nameOf(claim)}`,
      "pass the claim from enqueue(); if it returned none, check its refusal",
    );
  if (typeof handler !== "function")
    throw bad(
      `handler must be a function, not ${nameOf(handler)}`,
      object(handler) === null ? USE_THE_METHOD : "",
    );
  checkOptions("deliver() options", options, { signal, name: workerName });

  const { signal: asked } = options;
  const db = handleOf(database);
  if (db.inTransaction)
    throw new OutboxError(
      "usage",
      "deliver() cannot be called inside a transaction",
      "call it after the commit",
    );

  const held = {
    place,
    db,
    claim,
    name: options.name,
    endsAtMs: place.clock.monotonicMs() + claim.lease_seconds * 1_000,
  };
  const dispatch = await insist(held, () => begin(held));
  if (dispatch === null) return { outcome: "not_ours" };

  if (asked?.aborted === true) {
    const outcome = {
      kind: "released",
      error: "aborted before the handler started",
      exhausted: false,
    } as const;
    return (await insist(held, () => write(held, outcome))) === null
      ? { outcome: "not_ours" }
      : { outcome: "released" };
  }

  const abort = new AbortController();
  const handOn = (): void => abort.abort(asked?.reason);
  asked?.addEventListener("abort", handOn);
  try {
    let error: unknown = null;
    const transport = handlerTransport(handler, place.clock, {
      onError: (thrown) => (error = thrown),
    });
    const outcome = await attempt(held, dispatch, transport, abort.signal);
    if (outcome !== null)
      return ending(await insist(held, () => write(held, outcome)), outcome, error);

    const lost = `lost the lease on message ${dispatch.id}`;
    abort.abort(new OutboxError("no", lost, "stop the handler: another process may deliver it"));
    return { outcome: "lost" };
  } finally {
    asked?.removeEventListener("abort", handOn);
  }
}

const POLICY: Policy = { backoff: DEFAULT_BACKOFF, onConfigError: "wait" };

/**
 * Runs one attempt with the runner's `InFlight`, and writes the renewals that it schedules.
 * @returns null as soon as the lease is lost
 */
async function attempt(
  held: HeldClaim,
  dispatch: Dispatch,
  transport: Transport,
  abort: AbortSignal,
): Promise<Outcome | null> {
  const { db, claim } = held;
  const { clock } = held.place;
  const ended = new AbortController();
  const signals = { kill: abort, now: abort, wake: () => ended.abort() };
  const inFlight = new InFlight({ clock, database: db.filename, signals, capacity: null });
  const route = { transport, timeoutMs: Infinity, leaseS: claim.lease_seconds, policy: POLICY };
  inFlight.start(dispatch, { routes: new Map(), defaultRoute: route, policy: POLICY });

  // An acknowledged message needs no lease, and its handler may finish.
  let isAcked = false;
  const keep = (): boolean =>
    renewed(held) ||
    (isAcked = reading(db, () => byRef(db, { seq: dispatch.seq }))?.status === "acked");

  while (!ended.signal.aborted) {
    await clock.sleep(inFlight.renewInMs(), ended.signal);
    const due = inFlight.dueRenewals();
    if (due.length === 0) continue;
    if (!isAcked && !(await insist(held, keep, ended.signal).catch(() => false))) break;
    inFlight.renewed(due, [true]);
  }

  const outcome = inFlight.finished[0]?.outcome ?? null;
  // The program does not retry by itself, so a runner may do so at once.
  const isDueAtOnce = outcome?.kind === "failed" && !isRateLimited(outcome);
  return isDueAtOnce ? { ...outcome, retryAfterMs: 0 } : outcome;
}

/** A claim that the program is delivering. */
interface HeldClaim {
  readonly place: LibraryHost;
  readonly db: Handle;
  readonly claim: Claim;
  readonly name: string | undefined;
  /** When the lease ends, in milliseconds of the monotonic clock. */
  endsAtMs: number;
}

/** Renews the lease now. Returns false if the claim was lost or has been settled. */
function renewed(held: HeldClaim): boolean {
  const { db, claim, place } = held;
  const { seq, lock_token: lockToken } = claim.dispatch;
  const kept = withSchema(db, () =>
    renew(db, { seq, lockToken: lockToken ?? "" }, claim.lease_seconds, momentOf(place.clock)),
  );
  if (kept) held.endsAtMs = place.clock.monotonicMs() + claim.lease_seconds * 1_000;
  return kept;
}

/** Longest pause between two tries. */
const PAUSE_MS = 20;

/**
 * Runs a write, and tries again until the lease is over. Waits while another process has the lock,
 * or while the program has a transaction open, which could still roll the write back.
 */
async function insist<T>(held: HeldClaim, work: () => T, ended?: AbortSignal): Promise<T> {
  for (;;) {
    try {
      if (held.db.inTransaction)
        throw new OutboxError(
          "busy",
          "a transaction is open on the connection that deliver() is using",
          "commit it, or give deliver() its own connection",
        );
      return work();
    } catch (error) {
      const isOver = held.place.clock.monotonicMs() >= held.endsAtMs || ended?.aborted === true;
      if (isOver || !(error instanceof OutboxError) || error.kind !== "busy") throw error;
    }
    await held.place.clock.sleep(PAUSE_MS, ended);
  }
}

/** Claims whose handler has started. A second call must not start it again. */
const begun = new WeakSet<Claim>();

/**
 * Renews the lease and returns the row; null if the claim is not valid. Reads the row first, so an
 * uncommitted claim takes no lock.
 */
function begin(held: HeldClaim): Dispatch | null {
  const { db, claim } = held;
  const row = reading(db, () => byRef(db, { seq: claim.dispatch.seq }));
  if (row === null || row.status !== "delivering" || row.lock_token !== claim.dispatch.lock_token)
    return null;
  if (begun.has(claim) || !renewed(held)) return null;
  begun.add(claim);
  return row;
}

interface Written {
  readonly move: Move;
  readonly acked: boolean;
  readonly isReplaced: boolean;
}

/** Settles the message under its lock token. Returns null if the claim was lost. */
function write({ place, db, claim, name }: HeldClaim, outcome: Outcome): Written | null {
  const { dispatch } = claim;
  const settleAt = (now: number): Written | null => {
    const random = place.entropy.random();
    const at = { ...dispatch, route: routeOf(db, dispatch.kind) };
    const move = moveAfter(outcome, {
      claim: dispatch,
      policy: { ...POLICY, worker: name },
      now,
      random,
      ...(isRateLimited(outcome) ? { lastPause: lastPause(db, at) } : { inApplication: true }),
    });

    const held = {
      seq: dispatch.seq,
      attempt: dispatch.attempt,
      lockToken: dispatch.lock_token ?? "",
    };
    const result = settle(db, held, move, now, place.holder());

    // A failure of the program's handler says nothing about the runner's command for this
    // destination, so it does not count for the circuit.
    if (outcome.kind === "ok" && result !== "lost") {
      noteSuccess(db, dispatch.deliver_to, at.route, now);
      unthrottle(db, at, true, now);
    }
    if (move.pauseS !== undefined && result !== "lost") throttle(db, at, move.pauseS, now);

    const isReplaced = finalMove(db, dispatch.seq, move, now).to === "expired";
    return result === "lost" ? null : { move, acked: result === "acked", isReplaced };
  };

  return withSchema(db, () => {
    const now = place.clock.now();
    return sampled(db, now, () => settleAt(now));
  });
}

function ending(written: Written | null, outcome: Outcome, error: unknown): Delivery {
  if (written === null) return { outcome: "lost" };
  if (written.acked) return { outcome: "acked" };
  const { to } = written.move;
  const replaced = written.isReplaced && ({ replaced: true } as const);
  if (outcome.kind === "ok")
    return { outcome: "delivered", status: to === "delivered" ? to : "pending", ...replaced };
  return { outcome: "failed", status: to === "dead_letter" ? to : "pending", error, ...replaced };
}
