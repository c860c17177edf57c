/** The output of `outbox send`: its problems, and on a terminal what has become of the message. */
import type { Context } from "../../app/context.ts";
import { enqueue } from "../../app/enqueue/enqueue.ts";
import { type EnqueuedNow, enqueueNow, type FirstAttempt } from "../../app/enqueue/enqueue_now.ts";
import { shownDestination } from "../../core/destination.ts";
import { OutboxError } from "../../core/errors.ts";
import type { CheckedRequest } from "../../core/request.ts";
import { hasTransport, policyFor, type SettingsReadResult } from "../../settings/settings.ts";
import type { Args } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import { interruptedCode, OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import { attemptIfClaimed, sendStoredNow } from "./enqueue_now.ts";

interface SentMessage extends FirstAttempt {
  readonly request: CheckedRequest;
}

/** @returns the exit code: whether the messages are stored, not whether they were sent */
export async function sendNow(
  requests: readonly CheckedRequest[],
  loaded: SettingsReadResult,
  args: Args,
  io: Io,
): Promise<number> {
  const context = contextOf(args, io);
  // From here on a signal does not end the process before it releases its claim.
  const interrupts = io.interrupts();
  const terminal = io.terminal().stderr ? await import("./send_terminal.ts") : null;

  let needsRunner = false;
  for await (const sent of attemptEach(requests, loaded, context, io)) {
    const { skipped, claimed, isWaiting, error } = sent;
    const isAsPlanned = claimed !== undefined && isWaitingAsPlanned(claimed);
    const isDelivered = skipped === null && !isWaiting;

    if (isDenied(error)) context.inform?.("this role may only enqueue, so a runner will send it");
    else if (skipped !== null && !isAsPlanned) warn(io, problemText(sent, requests.length, loaded));
    else if (claimed !== undefined && (isAsPlanned || isDelivered))
      terminal?.printOutcome(sent.request, claimed, loaded.settings, io);
    needsRunner ||= isWaiting && claimed?.fault === null;
  }

  if (needsRunner) await terminal?.warnWithoutRunner(loaded, context, args);
  return interrupts.now.aborted ? interruptedCode(interrupts.now) : OK;
}

/** Stores the messages in one commit, which also claims a single one. */
async function* attemptEach(
  requests: readonly CheckedRequest[],
  loaded: SettingsReadResult,
  context: Context,
  io: Io,
): AsyncGenerator<SentMessage> {
  const [only, ...others] = requests;
  if (only !== undefined && others.length === 0) {
    const claimed = await enqueueNow(context, loaded, only).catch((error: unknown) => {
      // A role that may only enqueue must still get its message stored.
      if (isDenied(error)) return null;
      throw error;
    });
    if (claimed !== null) {
      yield { request: only, ...(await attemptIfClaimed(claimed, only, loaded, io)) };
      return;
    }
  }

  const { answers } = await enqueue(context, loaded.settings, { requests });
  for (const [at, request] of requests.entries())
    yield {
      request,
      ...(await sendStoredNow({ request, answer: answers[at] }, loaded, context, io)),
    };
}

function isDenied(error: unknown): boolean {
  return error instanceof OutboxError && error.kind === "permission";
}

const PLANNED: readonly EnqueuedNow["refusal"][] = [
  "not due",
  "too soon",
  "destination full",
  "taken",
];

/** Whether the message only waits for its time, its turn or the runner that is meant to send it. */
function isWaitingAsPlanned({ refusal, isDelegated }: EnqueuedNow): boolean {
  return isDelegated || PLANNED.includes(refusal);
}

function problemText(
  { request, skipped }: SentMessage,
  messageCount: number,
  { settings, wrong }: SettingsReadResult,
): string {
  const to = messageCount === 1 ? "" : ` to ${shownDestination(request.deliver_to)}`;
  const lacksRoute = wrong === null && !hasTransport(policyFor(settings, request.kind));
  const fix = lacksRoute ? "; add a route with outbox config route" : "";
  return `not sent now${to}: ${skipped}${fix}`;
}
