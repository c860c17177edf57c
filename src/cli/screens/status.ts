/**
 * Draws the screen of `status`. On a terminal it leaves two rows free, for the command and the next
 * prompt. The last lines name what was left out.
 */
import { death, lasting } from "../../core/causes.ts";
import { hostsAtWork } from "../../core/deliverer.ts";
import { delivererText, headline, runnersText, type Totals } from "../../core/overview.ts";
import { runnerFlags } from "../../core/remedies.ts";
import { escapeControls } from "../../core/text.ts";
import { needsPerson, type Trouble } from "../../core/troubles.ts";
import { parseHolder, standingOf } from "../../host.ts";
import { type Content, type Facts, type SourceFacts, sumOf } from "../facts.ts";
import type { Terminal } from "../io.ts";
import { bold } from "../output.ts";
import { remedyLines, troubleLines } from "./trouble_text.ts";
import { type Column, table } from "./text_table.ts";

/** Which parts are shown. */
interface Parts {
  readonly said: boolean;
  readonly rest: boolean;
  readonly figures: boolean;
  readonly dead: boolean;
  /** How many troubles are shown. */
  readonly troubles: number;
}

/** The parts in the order in which they are left out when there is no room, with their names. */
const CUTS: readonly (readonly [part: "said" | "rest" | "figures" | "dead", name: string])[] = [
  ["said", "what was said"],
  ["rest", ""],
  ["figures", "figures"],
  ["dead", "dead letters"],
];
/** The order in which the last lines name the parts. */
const NAMED = ["figures", "dead", "said"] as const;

/** @param command this command, for the hint that shows everything */
export function statusScreen(facts: Facts, terminal: Terminal, command: string): string {
  const parts = {
    said: true,
    rest: true,
    figures: true,
    dead: true,
    troubles: facts.troubles.length,
  };
  const fits = (lines: readonly string[]): boolean =>
    terminal.rows === null || heightOf(lines, terminal) <= terminal.rows - 2;
  const draw = (): readonly string[] => screen(facts, parts, terminal, command);
  for (const [part] of CUTS) if (!fits(draw())) parts[part] = false;
  while (parts.troubles > 1 && !fits(draw())) parts.troubles -= 1;
  return draw()
    .map((line) => `${line}\n`)
    .join("");
}

/** Returns how many rows of the terminal the lines take. */
function heightOf(lines: readonly string[], { columns }: Terminal): number {
  return lines.reduce(
    (sum, line) => sum + Math.max(1, Math.ceil(Bun.stringWidth(line) / (columns ?? Infinity))),
    0,
  );
}

function screen(
  facts: Facts,
  parts: Parts,
  terminal: Terminal,
  command: string,
): readonly string[] {
  if (facts.isFresh) return firstSteps(facts);
  const { troubles, view } = facts;
  const read = facts.sources.flatMap(({ content }) => content ?? []);
  const [first, rest] = headline(troubles, read.length === 0 ? null : totalsOf(read), view);
  const style = { columns: terminal.columns, color: terminal.color };
  const blocks = [
    [`${terminal.color ? bold(first) : first}${rest === "" ? "" : ` ${rest}`}`, ...who(read)],
    troubleLines(troubles.slice(0, parts.troubles), style, parts),
    parts.figures ? figureLines(facts.sources, terminal) : [],
    parts.dead ? deadLines(read, terminal) : [],
    leftOut(facts, read, parts, command),
  ];
  return blocks
    .filter((lines) => lines.length > 0)
    .flatMap((lines, at) => (at === 0 ? lines : ["", ...lines]));
}

/** Returns the commands that lead to a first delivery. For an outbox without any message. */
function firstSteps({ hasSettings, view }: Facts): readonly string[] {
  const { configFlag, naming } = view;
  const steps = [
    ...(hasSettings ? [] : [["Say what delivers", `outbox init${configFlag}`] as const]),
    [
      "Enqueue a message",
      `outbox enqueue --kind test --to me --text hello${naming.flags}`,
    ] as const,
    ["Deliver it", `outbox run${runnerFlags(view)}`] as const,
  ];
  const count = hasSettings ? "Two" : "Three";
  return [
    `No message yet. ${count} commands deliver a first one.`,
    "",
    ...remedyLines(steps.map(([label, command]) => ({ label, command }))),
  ];
}

