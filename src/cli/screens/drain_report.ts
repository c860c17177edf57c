/**
 * Prints the result of `run --once` for a person at a terminal: what was dead-lettered, what was
 * sent, and why due messages are still waiting. Under cron, only warnings and errors are logged.
 */
import { ahead } from "../../diagnostics/causes.ts";
import { deadLetterReason, shortReason } from "../../core/lifecycle.ts";
import { commandFor, refOf } from "../../core/ref.ts";
import type { Note } from "../../diagnostics/fixes.ts";
import { waiting } from "../../diagnostics/problems.ts";
import type { Counters, Event } from "../../runner/events.ts";
import type { Source } from "../../app/database/databases.ts";
import type { Remaining } from "../../app/status/backlog.ts";
import type { Io, ShowProgress } from "../terminal/io.ts";
import { printNotes, errorOrNoteLine } from "./problem_text.ts";
import { affected } from "./run.ts";

/** The maximum number of reasons to print. One more line counts the remaining messages. */
const MOST_REASONS = 5;

export class DrainReport {
  private readonly sources: readonly Source[];
  private readonly io: Io;
  /** The latest fault of each route, or of one of its destinations. */
  private readonly faults = new Map<string, Extract<Event, { kind: "fault" }>>();
  private readonly progress: ShowProgress | undefined;
  private sent = 0;
  private failed = 0;

  constructor(sources: readonly Source[], io: Io, progress?: ShowProgress) {
    this.progress = progress;
    this.showProgress();
    this.sources = sources;
    this.io = io;
  }

  /** Returns whether this event is part of the report. Prints a dead letter at once. */
  takes(event: Event): boolean {
    if (event.kind === "settled") {
      const { kind } = event.outcome;
      if (kind === "ok") this.sent += 1;
      else if (kind !== "released" && kind !== "refunded" && kind !== "fault") this.failed += 1;
      this.showProgress();
    }

    if (event.kind === "fault")
      this.faults.set(JSON.stringify([event.route, event.deliverTo]), event);
    // The end of a fault needs no line: the sent messages show it.
    if (event.kind === "fault" || event.kind === "fault over") return true;

    const isDeadLetter =
      (event.kind === "ended" && event.dispatch.status === "dead_letter") ||
      (event.kind === "settled" && event.result === "applied" && event.move.to === "dead_letter");
    if (isDeadLetter) this.printDeadLetter(event);
    return isDeadLetter;
  }

  /** Prints what the drain did, unless `counters` is null, and what remains. */
  print(counters: Counters | null, remaining: Remaining): void {
    const { problems } = remaining;
    if (counters !== null) this.io.err(summary(counters, remaining, this.io.clock.now()));
    const more = problems.slice(MOST_REASONS).reduce((sum, { count }) => sum + count, 0);
    const isSampled = problems.some(({ isLowerBound }) => isLowerBound === true);
    const notes: Note[] = [
      ...problems.slice(0, MOST_REASONS),
      ...(more > 0 ? [{ why: `${waiting(more, isSampled)} for other reasons`, fixes: [] }] : []),
      ...this.faultNotes(remaining),
    ];
    printNotes(notes, this.io);
  }

  private showProgress(): void {
    this.progress?.(`Delivering messages: ${this.sent} sent, ${this.failed} failed`);
  }

  /**
   * Returns the route faults that were not already reported as a reason for waiting messages. They
   * affect the exit code too, so they must be shown.
   */
  private faultNotes({ problems, faultOf }: Remaining): readonly Note[] {
    const reported = new Set(
      problems.flatMap((it) => it.members ?? it).map(({ cause }) => cause?.why),
    );
    return [...this.faults.values()].flatMap((fault) => {
      const { why, fixes } = faultOf(fault.route ?? "") ?? { why: fault.error, fixes: [] };
      const which = affected(fault);
      return reported.has(why) ? [] : { why: `Messages${which} cannot be sent: ${why}`, fixes };
    });
  }

  private printDeadLetter(event: Extract<Event, { kind: "ended" | "settled" }>): void {
    const { source, dispatch } = event;
    const naming = this.sources.find(({ name }) => name === source)?.naming ?? {
      source,
      flags: "",
    };
    const [reason, error] =
      event.kind === "settled"
        ? [event.move.reason, event.move.lastError]
        : [dispatch.reason_code, dispatch.last_error];

    const why = deadLetterReason(shortReason(reason));
    this.io.err(`Message ${refOf(dispatch.seq, naming)} was dead-lettered: ${why}`);
    if (error !== null) this.io.err(errorOrNoteLine(error, this.io.terminal()));
    this.io.err(`    Show details:  ${commandFor("show", dispatch.seq, naming)}`);
  }
}

/** @example "3 delivered, 1 failed, 1 dead-lettered. Next due in 1m1s." */
function summary(counters: Counters, remaining: Remaining, now: number): string {
  const { waiting: count, nextDueAt, problems, isComplete } = remaining;
  const next = nextDueAt === null ? "" : ` Next due in ${ahead(nextDueAt, { now })}.`;
  if (counters.attempted === 0 && problems.length === 0 && isComplete)
    return `Nothing was due.${count === 0 ? "" : ` ${waiting(count)}.`}${next}`;
  const counts = [
    [counters.delivered, "delivered"],
    [counters.retried, "failed"],
    [counters.dead_letter, "dead-lettered"],
    [counters.expired, "expired"],
  ] as const;
  const done = counts.filter(([number]) => number > 0).map(([number, what]) => `${number} ${what}`);
  const text = done.length === 0 ? "Nothing delivered" : done.join(", ");
  return `${text}.${next}`;
}
