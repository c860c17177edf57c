/** Sums up the facts of all sources, in the words that `status` and the page share. */
import { death } from "../core/lifecycle.ts";
import { escapeControls } from "../core/text.ts";
import { lasting } from "../diagnostics/causes.ts";
import { hostsAtWork } from "../diagnostics/deliverer.ts";
import { inShell, type Remedy, runnerFlags } from "../diagnostics/fixes.ts";
import { delivererText, headline, runnersText, type Totals } from "../diagnostics/overview.ts";
import { parseHolder, standingOf } from "../platform/host.ts";
import type { Content, Facts } from "./status.ts";

export function headlineOf(facts: Facts): readonly [first: string, rest: string] {
  const count = facts.hasSettings ? "Two" : "Three";
  if (facts.isFresh) return ["No message yet.", `${count} commands deliver a first one.`];
  const read = facts.sources.flatMap(({ content }) => content ?? []);
  return headline(facts.troubles, read.length === 0 ? null : totalsOf(read), facts.view);
}

/** Returns the commands that lead to a first delivery. For an outbox without any message. */
export function firstSteps({ hasSettings, view }: Facts): readonly Remedy[] {
  const { configFlag, naming } = view;
  return [
    ...(hasSettings ? [] : [inShell("Say what delivers", `outbox init${configFlag}`)]),
    inShell("Enqueue a message", `outbox enqueue --kind test --to me --text hello${naming.flags}`),
    inShell("Deliver it", `outbox run${runnerFlags(view)}`),
  ];
}

export function totalsOf(all: readonly Content[]): Totals {
  const sum = (of: (totals: Totals) => number): number =>
    all.reduce((total, { totals }) => total + of(totals), 0);
  const waiting = all.filter(({ totals }) => totals.waiting > 0);
  const nextDueAt = waiting.map(({ totals }) => totals.nextDueAt);
  const isLater = nextDueAt.length > 0 && nextDueAt.every((at) => at !== null);
  return {
    waiting: sum((totals) => totals.waiting),
    sending: sum(({ sending }) => sending),
    due: sum(({ due }) => due),
    held: sum(({ held }) => held),
    dead: sum(({ dead }) => dead),
    nextDueAt: isLater ? Math.min(...nextDueAt) : null,
  };
}

/** Says who delivers. One runner serves all sources, so one source is enough. */
export function whoDelivers(read: readonly Content[]): readonly string[] {
  const team = read
    .map(({ runners }) => hostsAtWork(runners, { standingOf, parseHolder }))
    .find((hosts) => hosts.length > 1);
  if (team !== undefined) return [escapeControls(runnersText(team))];
  const found =
    read.find(({ deliverer }) => deliverer.is === "running") ??
    read.find(({ deliverer }) => deliverer.is === "cron") ??
    read.find(hadRunner) ??
    read[0];
  if (found === undefined) return [];
  const { deliverer, now } = found;
  return [escapeControls(delivererText(deliverer, { now }))];
}

/** Whether a runner was at work that has ended. */
function hadRunner({ deliverer }: Content): boolean {
  return deliverer.is === "none" && deliverer.last !== null;
}

interface DeadOfReason {
  /** The last word of the reason code. */
  readonly reason: string;
  readonly why: string;
  readonly count: number;
  /** `16h ago`. */
  readonly newest: string;
}

/** Counts the dead letters by reason, the most frequent first. */
export function deadByReason(read: readonly Content[]): readonly DeadOfReason[] {
  const all = read.flatMap(({ deadLetters, now }) =>
    deadLetters.map(({ reason, count, newest }) => ({ reason, count, ageS: now - newest })),
  );
  return [...Map.groupBy(all, ({ reason }) => reason)]
    .map(([reason, alike]) => ({
      reason,
      why: death(reason),
      count: alike.reduce((sum, { count }) => sum + count, 0),
      newest: `${lasting(0, { now: Math.min(...alike.map(({ ageS }) => ageS)) })} ago`,
    }))
    .toSorted((one, other) => other.count - one.count);
}
