/**
 * The words for each reason why messages wait: a sentence, what happens next, and the commands that
 * help. `waiting_cause.ts` finds the reason for one message. `problems.ts` groups messages with the
 * same reason. Pure.
 */
import { circuitName } from "../core/circuit_key.ts";
import type { Zone } from "../core/clock.ts";
import { type Deliverer, hasNeverRun, usesCron } from "./deliverer.ts";
import { shortDuration } from "../core/duration.ts";
import { type Naming, refOf } from "../core/ref.ts";
import {
  endHold,
  inShell,
  fixForMessage,
  type Fix,
  type PlacedHold,
  runnerFlags,
} from "./fixes.ts";
import { quoted } from "../core/text.ts";
import { formatTime } from "../core/time.ts";

/**
 * `lost`: a message was dead-lettered, or nothing can be sent. `blocked`: a blocker delays it.
 * `waits`: it waits as intended. `over`: it has ended.
 */
export type Tone = "lost" | "blocked" | "waits" | "over";

export interface Cause {
  readonly is:
    | "running"
    | "vanished"
    | "apart"
    | "older attempt"
    | "ended"
    | "no command"
    | "held"
    | "moving"
    | "key"
    | "destination"
    | "paused"
    | "unacknowledged"
    | "failing"
    | "later"
    | "due"
    | "priority"
    | "no runner";
  readonly tone: Tone;
  /** For a table that has the destination too: `circuit breaker open; retrying in 4m9s`. */
  readonly brief: string;
  /** For a sentence about one message: `circuit breaker is open for its destination`. */
  readonly why: string;
  /** For a sentence about several: `circuit breaker is open for https://erp.example.com`. */
  readonly whyForSeveral: string;
  /** The last error, or the note of a hold. Null if there is none. */
  readonly errorOrNote: string | null;
  /** What happens without any action. Empty if there is nothing to add. */
  readonly whatNext: string;
  readonly fixes: readonly Fix[];
  /** Whether the settings name no command yet. */
  readonly isUnset: boolean;
  /** Set if `whyForSeveral` leaves out the destination, because the messages may have several. */
  readonly isAnywhere?: boolean;
}

/** What the words depend on, besides the messages. */
export interface View {
  /** Epoch seconds. */
  readonly now: number;
  readonly zone: Zone;
  /** How commands name the messages of this database. */
  readonly naming: Naming;
  /** The flag for commands that read the settings: ` --config FILE`, or empty. */
  readonly configFlag: string;
  /** @example personOf("uid 1002") === "mira" */
  readonly personOf: (actor: string) => string;
  /** Returns the text to show for a destination, which may hide the secret parts of a URL. */
  readonly shown: (deliverTo: string) => string;
  readonly service: "systemd" | "launchd";
}

/** The fields that `cause` needs; it fills in the others. */
type CauseInput = Pick<Cause, "is" | "tone" | "why"> & Partial<Cause>;

export function cause(input: CauseInput): Cause {
  return {
    brief: input.why,
    whyForSeveral: input.why,
    errorOrNote: null,
    whatNext: "",
    fixes: [],
    isUnset: false,
    ...input,
  };
}

/** Whether the message is waiting to be retried after a failed attempt, even if in a pause. */
export function followsFailure({ is, tone }: Cause): boolean {
  return is === "failing" || (is === "paused" && tone === "blocked");
}

/** Why no command can start for a kind. */
export type CommandFault =
  | { readonly is: "unset"; readonly kind: string | null; readonly hasFile: boolean }
  /** `looked`: the PATH that was searched, and whose it is. Null if the command is a path. */
  | {
      readonly is: "missing";
      readonly reason: string;
      readonly looked: { readonly by: "The runner" | "This shell"; readonly path: string } | null;
      /** Whether this shell finds the command, and cron does not. */
      readonly isOnlyUnderCron?: boolean;
    }
  /** The command exists at `file`, but lacks the execute permission. */
  | { readonly is: "locked"; readonly reason: string; readonly file: string }
  | { readonly is: "left to others"; readonly kind: string }
  /** The command exists, but did not start. */
  | { readonly is: "unstartable"; readonly reason: string };