function totalsOf(all: readonly Content[]): Totals {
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
function who(read: readonly Content[]): readonly string[] {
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
  const { deliverer, runners, now } = found;
  return [escapeControls(delivererText(deliverer, runners.once?.claimed_at ?? null, { now }))];
}

/** Whether a runner was at work that has ended. */
function hadRunner({ deliverer }: Content): boolean {
  return deliverer.is === "none" && deliverer.last !== null;
}

/** Shows 0 as a dash, so that the other numbers stand out. */
function figure(value: number | undefined): string {
  return value === undefined ? "?" : value === 0 ? "-" : String(value);
}

function figureLines(sources: readonly SourceFacts[], terminal: Terminal): readonly string[] {
  const read = sources.flatMap(({ content }) => content ?? []);
  if (read.length === 0) return [];
  if (sources.length > 1) return figuresBySource(sources, terminal);
  const spans = (["hour", "day", "week"] as const).map((span) =>
    sumOf(read.map(({ happened }) => happened[span])),
  );
  const rows = [
    ["delivered", ...spans.map(({ delivered }) => figure(delivered))],
    ["failed attempts", ...spans.map(({ failed }) => figure(failed))],
    ["died", ...spans.map(({ died }) => figure(died))],
  ];
  if (spans.some(({ expired }) => expired > 0))
    rows.push(["expired", ...spans.map(({ expired }) => figure(expired))]);
  return tableLines(["", "LAST HOUR", "LAST DAY", "LAST WEEK"], rows, terminal);
}

function figuresBySource(sources: readonly SourceFacts[], terminal: Terminal): readonly string[] {
  const rows = sources.map(({ source, content }) => {
    const day = content?.happened.day;
    const counts = [day?.delivered, day?.failed, day?.died, content?.totals.waiting];
    return [source.name, ...counts.map(figure)];
  });
  const titles = ["LAST DAY", "DELIVERED", "FAILED ATTEMPTS", "DIED", "WAITING NOW"];
  return tableLines(titles, rows, terminal);
}

/** Returns a table whose columns hold numbers, except the first. */
function tableLines(
  titles: readonly string[],
  rows: readonly (readonly string[])[],
  terminal: Terminal,
): readonly string[] {
  const columns: readonly Column[] = titles.map((title, at) =>
    at === 0 ? { title, elastic: true } : { title, right: true },
  );
  return table(columns, rows, terminal).trimEnd().split("\n");
}

function deadLines(read: readonly Content[], terminal: Terminal): readonly string[] {
  const reasons = Map.groupBy(
    read.flatMap(({ deadLetters, now }) =>
      deadLetters.map(({ reason, count, newest }) => ({ reason, count, ageS: now - newest })),
    ),
    ({ reason }) => reason,
  );
  if (reasons.size === 0) return [];
  const rows = [...reasons]
    .map(([reason, alike]) => ({
      reason,
      count: alike.reduce((sum, { count }) => sum + count, 0),
      ageS: Math.min(...alike.map(({ ageS }) => ageS)),
    }))
    .toSorted((one, other) => other.count - one.count)
    .map(({ reason, count, ageS }) => [
      String(count),
      death(reason),
      `${lasting(0, { now: ageS })} ago`,
    ]);
  const columns: readonly Column[] = [
    { title: "DEAD", right: true },
    { title: "WHY", elastic: true },
    { title: "NEWEST", right: true },
  ];
  return table(columns, rows, terminal).trimEnd().split("\n");
}

function leftOut(
  { troubles }: Facts,
  read: readonly Content[],
  parts: Parts,
  command: string,
): readonly string[] {
  const more = troubles.slice(parts.troubles);
  const there = {
    figures: read.length > 0,
    dead: read.some(({ deadLetters }) => deadLetters.length > 0),
    said: troubles.some(({ said }) => said !== null),
  };
  const names = new Map(CUTS);
  const left = [
    ...moreTexts(more),
    ...NAMED.map((part) => (parts[part] || !there[part] ? "" : (names.get(part) ?? ""))),
  ].filter((each) => each !== "");
  if (left.length === 0) return [];
  return [
    `Left out: ${left.join(", ")}.`,
    ...remedyLines([{ label: "See all", command: `${command} | less` }]),
  ];
}

/** Held messages are no trouble, so they are named separately. */
function moreTexts(more: readonly Trouble[]): readonly string[] {
  const count = more.filter(needsPerson).length;
  return [
    count === 0 ? "" : `${count} more ${count === 1 ? "trouble" : "troubles"}`,
    count === more.length ? "" : "what is held",
  ];
}
