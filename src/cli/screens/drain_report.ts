/**
 * Prints the result of `run --once` for a person at a terminal: what died, what was sent, and why
 * due messages still wait. Cron gets less.
 */
import { ahead, death } from "../../diagnostics/causes.ts";
import { OutboxError } from "../../core/errors.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { withClaimed } from "../../diagnostics/overview.ts";
import { commandFor, refOf } from "../../core/ref.ts";
import {
  inOrder,
  merged,
  type Trouble,
  waiting,
  waitingTroubles,
} from "../../diagnostics/problems.ts";
import type { Counters, Event } from "../../runner/events.ts";
import type { Source } from "../database.ts";
import { byOwnClock } from "../../app/database_clock.ts";
import type { Io } from "../terminal/io.ts";
import { readOnlyTerms, withStore } from "../open_database.ts";
import { lookAround, type Onlooker } from "../../app/surroundings.ts";
import { type Note, printNotes, saidLine } from "./trouble_text.ts";

/** The most reasons to print. The messages of the others are counted in one line. */
const MOST_REASONS = 5;

export interface DrainTerms {
  /** Null if the counts are printed as JSON. */
  readonly counters: Counters | null;
  readonly allowNetworkFs: boolean;
  readonly onlooker: Onlooker;
}

/** What remains after a drain. */
interface Remaining {
  /** Why due messages still wait. */
  readonly troubles: readonly Trouble[];
  readonly waiting: number;
  /** When the next message comes due, epoch seconds; null if there is none. */
  readonly nextDueAt: number | null;
  /** Whether every database could be read. The runner has printed the errors. */
  readonly isComplete: boolean;
  /** Returns why no command can start for a route. */
  readonly faultOf: (route: string | null) => Note | null;
}

export class DrainReport {
  private readonly sources: readonly Source[];
  private readonly io: Io;
  /** The errors of routes whose command cannot start. Null is the default route. */
  private readonly faults = new Map<string | null, string>();

  constructor(sources: readonly Source[], io: Io) {
    this.sources = sources;
    this.io = io;
  }

  /** Returns whether this event is part of the report. Prints a death at once. */
  takes(event: Event): boolean {
    if (event.kind === "fault") this.faults.set(event.route, event.error);
    // The end of a fault needs no line: the sent messages show it.
    if (event.kind === "fault" || event.kind === "fault over") return true;
    const isDeath =
      (event.kind === "ended" && event.dispatch.status === "dead_letter") ||
      (event.kind === "settled" && event.result === "applied" && event.move.to === "dead_letter");
    if (isDeath) this.printDeath(event);
    return isDeath;
  }

  /** Prints what the drain did, and what remains. */
  async print({ counters, allowNetworkFs, onlooker }: DrainTerms): Promise<void> {
    const remaining = await this.remaining(onlooker, allowNetworkFs);
    const { troubles } = remaining;
    if (counters !== null) this.io.err(summary(counters, remaining, this.io.clock.now()));
    const more = troubles.slice(MOST_REASONS).reduce((sum, { count }) => sum + count, 0);
    const notes: Note[] = [
      ...troubles.slice(0, MOST_REASONS),
      ...(more > 0 ? [{ why: `${waiting(more)} for other reasons`, remedies: [] }] : []),
      ...this.faultNotes(remaining),
    ];
    printNotes(notes, this.io);
  }

