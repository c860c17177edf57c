/** Puts into words what a change would do in all its sources. */
import {
  earlyText,
  keptCopyText,
  refusalLines,
  refusalOf,
  resumedParts,
  scopeText,
  runningText,
  skippedLines,
  supersededText,
  unfinishedText,
} from "../app/operator/operation_text.ts";
import type { MessageChange, Operation, ResumeOperation } from "../app/operator/operations.ts";
import type { Effect } from "../app/operator/preview.ts";
import { shortDuration } from "../core/duration.ts";
import type { Dispatch } from "../core/dispatch.ts";
import { rawBody } from "../core/envelope.ts";
import { OutboxError } from "../core/errors.ts";
import { count } from "../core/format.ts";
import { parseOrText } from "../core/json.ts";
import { alertStateOf } from "../core/overdue_alert.ts";
import { escapeControls } from "../core/text.ts";
import { erasesOwner } from "../store/batches.ts";
import { countRefused, countSkipped, isEverything } from "../store/operations.ts";
import type { Preview } from "./change_shapes.ts";
import { whyNoChange } from "./no_change.ts";

const MOST_DESTINATIONS = 5;

/** How a user of the dashboard reaches the messages that a change leaves out. It has no flags. */
export const ADVICE = {
  armed: "check single rows",
  disarmed: "check single rows",
  scheduled: "filter the list by Scheduled, or check single rows",
  superseded: "check single rows",
  unfinished: "cancel them under Pending, and purge again",
  live: "try again when the attempt has ended",
  expiry: "open the message and retry it there, which gives it a new expiry",
} as const;

/** `done` completes "2 messages will be ...". `what` gives the consequences, for any count. */
const WORDS: Readonly<Record<Operation["verb"], { readonly done: string; readonly what: string }>> =
  {
    retry: {
      done: "retried",
      what: "Attempt counts are reset. A destination that already received a message will get a duplicate.",
    },
    cancel: {
      done: "cancelled",
      what: "Cancelled messages are not delivered unless you retry them.",
    },
    purge: {
      done: "purged",
      what: "This cannot be undone. Bodies and history are erased. The audit log keeps an entry.",
    },
    hold: {
      done: "put on hold",
      what: "The hold also applies to new messages. Held messages use no attempts but can still expire.",
    },
    resume: {
      done: "resumed",
      what: "Messages that have failed keep their backoff, and other holds stay in effect.",
    },
    seen: {
      done: "marked as seen",
      what: "Dead letters and expired messages will no longer need attention. You can still retry them.",
    },
  };

/**
 * The words for a `resume` that ends only a hold, or only resets a circuit breaker. `other` is the
 * note for a destination that has both.
 */
const ONLY = {
  hold: {
    what: "Held messages can be sent again, unless another hold or a backoff delays them.",
    other:
      "the circuit breaker stays open, or the rate limit pause continues; outbox resume would end that too",
  },
  circuit: {
    what: "This covers all kinds at the destination, and also ends a rate limit pause there. Messages that have failed keep their backoff; Retry failing sends them now.",
    other: "the hold stays in effect; outbox resume would end it too",
  },
};

/** The words for an erasure that finds only messages that are being delivered. */
const ONLY_RUNNING = {
  title: "Nothing can be purged yet",
  what:
    "You can stop any further attempt now. " +
    "A message whose attempt ends before you confirm is purged. This cannot be undone.",
};

export function summaryOf(
  operation: Operation,
  effects: readonly Effect[],
): Omit<Preview, "notes" | "command" | "isReadOnly" | "plan"> {
  const counts = new Map<string, number>();
  for (const effect of effects)
    for (const [to, number] of effect.counts) counts.set(to, (counts.get(to) ?? 0) + number);
  const total = effects.reduce((sum, effect) => sum + countOf(effect), 0);
  const destinations = [...counts]
    .toSorted(([, one], [, other]) => other - one)
    .slice(0, MOST_DESTINATIONS)
    .map(([to, number]) => ({ to: escapeControls(to), count: number }));

  const { verb } = operation;
  const only = verb === "resume" ? operation.only : undefined;
  const { done, what } = { ...WORDS[verb], ...(only && ONLY[only]) };
  const which = total === 0 && verb !== "purge" ? "Future messages" : count(total, "message");
  const holds = effects.reduce((sum, { resumed }) => sum + (resumed?.holds ?? 0), 0);
  const isPause = effects.some(({ resumed }) => resumed?.wasRateLimited === true);
  const schedules = effects.reduce((sum, effect) => sum + (effect.schedules ?? 0), 0);
  const stored = count(schedules, "stored schedule");
  const withStored = total === 0 ? stored : `${which} and ${stored}`;
  const titles = {
    hold: `${count(holds, "hold")} will end`,
    circuit: isPause ? "The rate limit pause will end" : "The circuit breaker will be reset",
    messages: `${schedules === 0 ? which : withStored} will be ${done}`,
  };

  const hasChanges = effects.some(({ changes }) => changes);
  const hasRefusals = effects.some((effect) => refusedCount(effect) + countSkipped(effect) > 0);
  const isOnlyRunning = verb === "purge" && hasChanges && total + schedules === 0;
  return {
    title: hasChanges ? titles[only ?? "messages"] : "Nothing to change",
    what: hasChanges
      ? [what, ...detailsOf(operation)].join(" ")
      : whyNoChange(operation, hasRefusals),
    ...(isOnlyRunning && ONLY_RUNNING),
    count: total,
    ...(schedules > 0 && { schedules }),
    destinations,
    moreDestinations: counts.size - destinations.length,
    refused: effects.reduce((sum, effect) => sum + refusedCount(effect), 0),
    sentEarly: effects.reduce((sum, { early = 0 }) => sum + early, 0),
    unfinished: effects.reduce(
      (sum, { unfinished = 0, running = 0 }) => sum + unfinished + running,
      0,
    ),
    isFinal: verb === "purge",
  };
}

