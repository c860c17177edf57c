/**
 * Decides whether an agent is stalled: it has stayed in one activity for as long as
 * `run.watch_alerts` allows, with no visible progress and nobody typing there. This needs no
 * wording, so it also catches a stop that the screen's reading has missed.
 *
 * Each look compares the pane with the record of the previous look, and notes when the screen last
 * changed and since when the pane has been quiet. The same record says when a view that was left
 * scrolled back may be returned to its end. The module is pure. Its times are seconds on a clock
 * that stops while the machine sleeps, so opening a laptop raises no alert.
 */
import { shortDuration } from "../../core/duration.ts";
import { type Activity, type Conversation, markOf } from "../screen/conversation.ts";
import { sumOf } from "../screen/reading.ts";
import type { AgentScreen } from "../tmux/pane.ts";
import { hasAnsweredSince } from "./limits.ts";

/** How long a scrolled view is left to its reader (docs/reference/limits.md#agents). */
const READING_S = 600;

/** What the looks so far have seen of an agent. It holds checksums, and no text of the screen. */
export interface ActivityRecord {
  readonly pid: string;
  readonly activity: Activity;
  /** Whether the last activity that could be told was `idle`. */
  readonly wasIdle: boolean;
  /** The checksum of the output, and the size of the pane in which it was drawn. */
  readonly output: string;
  readonly size: string;
  /** The checksum of its answers when it was last idle. */
  readonly answered?: string | undefined;
  /** The checksum of the draft, and the latest keystroke that tmux has reported. */
  readonly draft: string;
  readonly keystroke: number;
  /** When the activity or the output last changed. */
  readonly changedAt: number;
  /** Like `changedAt`, but typing counts too. */
  readonly quietSince: number;
  /** When it was last seen to work. Unset if it has not worked in this conversation. */
  readonly workedAt?: number | undefined;
  /** Set once Ctrl+End has been sent, until the view is at its end or the user types. */
  readonly hasSentKey?: true | undefined;
}

/**
 * Returns the record after a look. It is equal to the previous one if nothing has changed.
 * @param keystroke when somebody last typed in a client that shows the pane, in epoch seconds, or 0
 */
export function activityAfter(
  recorded: ActivityRecord | null,
  { agent, conversation }: AgentScreen,
  keystroke: number,
  now: number,
): ActivityRecord {
  const { activity, scrolled } = conversation;
  const { rows = [], size = "" } = conversation.output ?? {};
  const facts = {
    pid: agent.pid,
    activity,
    output: sumOf(lettersOf(rows)),
    size,
    draft: sumOf(conversation.draft ?? ""),
  };
  const first = { ...facts, wasIdle: false, keystroke, changedAt: now, quietSince: now };
  const isContinued = recorded?.pid === agent.pid && recorded.quietSince <= now;
  const before: ActivityRecord = isContinued ? recorded : first;

  // A client that attaches may resize the pane, which changes the rows without any progress.
  const hasProgressed = facts.output !== before.output && size === before.size;
  const hasChanged = hasProgressed || activity !== before.activity;
  const hasTyped = keystroke > before.keystroke || facts.draft !== before.draft;
  const changedAt = hasChanged ? now : before.changedAt;
  const workedAt = showsWork(before, conversation) ? changedAt : before.workedAt;

  return {
    ...facts,
    wasIdle: activity === "unknown" ? before.wasIdle : activity === "idle",
    answered: activity === "idle" ? markOf(conversation.answered) : before.answered,
    keystroke,
    changedAt,
    quietSince: hasChanged || hasTyped ? now : before.quietSince,
    workedAt: conversation.isEmpty ? undefined : workedAt,
    hasSentKey: scrolled !== undefined && !hasTyped ? before.hasSentKey : undefined,
  };
}

/** Such as `17s`, `1m 18s`, `1h02m` or `3 minutes`. These grow while nothing happens. */
const DURATION = /\b(?:\d[\d.]{0,9}(?:ms|[smhd]| ?(?:sec(?:ond)?|min(?:ute)?|hour)s?)){1,4}\b/g;

/** Leaves out the symbols too, because they blink. */
function lettersOf(rows: readonly string[]): string {
  return rows
    .join("\n")
    .replace(DURATION, "")
    .replace(/[^\p{L}\p{N}]+/gu, "");
}

/** Short work can begin and end between two looks, and then only a new answer shows it. */
function showsWork({ answered }: ActivityRecord, conversation: Conversation): boolean {
  if (conversation.activity !== "idle") return conversation.activity !== "unknown";
  return answered !== undefined && hasAnsweredSince(answered, conversation);
}

/** Says what a stalled agent has been doing for some time. A limit or an error has its own rules. */
const STALL_TEXTS = {
  asking: (time: string): string => `has been asking you for ${time}`,
  unknown: (time: string): string =>
    `has shown no progress for ${time} and may have stopped; check its pane`,
  working: (time: string): string => `has been working without visible progress for ${time}`,
  idle: (time: string): string => `has finished, and has been idle for ${time}`,
};

/** The value of `run.watch_alerts`, in milliseconds. */
export type StallTimes = Partial<Record<keyof typeof STALL_TEXTS, number | undefined>>;

export interface Stall {
  /** Stays the same until the agent goes on, so that it gets only one alert. */
  readonly id: string;
  /** Continues a sentence about the agent. */
  readonly text: string;
}

/** Returns null unless the agent is stalled. */
export function stallOf(record: ActivityRecord, times: StallTimes, now: number): Stall | null {
  const { activity, wasIdle, changedAt, quietSince, workedAt } = record;
  if (activity === "limited" || activity === "failed") return null;
  if (activity === "idle" && workedAt === undefined) return null;
  if (activity === "unknown" && wasIdle) return null;
  if ((now - quietSince) * 1_000 < (times[activity] ?? Infinity)) return null;

  // The screen of an idle agent also changes through a slash command, which is no new work.
  const id = `${activity} ${activity === "idle" ? workedAt : changedAt}`;
  const forS = now - changedAt;
  const roundedS = forS < 60 ? forS : forS - (forS % 60);
  return { id, text: STALL_TEXTS[activity](shortDuration(roundedS * 1_000)) };
}

/** Whether the user has left a view scrolled back that may be hiding a stop. */
export function isLeftScrolled(
  { wasIdle, quietSince, hasSentKey }: ActivityRecord,
  { scrolled }: Conversation,
  now: number,
): boolean {
  if (scrolled === undefined || hasSentKey) return false;
  const mayHideStop = !wasIdle || scrolled.hasNews;
  return mayHideStop && now - quietSince >= READING_S;
}