export function noCommand(fault: CommandFault, view: View): Cause {
  const input = { is: "no command", tone: "blocked" } as const;
  const correct = [editSettings(view)];

  switch (fault.is) {
    case "unset": {
      const why = `no command is configured${fault.kind === null ? "" : ` for kind ${fault.kind}`}`;
      const init = inShell("Create settings", `outbox init${view.configFlag}`);
      return cause({ ...input, why, fixes: fault.hasFile ? correct : [init], isUnset: true });
    }
    case "missing": {
      const { reason: why, looked } = fault;
      const whatNext = looked === null ? "" : `${looked.by}'s PATH is ${looked.path}.`;
      if (!fault.isOnlyUnderCron) return cause({ ...input, why, whatNext, fixes: correct });
      const install = `outbox service cron --install${runnerFlags(view)}`;
      const byHand = "If its crontab entry has a ping or your own edits, change PATH there.";
      const fixes = [inShell("Give cron this shell's PATH", install)];
      return cause({ ...input, why, whatNext: `${whatNext} ${byHand}`, fixes });
    }
    case "locked": {
      const fixes = [inShell("Make it executable", `chmod +x ${quoted(fault.file)}`)];
      return cause({ ...input, why: fault.reason, fixes });
    }
    case "left to others": {
      const why = `kind ${fault.kind} is delegated to other runners`;
      return cause({ ...input, tone: "waits", why, fixes: correct });
    }
    case "unstartable":
      return cause({ ...input, why: fault.reason, fixes: correct });
    default:
      return fault satisfies never;
  }
}

/** Returns the command that opens the settings at the wrong line. */
export function editSettings({ configFlag }: Pick<View, "configFlag">): Fix {
  return inShell("Edit settings", `outbox config edit${configFlag}`, "runner");
}

export interface BlockingHold extends PlacedHold {
  readonly created_at: number;
  readonly ends_at: number | null;
}

export function heldBy(hold: BlockingHold, view: View): Cause {
  if (hold.moving_to !== null) return onItsWay(hold, view);

  const brief = `on hold since ${whenText(hold.created_at, view)} (by ${view.personOf(hold.actor)})`;
  const names = [
    ...(hold.deliver_to === null ? [] : [`to ${view.shown(hold.deliver_to)}`]),
    ...(hold.kind === null ? [] : [`kind ${hold.kind}`]),
    ...(hold.ordering_key === null ? [] : [`ordering key ${hold.ordering_key}`]),
  ];
  const why = [brief, ...names].join(", ");

  return cause({
    is: "held",
    tone: "waits",
    brief,
    why,
    errorOrNote: hold.note,
    whatNext: hold.ends_at === null ? "" : `The hold ends in ${ahead(hold.ends_at, view)}.`,
    fixes: [endHold(hold, view.naming)],
  });
}

/** For messages that an interrupted `outbox move` began to move to another source. */
function onItsWay(hold: BlockingHold, view: View): Cause {
  const { note, created_at } = hold;
  return cause({
    is: "moving",
    tone: "blocked",
    why: `unfinished move to source ${note}, started ${lasting(created_at, view)} ago`,
    fixes: [endHold(hold, view.naming)],
  });
}

/**
 * For a message that waits for an earlier one with the same ordering key.
 * @param seq the earlier message
 * @param first why the earlier message waits; null if unknown
 */
export function behind(seq: number, first: Cause | null, view: View): Cause {
  const name = `Message ${refOf(seq, view.naming)}`;
  const why = `behind message ${refOf(seq, view.naming)} (same ordering key)`;
  if (first === null) return cause({ is: "key", tone: "blocked", why });

  // The earlier message is waiting for its own retry, due time or acknowledgement, and not for a
  // blocker. Cancelling it therefore lets the rest of its key go.
  const isItsOwn = followsFailure(first) || ["later", "unacknowledged"].includes(first.is);
  // A cause without a command, such as a missing worker, gives its advice in words.
  const advice = first.fixes.length === 0 && first.tone === "blocked" ? ` ${first.whatNext}` : "";
  const cancel = fixForMessage("Cancel", "cancel", seq, view.naming);
  return cause({
    is: "key",
    tone: "blocked",
    why,
    errorOrNote: first.errorOrNote,
    whatNext: `${name}: ${first.brief}.${advice}`.trimEnd(),
    fixes: isItsOwn ? [...first.fixes, cancel] : first.fixes,
  });
}

