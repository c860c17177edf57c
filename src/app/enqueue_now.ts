/**
 * `enqueue --now`: stores and claims a message in one commit, and runs its command in this process.
 */
import type { EnqueuedClaimed } from "../store/delivery.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { momentOf } from "../core/clock.ts";
import { invariant } from "../core/errors.ts";
import { commandIn, type Naming, refOf } from "../core/ref.ts";
import type { CheckedRequest } from "../core/request.ts";
import { hostHolders } from "../platform/host.ts";
import { deliverNow, type DeliverNowDeps } from "../runner/deliver_now.ts";
import type { Event } from "../runner/events.ts";
import { lacksRoute, NO_ROUTE, type Plan, routeOf } from "../runner/plan.ts";
import { leaseS } from "../runner/leases.ts";
import type { Reading } from "../settings/settings.ts";
import { openStore, type Store } from "../store/store.ts";
import { createSpawn } from "../transport/command/spawn.ts";
import { databaseOf, namingOf } from "../cli/database.ts";
import { lineFor } from "../cli/screens/event_lines.ts";
import { interruptedCode } from "../cli/exit.ts";
import type { Io } from "../cli/terminal/io.ts";
import { submitTerms, withStore } from "../cli/open_database.ts";
import { warn } from "../cli/terminal/output.ts";
import { runnerPlan } from "./worker.ts";
import { printAnswers, printEndings, refuseDuplicate, type SubmitContext } from "./enqueue.ts";

/**
 * How long to wait for a lock while a command runs. Timers and signals are blocked meanwhile
 * (docs/decisions.md#locks).
 */
const BUSY_MS = 100;

interface NowTerms {
  readonly request: CheckedRequest;
  /** Whether a duplicate is an error. */
  readonly mustBeNew: boolean;
  readonly loaded: Reading;
}

/**
 * Stores the message, prints its id, and then sends it if nothing prevents that. The id comes
 * first, so that the caller has it even if the command fails.
 * @returns the exit code: whether the message is stored, not whether it was sent
 * @throws OutboxError as `enqueue` without `--now`
 */
export async function enqueueNow(
  { request, mustBeNew, loaded }: NowTerms,
  context: SubmitContext,
): Promise<number> {
  const { args, io, settings } = context;
  const database = databaseOf(args, io, settings);
  const naming = namingOf(args, io, settings, database.path);
  const terms = submitTerms(database, io, args.on("allow-network-fs"));
  const spawn = createSpawn(io.clock);
  const plan = runnerPlan(loaded, { io, spawn });
  const fault = faultOf(request.kind, plan, loaded);
  const { own: holder } = await hostHolders();
  // From here on a signal does not end the process at once. The process still prints the id, and
  // releases its claim.
  const { stop, now } = io.interrupts();
  const beforeClaim = momentOf(io.clock);
  const { entered, ...known } = await withStore(terms, io, async (store) => {
    const at = await store.now();
    const entered = await enter(store, request, { plan, holder, fault });
    return { entered, now: at, endings: await store.endings([entered.answer]) };
  });
  const { answer, claim } = entered;
  const submitted = { requests: [request], answers: [answer], ...known };
  if (mustBeNew && answer.outcome === "duplicate") {
    await printEndings(submitted, context);
    refuseDuplicate(request, answer, io);
  }
  // The command starts even if nobody has read the id yet.
  const code = printAnswers(submitted, context, (text) => io.outAsync(text));
  const isEndingTold = await printEndings(submitted, context);
  if (claim === null) {
    if (!isEndingTold) warn(io, `not sent now${pendingText(entered, fault, naming)}`);
    return code;
  }
  const source = {
    name: args.text("source") ?? "default",
    path: database.path,
    naming,
    open: () => openStore({ ...terms, missing: "refuse", busyMs: BUSY_MS }, io),
  };
  const deps = { clock: io.clock, source, plan, beforeClaim, holder, stop, now };
  await deliver(claim, deps, naming, io);
  return now.aborted ? interruptedCode(now) : code;
}

/** Returns why no command can start for this kind. Null if one can. */
function faultOf(kind: string, plan: Plan, { wrong }: Reading): string | null {
  // The mistake itself has been printed.
  if (wrong !== null) return "nothing is executed from settings in which something is wrong";
  const route = routeOf(plan, kind);
  if (route !== null) return route.transport.check();
  return lacksRoute(plan, kind) ? NO_ROUTE : "other runners send its kind";
}

interface ClaimTerms {
  readonly plan: Plan;
  readonly holder: string;
  /** Why no command can start. If this is not null, the message is not claimed. */
  readonly fault: string | null;
}

/** Stores the message, and claims it if nothing prevents that. */
async function enter(
  store: Store,
  request: CheckedRequest,
  { plan, holder, fault }: ClaimTerms,
): Promise<EnqueuedClaimed> {
  if (fault === null)
    return store.enqueueClaimed(request, {
      holder,
      leaseS: leaseS(routeOf(plan, request.kind)),
      perDestination: plan.perDestination,
      paceS: plan.paceS,
      circuit: plan.circuit,
    });
  const [answer] = await store.enqueue([request]);
  invariant(answer !== undefined, "one message has one answer");
  const refusal = answer.outcome === "duplicate" ? "duplicate" : "no route";
  return { answer, claim: null, refusal };
}

type Refusal = Exclude<NonNullable<EnqueuedClaimed["refusal"]>, "duplicate">;

const REFUSALS: Readonly<Record<Refusal, string>> = {
  "not due": "it is not due yet",
  expired: "its expiry has passed",
  "no route": "nothing says how to send its kind",
  held: "it is held",
  "behind its key": "an earlier message of its ordering key is under way",
  "circuit open": "its destination keeps failing, so its circuit is open",
  "destination full":
    "as many messages to its destination are being sent as dispatch.per_destination allows",
  "too soon": "dispatch.pace lets another one go to its destination a little later",
  taken: "a runner was faster",
};

/** Returns why a message stays pending, as the end of a sentence. */
function pendingText(
  { answer, refusal }: EnqueuedClaimed,
  fault: string | null,
  naming: Naming,
): string {
  if (refusal === "duplicate")
    return `: the first message of its dedup key stands, and is ${answer.status}`;
  invariant(refusal !== null, "what is not claimed was refused");
  const list = refusal === "held" ? ` (${commandIn("hold", naming)} lists what is held)` : "";
  return `, it stays pending: ${fault ?? REFUSALS[refusal]}${list}`;
}

/** Runs the command of a claimed message. Prints every event except a delivery. */
async function deliver(
  claim: Dispatch,
  deps: Omit<DeliverNowDeps, "onEvent">,
  naming: Naming,
  io: Io,
): Promise<void> {
  const sources = [{ name: deps.source.name, naming }];
  let isOutcomeKnown = false;
  const onEvent = (event: Event): void => {
    isOutcomeKnown ||= "dispatch" in event;
    if (!isDelivery(event)) warn(io, lineFor(event, sources).text);
  };
  await deliverNow(claim, { ...deps, onEvent });
  if (!isOutcomeKnown)
    warn(
      io,
      `${refOf(claim.seq, naming)} was not sent by this process: ` +
        "its lease was over before its command could start",
    );
}

function isDelivery(event: Event): boolean {
  return event.kind === "settled" && event.outcome.kind === "ok" && event.result !== "lost";
}
