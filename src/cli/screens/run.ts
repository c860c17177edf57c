/** The output of `run` on a terminal: first what waits, then a line for each outcome. */
import { ahead, inLocalTime, type Tone } from "../../diagnostics/causes.ts";
import { circuitName } from "../../core/circuit_key.ts";
import { shownDestination } from "../../core/destination.ts";
import { shortDuration } from "../../core/duration.ts";
import { deadLetterReason, shortReason } from "../../core/lifecycle.ts";
import { dueText } from "../../diagnostics/overview.ts";
import { refOf } from "../../core/ref.ts";
import { errorLine } from "../../core/error_line.ts";
import { escapeControls } from "../../core/text.ts";
import { waiting } from "../../diagnostics/problems.ts";
import type { Event } from "../../runner/events.ts";
import type { Loaded } from "../../settings/settings.ts";
import type { BacklogCounts } from "../../app/status/backlog.ts";
import { type EventOf, type LogLine, lineFor, namingOf, type Sources } from "./event_lines.ts";
import type { Io } from "../terminal/io.ts";
import { cut } from "./text_table.ts";
import { toned } from "./problem_text.ts";

/** Returns what is waiting, and how to end the program. */
export function startLine(backlog: BacklogCounts, now: number): string {
  const count = backlog.waiting === 0 ? "No messages are waiting" : waiting(backlog.waiting);
  return `${[count, dueText(backlog, { now })].filter(Boolean).join(", ")}. Press Ctrl-C to stop.`;
}

/** Whether `run` prints events this way: on a terminal, unless the settings change the log. */
export function isOnScreen({ settings }: Loaded, io: Io): boolean {
  const { level, format } = settings.log;
  return io.terminal().stderr && level === "info" && format === "text";
}

/** Returns a line that is not about a message. */
export function screenLine({ level, text }: Pick<LogLine, "level" | "text">, io: Io): string {
  const tone = level === "error" ? "lost" : level === "warn" ? "blocked" : "waits";
  const time = inLocalTime(io.clock.now(), io);
  return toned(`${time}  ${escapeControls(text)}`, tone, io.terminal());
}

/** Most outcomes fit into this width, so that the destinations form a column. */
const WHAT_WIDTH = 39;
const INDENT = " ".repeat(10);

/** Returns the lines for an event: the local time and the outcome, then the last error. */
export function eventLines(event: Event, sources: Sources, io: Io): readonly string[] {
  const view = { now: io.clock.now(), zone: io.zone };
  const { columns, color } = io.terminal();
  const fitted = (line: string): string => (columns === null ? line : cut(line, columns));
  const time = inLocalTime(view.now, view);

  const reported = reportOf(event, view.now);
  if (reported === null || !("dispatch" in event)) {
    const { level, text } = lineFor(event, sources);
    return level === "debug" ? [] : [screenLine({ level, text: sentenceOf(event) ?? text }, io)];
  }

  const { dispatch } = event;
  const naming = namingOf(event.source, sources);
  const line =
    `${time}  ${refOf(dispatch.seq, naming)}  ${reported.what.padEnd(WHAT_WIDTH)}  ` +
    escapeControls(dispatch.deliver_to);
  const said =
    reported.said === null ? [] : [fitted(`${INDENT}${escapeControls(errorLine(reported.said))}`)];
  return [
    toned(fitted(line), reported.tone, { color }),
    ...said.map((each) => toned(each, "over", { color })),
  ];
}

/** Returns the terminal's wording for a circuit or fault event, or null to use the log's. */
function sentenceOf(event: Event): string | null {
  if (event.kind === "circuit open") {
    const again = shortDuration(event.cooldownMs);
    return `circuit breaker is open for ${circuitName(event.deliverTo, event.route)}; retrying in ${again}`;
  }
  if (event.kind === "circuit closed")
    return `circuit breaker is closed for ${circuitName(event.deliverTo, event.route)}`;
  if (event.kind === "fault") return `messages${affected(event)} cannot be sent: ${event.error}`;
  if (event.kind !== "fault over") return null;
  const now = event.isLeft ? "are now handled by other runners" : "can be sent again";
  return `messages${affected(event)} ${now}`;
}

export function affected({ route, deliverTo }: EventOf<"fault" | "fault over">): string {
  const to = deliverTo === undefined ? "" : ` to ${shownDestination(deliverTo)}`;
  return `${route === null ? "" : ` of kind ${route}`}${to}`;
}

interface Reported {
  readonly what: string;
  readonly tone: Tone;
  readonly said: string | null;
}

/** Returns the terminal's wording for a message's outcome, or null to use the log's. */
function reportOf(event: Event, now: number): Reported | null {
  if (event.kind === "ended") {
    const isDead = event.dispatch.status === "dead_letter";
    const why = isDead
      ? `dead-lettered: ${deadLetterReason(shortReason(event.dispatch.reason_code))}`
      : "expired: not delivered in time";
    return { what: why, tone: isDead ? "lost" : "blocked", said: null };
  }

  if (event.kind !== "settled" || event.result === "lost") return null;
  const { move, outcome, dispatch } = event;
  const again = `retrying in ${ahead(move.nextAttemptAt, { now: event.at ?? now })}`;
  if (move.to === "dead_letter")
    return {
      what: `dead-lettered: ${deadLetterReason(shortReason(move.reason))}`,
      tone: "lost",
      said: move.lastError,
    };

  if (outcome.kind === "ok") {
    const took = shortDuration(outcome.report.durationMs);
    const what =
      move.to === "delivered" || event.result === "acked"
        ? `delivered in ${took}`
        : `sent, awaiting ack; ${again}`;
    return { what, tone: "waits", said: null };
  }

  if (move.pauseS !== undefined) {
    const what = `rate limited; retrying in ${shortDuration(move.pauseS * 1_000)}`;
    return { what, tone: "waits", said: move.lastError };
  }
  if (move.reason !== "dispatch.pending.retry_backoff") return null;
  const what = `attempt ${dispatch.attempt}/${dispatch.max_attempts} failed; ${again}`;
  return { what, tone: "blocked", said: move.lastError };
}