/** A destination whose attempts fail. Times are epoch seconds. */
export interface FailingDestination {
  readonly deliver_to: string;
  /** The kind, if the circuit is that of one route. */
  readonly route?: string | null;
  /** Null if unknown. */
  readonly failing_since: number | null;
  /** The last error; null if unknown. */
  readonly last_error: string | null;
}

/**
 * For a message to a destination whose circuit is open.
 * @param next the `seq` of the message that the suggested retry sends to probe the destination
 * @param openUntil when the circuit lets a message through again, epoch seconds
 */
export function cutOff(
  next: number,
  openUntil: number,
  destination: FailingDestination,
  view: View,
): Cause {
  const { deliver_to, route, failing_since, last_error } = destination;
  const when = openUntil > view.now ? `in ${ahead(openUntil, view)}` : "now";
  const retryOne = ["Retry one now", (message: string) => `Retry ${message} now`] as const;
  const since = failing_since === null ? "" : `Failing for ${lasting(failing_since, view)}. `;

  return cause({
    is: "destination",
    tone: "blocked",
    brief: `circuit breaker open; retrying ${when}`,
    why: "circuit breaker is open for its destination",
    whyForSeveral: `circuit breaker is open for ${circuitName(view.shown(deliver_to), route)}`,
    errorOrNote: last_error,
    whatNext: `${since}Retrying one message ${when}; the rest follow on success.`,
    fixes: [fixForMessage(retryOne, "retry", next, view.naming)],
  });
}

/** A crontab does nothing without the daemon, which WSL and containers often do not start. */
export const CHECK_CRON = "Check your crontab or timer, and that the cron daemon is running.";

type RunnerView = View & { readonly deliverer: Deliverer };

export function noRunner(whatNext: string, view: RunnerView): Cause {
  return cause({
    is: "no runner",
    tone: "blocked",
    why: "no runner is active",
    whatNext,
    fixes: runnerFixes(view),
  });
}

function runnerFixes(view: RunnerView): readonly Fix[] {
  if (usesCron(view.deliverer)) return [runOnce(view), printCronLine(view)];

  const flags = runnerFlags(view);
  const start = inShell("Start a runner", `outbox run${flags}`, "runner");
  const service = inShell("Set up a service", `outbox service ${view.service}${flags}`);
  if (!hasNeverRun(view.deliverer)) return [start, service];

  // The crontab is not read, so the label also serves a user who has just installed the entry.
  const install = `outbox service cron --install${flags}`;
  return [start, inShell("Let cron start one within a minute", install), service];
}

export const START_WORKER =
  "This kind belongs to an application's handler. Start the application, or give the kind back with outbox.release(kind).";

export function noWorker(kind: string): Cause {
  return cause({
    is: "no command",
    tone: "blocked",
    why: `no worker is running for kind ${kind}`,
    whatNext: START_WORKER,
  });
}

/** For a late message of a kind that the application handles without a worker. */
export function undrained(kind: string, drainedAt: number, view: View): Cause {
  return {
    ...noWorker(kind),
    whatNext: `The application last attempted this kind ${lasting(drainedAt, view)} ago, but has left a message until it was late. Call drain more often, or start a worker.`,
  };
}

export function runOnce(view: View): Fix {
  return inShell("Deliver now", `outbox run --once${runnerFlags(view)}`, "runner");
}

export function printCronLine(view: View): Fix {
  return inShell("Print the cron line", `outbox service cron${runnerFlags(view)}`);
}

/** Returns the time since a moment: `5m`. */
export function lasting(sinceS: number, { now }: Pick<View, "now">): string {
  return shortDuration(Math.max(0, now - sinceS) * 1_000);
}

/** Returns the time until a moment: `5m`. */
export function ahead(epochS: number, { now }: Pick<View, "now">): string {
  return shortDuration(Math.max(0, epochS - now) * 1_000);
}

/** Local time without the day: `07:26:10`. */
export function inLocalTime(epochS: number, { zone }: Pick<View, "zone">): string {
  return formatTime(epochS, zone).slice(11, 19);
}

/** Returns the local time: `07:26:10` for today, else the day and the minute. */
export function whenText(epochS: number, { zone, now }: Pick<View, "zone" | "now">): string {
  const at = formatTime(epochS, zone);
  const today = formatTime(now, zone);
  return at.slice(0, 10) === today.slice(0, 10) ? at.slice(11, 19) : at.slice(0, 16);
}
