/** The output of `enqueue --now`: the ID, and then anything except a successful delivery. */
import { type EnqueuedNow, enqueueNow } from "../../app/enqueue_now.ts";
import { invariant } from "../../core/errors.ts";
import { commandIn, refOf } from "../../core/ref.ts";
import type { CheckedRequest } from "../../core/request.ts";
import type { Event } from "../../runner/events.ts";
import type { Reading } from "../../settings/settings.ts";
import { contextOf } from "../args/context.ts";
import { interruptedCode } from "../exit.ts";
import { warn } from "../terminal/output.ts";
import { printAnswers, printEndings, refuseDuplicate, type EnqueueOutput } from "./enqueued.ts";
import { lineFor } from "./event_lines.ts";

/**
 * Prints the ID before sending, so that the caller has it even if delivery fails.
 * @returns the exit code: whether the message is stored, not whether it was sent
 */
export async function submitNow(
  request: CheckedRequest,
  loaded: Reading,
  output: EnqueueOutput,
): Promise<number> {
  const { args, io } = output;
  // From here on a signal does not end the process before it prints the ID and releases its claim.
  const { stop, now } = io.interrupts();
  const result = await enqueueNow(
    contextOf(args, io),
    loaded,
    request,
    args.on("allow-network-fs"),
  );
  const { answer, source, send } = result;
  if (args.text("on-duplicate") === "fail" && answer.outcome === "duplicate") {
    await printEndings(result, output);
    refuseDuplicate(request, answer, io);
  }
  // Delivery starts even if nobody has read the ID yet.
  const code = printAnswers(result, output, (text) => io.outAsync(text));
  const isEndingPrinted = await printEndings(result, output);
  if (send === null) {
    if (!isEndingPrinted) warn(io, `not sent now${pendingText(result)}`);
    return code;
  }
  let isOutcomeKnown = false;
  const onEvent = (event: Event): void => {
    isOutcomeKnown ||= "dispatch" in event;
    if (!isDelivery(event)) warn(io, lineFor(event, [source]).text);
  };
  await send({ stop, now, onEvent });
  if (!isOutcomeKnown)
    warn(
      io,
      `${refOf(answer.seq, source.naming)} was not sent by this process: ` +
        "its lease was over before its command could start",
    );
  return now.aborted ? interruptedCode(now) : code;
}

function isDelivery(event: Event): boolean {
  return event.kind === "settled" && event.outcome.kind === "ok" && event.result !== "lost";
}

type Refusal = Exclude<NonNullable<EnqueuedNow["refusal"]>, "duplicate">;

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
function pendingText({ answer, refusal, fault, source: { naming } }: EnqueuedNow): string {
  if (refusal === "duplicate")
    return `: the first message of its dedup key stands, and is ${answer.status}`;
  invariant(refusal !== null, "what is not claimed was refused");
  const list = refusal === "held" ? ` (${commandIn("hold", naming)} lists what is held)` : "";
  return `, it stays pending: ${fault ?? REFUSALS[refusal]}${list}`;
}