function detailsOf(operation: Operation): readonly string[] {
  if (operation.verb === "retry" && "filter" in operation && operation.filter.failing === true)
    return ["Circuit breakers and rate limit pauses that block these messages are reset."];
  if ("filter" in operation && erasesOwner(operation, operation.filter))
    return ["Waiting messages are deleted too."];
  if (operation.verb === "resume" && operation.only === "hold") return [endedHoldText(operation)];
  if (operation.verb !== "hold") return [];
  const { forS } = operation;
  return [`The hold lasts ${forS === null ? "until you end it" : shortDuration(forS * 1_000)}.`];
}

/** The button of a destination can stand for a wider hold, or for that of an application. */
function endedHoldText({ scope, owner, force }: ResumeOperation): string {
  const which = force && isEverything(scope) ? "every hold" : `the hold on ${scopeText(scope)}`;
  const whose = force ? "an operator or an application" : `an ${owner ?? "operator"}`;
  return escapeControls(`This ends ${which} that ${whose} has placed.`);
}

/** How many messages would change. For a hold, how many wait in its scope. */
export function countOf({ counts, unread = 0 }: Effect): number {
  return counts.values().reduce((sum, each) => sum + each, unread);
}

function refusedCount({ refused, outcomes = [] }: Effect): number {
  return refused
    ? countRefused(refused)
    : outcomes.filter(({ outcome }) => outcome !== "changed").length;
}

/** Names a job's overdue alert that an ID has selected, although a filter would skip it. */
function alertWarnings(
  row: Dispatch,
  id: string,
  { verb }: MessageChange,
  now: number,
): readonly string[] {
  const state = alertStateOf(row, now);
  const needsWarning = state === "armed" || (state === "disarmed" && verb === "retry");
  if (!needsWarning) return [];

  const { job }: Record<string, unknown> = Object(parseOrText(rawBody(row.payload) ?? ""));
  const owner = typeof job === "string" ? `job ${job}` : "a job";
  const alert = state === "armed" ? "the armed overdue alert" : "a disarmed overdue alert";
  const effect = verb === "retry" ? "sent, although the job may not be overdue" : "disarmed";
  return [`message ${id} is ${alert} of ${owner}, and would be ${effect}`];
}

/**
 * @param ids the IDs of this source as they were requested
 * @param now the time of the database
 * @throws OutboxError `no` if none of these messages exists
 */
export function notesOf(effect: Effect, ids: readonly string[], now: number): readonly string[] {
  const {
    operation,
    unread = 0,
    unfinished = 0,
    refused,
    outcomes = [],
    resumed,
    early = 0,
  } = effect;
  const warnings = [
    ...(early === 0 ? [] : [earlyText(early, false)]),
    ...(effect.superseded ? [supersededText(effect.superseded, true)] : []),
    ...(effect.running ? [runningText(effect.running, true)] : []),
    ...(effect.kept ?? []).map(keptCopyText),
  ];

  if ("refs" in operation) {
    const notes = outcomes.flatMap((result, at) =>
      result.outcome === "changed"
        ? alertWarnings(result.row, `${ids[at]}`, operation, now)
        : `cannot ${operation.verb} ${ids[at]}: ${refusalOf(result, operation, now, ADVICE)}`,
    );
    if (operation.refs.length === 0) throw new OutboxError("no", notes.join("; "));
    return [...warnings, ...notes];
  }

  if ("filter" in operation && refused !== undefined) {
    const read = count(countOf(effect) - unread, "message");
    const sample = `the total is exact; destination counts are based on a sample of ${read}`;
    return [
      ...warnings,
      ...(unread === 0 ? [] : [sample]),
      ...skippedLines(effect, ADVICE, true),
      ...refusalLines(refused, operation, true, ADVICE),
      ...(unfinished === 0 ? [] : [unfinishedText(unfinished, ADVICE.unfinished, true)]),
    ];
  }

  if (operation.verb === "resume" && operation.only !== undefined)
    return effect.leavesOther === true ? [ONLY[operation.only].other] : [];
  return resumed === undefined ? [] : [`${resumedParts(resumed).join(" and ")} will end`];
}