  private async remaining(onlooker: Onlooker, allowNetworkFs: boolean): Promise<Remaining> {
    // This process has just delivered, so no runner is missing. Newer messages wait for the next
    // run.
    const path = this.io.env["PATH"] ?? "";
    const cron = { is: "cron", gapS: NEXT_RUN_S, path } as const;
    const troubles: Trouble[] = [];
    const dueTimes: number[] = [];
    let [count, answered] = [0, 0];
    let faultOf: Remaining["faultOf"] = () => null;
    for (const source of this.sources) {
      try {
        const terms = readOnlyTerms(source, this.io, allowNetworkFs);
        await withStore(terms, this.io, async (store) => {
          const deliverer = { ...cron, since: await store.now() };
          const found = await lookAround(store, source.naming, onlooker, deliverer);
          const groups = await store.waitingGroups(found.faults.groups);
          // What a killed runner had claimed is due soon, and nobody else speaks of it.
          const due = groups.filter(({ due: n, first }) => n > 0 || first.status === "delivering");
          const around = await found.around(due.map(({ first }) => first));
          troubles.push(...waitingTroubles(due, around));
          const coming = withClaimed(await store.waiting(), around);
          count += coming.waiting;
          const dueAt = await byOwnClock(coming.nextDueAt, store, this.io);
          if (dueAt !== null) dueTimes.push(dueAt);
          answered += 1;
          faultOf = (route) => {
            const fault = found.faults.faultOf(route ?? "");
            return fault === null ? null : { why: fault.why, remedies: fault.remedies };
          };
        });
      } catch (error) {
        if (!(error instanceof OutboxError)) throw error;
      }
    }
    return {
      troubles: inOrder(merged(troubles)),
      waiting: count,
      nextDueAt: dueTimes.length === 0 ? null : Math.min(...dueTimes),
      isComplete: answered === this.sources.length,
      faultOf,
    };
  }

  /** Returns the faults for which no due message waits. The exit code depends on them too. */
  private faultNotes({ troubles, faultOf }: Remaining): readonly Note[] {
    const told = new Set(troubles.map(({ cause }) => cause?.why));
    return [...this.faults].flatMap(([route, error]) => {
      const { why, remedies } = faultOf(route) ?? { why: error, remedies: [] };
      const which = route === null ? "" : ` of kind ${route}`;
      return told.has(why) ? [] : { why: `Messages${which} cannot be sent: ${why}`, remedies };
    });
  }

  private printDeath(event: Extract<Event, { kind: "ended" | "settled" }>): void {
    const { source, dispatch } = event;
    const naming = this.sources.find(({ name }) => name === source)?.naming ?? {
      source,
      flags: "",
    };
    const [reason, error] =
      event.kind === "settled"
        ? [event.move.reason, event.move.lastError]
        : [dispatch.reason_code, dispatch.last_error];
    this.io.err(`Message ${refOf(dispatch.seq, naming)} died: ${death(shortReason(reason))}`);
    if (error !== null) this.io.err(saidLine(error, this.io.terminal()));
    this.io.err(`    Look at it:  ${commandFor("show", dispatch.seq, naming)}`);
  }
}

/** An assumption, in seconds: the time until the next run is unknown here. */
const NEXT_RUN_S = 600;

/** @example "3 delivered, 1 failed, 1 died. The next is due in 1m1s." */
function summary(counters: Counters, remaining: Remaining, now: number): string {
  const { waiting: count, nextDueAt, troubles, isComplete } = remaining;
  const next = nextDueAt === null ? null : `next is due in ${ahead(nextDueAt, { now })}`;
  const wasAnyDue = counters.attempted > 0 || troubles.length > 0 || !isComplete;
  if (!wasAnyDue) {
    const ahead = [count === 0 ? null : waiting(count), next === null ? null : `the ${next}`];
    const text = ahead.filter((part) => part !== null).join(", ");
    return text === "" ? "Nothing was due." : `Nothing was due. ${text}.`;
  }
  const counts = [
    [counters.delivered, "delivered"],
    [counters.retried, "failed"],
    [counters.dead_letter, "died"],
    [counters.expired, "expired"],
  ] as const;
  const done = counts.filter(([number]) => number > 0).map(([number, what]) => `${number} ${what}`);
  const text = done.length === 0 ? "Nothing delivered" : done.join(", ");
  return next === null ? `${text}.` : `${text}. The ${next}.`;
}
