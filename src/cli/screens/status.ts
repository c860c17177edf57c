/**
 * Draws the screen of `status`. On a terminal it leaves two rows free, for the command and the next
 * prompt, and elsewhere it has at most `MOST_LINES`. The last lines name what was left out.
 */
import type { StatusWithAgents } from "../../agents/status.ts";
import type { DatabaseState, SourceStatus } from "../../app/status/source_status.ts";
import {
  deadByReason,
  firstSteps,
  headlineOf,
  shownProblems,
  whoDelivers,
} from "../../app/status/status.ts";
import { count } from "../../core/format.ts";
import { needsAttention } from "../../diagnostics/problems.ts";
import { breakdownIn } from "../../diagnostics/summary.ts";
import type { Terminal } from "../terminal/io.ts";
import { bold } from "../terminal/output.ts";
import { agentLines } from "./agents.ts";
import { type Column, tableLines } from "./text_table.ts";
import { fixLines, type Parts as ProblemParts, problemLines } from "./problem_text.ts";

/** Which parts are shown. */
interface Parts extends ProblemParts {
  readonly metrics: boolean;
  readonly dead: boolean;
  readonly agents: boolean;
  /** How many problems are shown. */
  readonly problems: number;
}

const MOST_LINES = 60;

/** @param command the command that shows what is left out */
export function statusScreen(facts: StatusWithAgents, terminal: Terminal, command: string): string {
  const problemCount = shownProblems(facts).length;
  const parts = {
    errorOrNote: true,
    metrics: true,
    dead: true,
    agents: true,
    problems: problemCount,
    detailed: problemCount,
  };

  let lines = screen(facts, parts, terminal, command);
  const cutIfLong = (less: Partial<Parts>): void => {
    const fits = terminal.rows === null || heightOf(lines, terminal) <= terminal.rows - 2;
    if (fits && lines.length <= MOST_LINES) return;
    lines = screen(facts, Object.assign(parts, less), terminal, command);
  };

  // Parts are dropped until the screen fits. Errors say who is failing and why, so they are the
  // last detail to go.
  for (let detailed = parts.problems - 1; detailed >= 1; detailed--) cutIfLong({ detailed });
  for (const less of [
    { metrics: false },
    { dead: false },
    { detailed: 0 },
    { agents: false },
    { errorOrNote: false },
  ])
    cutIfLong(less);
  for (let problems = parts.problems - 1; problems >= 1; problems--) cutIfLong({ problems });

  return lines.map((line) => `${line}\n`).join("");
}

/** Returns how many rows of the terminal the lines take. */
function heightOf(lines: readonly string[], { columns }: Terminal): number {
  return lines.reduce(
    (sum, line) => sum + Math.max(1, Math.ceil(Bun.stringWidth(line) / (columns ?? Infinity))),
    0,
  );
}

function screen(
  facts: StatusWithAgents,
  parts: Parts,
  terminal: Terminal,
  command: string,
): readonly string[] {
  const agents = facts.watching ? agentLines(facts.watching, facts.view, terminal) : [];
  if (facts.isFresh) {
    const jobs = problemLines(facts.jobProblems ?? [], terminal, parts);
    return paragraphs([[headlineOf(facts).join(" ")], fixLines(firstSteps(facts)), jobs, agents]);
  }

  const problems = shownProblems(facts);
  const read = facts.sources.flatMap(({ content }) => content ?? []);
  const [first, rest] = headlineOf(facts);
  return paragraphs([
    [
      `${terminal.color ? bold(first) : first}${rest === "" ? "" : ` ${rest}`}`,
      ...whoDelivers(read),
    ],
    problemLines(problems.slice(0, parts.problems), terminal, parts),
    parts.agents ? agents : [],
    parts.metrics ? metricLines(facts.sources, terminal) : [],
    parts.dead ? deadLines(read, terminal) : [],
    leftOut(facts, read, parts, command),
  ]);
}

/** Puts an empty line between the blocks that have lines. */
function paragraphs(blocks: readonly (readonly string[])[]): readonly string[] {
  return blocks
    .filter((lines) => lines.length > 0)
    .flatMap((lines, at) => (at === 0 ? lines : ["", ...lines]));
}

/** Shows 0 as a dash, so that the other numbers stand out. */
function formatCount(value: number | undefined): string {
  return value === undefined ? "?" : value === 0 ? "-" : String(value);
}

function metricLines(sources: readonly SourceStatus[], terminal: Terminal): readonly string[] {
  const [read] = sources.flatMap(({ content }) => content ?? []);
  if (read === undefined) return [];
  if (sources.length > 1) return metricsBySource(sources, terminal);

  const spans = (["hour", "day", "week"] as const).map((span) => read.happened[span]);
  const rows = [
    ["delivered", ...spans.map(({ delivered }) => formatCount(delivered))],
    ["failed attempts", ...spans.map(({ failed }) => formatCount(failed))],
    ["dead-lettered", ...spans.map(({ died }) => formatCount(died))],
  ];
  if (spans.some(({ expired }) => expired > 0))
    rows.push(["expired", ...spans.map(({ expired }) => formatCount(expired))]);
  return tableLines(countColumns(["", "LAST HOUR", "LAST DAY", "LAST WEEK"]), rows, terminal);
}

function metricsBySource(sources: readonly SourceStatus[], terminal: Terminal): readonly string[] {
  const rows = sources.map(({ source, content }) => {
    const day = content?.happened.day;
    const counts = [day?.delivered, day?.failed, day?.died, content?.totals.waiting];
    return [source.name, ...counts.map(formatCount)];
  });
  const titles = ["LAST DAY", "DELIVERED", "FAILED ATTEMPTS", "DEAD-LETTERED", "WAITING NOW"];
  return tableLines(countColumns(titles), rows, terminal);
}

/** Returns columns that hold numbers, except the first. */
function countColumns(titles: readonly string[]): readonly Column[] {
  return titles.map((title, at) => (at === 0 ? { title, elastic: true } : { title, right: true }));
}

function deadLines(read: readonly DatabaseState[], terminal: Terminal): readonly string[] {
  const rows = deadByReason(read).map(({ count, why, newest }) => [String(count), why, newest]);
  const columns: readonly Column[] = [
    { title: "DEAD LETTERS", right: true },
    { title: "REASON", elastic: true },
    { title: "NEWEST", right: true },
  ];
  return tableLines(columns, rows, terminal);
}

function leftOut(
  facts: StatusWithAgents,
  read: readonly DatabaseState[],
  parts: Parts,
  command: string,
): readonly string[] {
  const { watching, jobProblems = [] } = facts;
  const problems = shownProblems(facts);
  const more = problems.slice(parts.problems);
  const jobs = more.filter((it) => jobProblems.includes(it)).length;
  // Entries that need no attention, such as holds, are called notices instead of problems.
  const urgent = more.filter(needsAttention).length;
  const left = [
    urgent > 0 && count(urgent, "more problem"),
    jobs > 0 && "jobs",
    urgent + jobs < more.length && "notices",
    !parts.agents && watching !== undefined && "agents",
    !parts.metrics && read.length > 0 && "metrics",
    !parts.dead && read.some(({ deadLetters }) => deadLetters.length > 0) && "dead letters",
    !parts.errorOrNote &&
      problems.some((it) => it.errorOrNote !== null || breakdownIn(it)) &&
      "errors",
  ].filter((name) => name !== false);
  if (left.length === 0) return [];
  return [`Not shown: ${left.join(", ")}.`, ...fixLines([{ label: "Show all", command }])];
}
