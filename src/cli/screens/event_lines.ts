/**
 * Returns the log line for each event of a runner. Events that need attention are errors or
 * warnings. The others are for a complete log.
 */
import { circuitName } from "../../core/circuit_key.ts";
import { shownDestination } from "../../core/destination.ts";
import type { Dispatch, Outcome } from "../../core/dispatch.ts";
import { shortDuration } from "../../core/duration.ts";
import { errorLine } from "../../core/error_line.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { commandFor, commandIn, type Naming, refOf } from "../../core/ref.ts";
import { UNKNOWN_RETENTION } from "../../core/retention.ts";
import { failingText } from "../../core/series_reports.ts";
import type { Event } from "../../runner/events.ts";
import { PAUSED_BY_FAULT } from "../../runner/plan.ts";
import { namingByPath, type Source } from "../../app/database/databases.ts";
import { count, shortened } from "../../core/format.ts";
import { NO_TEMPLATE } from "../../transport/command/command.ts";
import type { Io } from "../terminal/io.ts";
import { createLog, type LogStyle } from "../terminal/log.ts";

export interface LogLine {
  readonly level: "error" | "warn" | "info" | "debug";
  readonly text: string;
  /** For programs that read the log as JSON. */
  readonly fields: Readonly<Record<string, string | number | null>>;
}

/** The databases of a run. Log lines name the database in which something happened. */
export type Sources = readonly Pick<Source, "name" | "naming">[];

export type EventOf<Kind extends Event["kind"]> = Extract<Event, { readonly kind: Kind }>;

/** @param style `cron` logs only warnings and errors, because cron mails every line */
export function runnerLog(style: LogStyle | "cron", io: Io): (line: LogLine) => void {
  return createLog(
    style === "cron" ? { level: "warn", format: "plain" } : style,
    () => io.clock.now(),
    (line, gapLine) => io.err(line, gapLine),
  );
}

export function lineFor(event: Event, sources: Sources): LogLine {
  switch (event.kind) {
    case "settled":
      return settledLine(event, sources);
    case "ended":
      return endedLine(event, sources);
    case "outcome refused":
    case "outcome lost":
      return unwrittenLine(event, sources);
    case "fault":
    case "fault over":
      return faultLine(event);
    case "exhausted":
    case "exhausted over":
      return exhaustedLine(event);
    case "outage":
    case "outage over":
    case "swept":
      return databaseLine(event, sources);
    case "retention unknown":
      return { level: "warn", text: UNKNOWN_RETENTION, fields: { source: event.source } };
    case "task failed":
    case "task recovered":
      return taskLine(event, sources);
    case "source added":
    case "source removed":
      return sourceLine(event, sources);
    case "circuit open":
    case "circuit closed":
      return circuitLine(event, sources);
    case "series failing":
      return seriesLine(event, sources);
    case "fallback":
      return fallbackLine(event, sources);
    case "scheduled":
      return scheduledLine(event, sources);
    default:
      return event satisfies never;
  }
}

function settledLine(event: EventOf<"settled">, sources: Sources): LogLine {
  const { dispatch, outcome, move, result } = event;
  const { name, show, fields } = subjectOf(event, sources);
  const line = (level: LogLine["level"], text: string): LogLine => ({
    level,
    text: `${name} ${text}`,
    fields: {
      ...fields,
      status: move.to,
      reason: move.reason,
      duration_ms: "report" in outcome ? (outcome.report?.durationMs ?? null) : null,
    },
  });
  const came = outcomeText(outcome);
  const error = errorLine(move.lastError ?? move.summary);

  if (result === "acked") return line("info", `was acknowledged during delivery (${came})`);
  if (result === "lost")
    return line("info", `attempt ${dispatch.attempt} (${came}) was ignored: the lease was lost`);
  if (move.to === "expired")
    return line(
      "info",
      `was ${shortReason(move.reason)} during attempt ${dispatch.attempt} (${came}) ` +
        "and will not be retried",
    );
  if (move.to === "dead_letter")
    return line("error", `was dead-lettered (${shortReason(move.reason)}): ${error}; see ${show}`);

  if (outcome.kind === "unresolvable")
    return line("warn", `failed: ${outcome.error}; retrying once before dead-lettering`);
  if (outcome.kind === "ok") {
    const what = move.to === "delivered" ? "delivered" : "sent, awaiting acknowledgement";
    const time = shortDuration(outcome.report.durationMs);
    return line("info", `${what} (attempt ${dispatch.attempt}, ${time})`);
  }
  if (outcome.kind === "fault" && move.reason !== "dispatch.pending.retry_backoff")
    return line("debug", `postponed: ${outcome.error}`);
  if (outcome.kind === "refunded") return line("warn", move.summary);
  if (outcome.kind === "released") return line("info", `released: ${outcome.error}`);
  return line("info", `${move.summary}: ${errorLine(move.lastError ?? "")}`);
}

function endedLine(event: EventOf<"ended">, sources: Sources): LogLine {
  const { name, show, fields } = subjectOf(event, sources);
  const { status, reason_summary: why, reason_code: reason } = event.dispatch;
  if (reason === "dispatch.expired.replaced" || reason === "dispatch.expired.cancelled")
    return { level: "info", text: `${name} was ${why}`, fields };
  return status === "dead_letter"
    ? { level: "error", text: `${name} was dead-lettered: ${why}; see ${show}`, fields }
    : { level: "info", text: `${name} expired: ${why}`, fields };
}

function unwrittenLine(
  event: EventOf<"outcome refused" | "outcome lost">,
  sources: Sources,
): LogLine {
  const { name, fields } = subjectOf(event, sources);
  const what = `${name}: cannot record attempt ${event.dispatch.attempt} (${outcomeText(event.outcome)})`;
  const text =
    event.kind === "outcome refused"
      ? `${what}: ${event.error.message}; retrying the write`
      : `${what}; the message will be sent again`;
  return { level: "error", text, fields };
}

function faultLine(event: EventOf<"fault" | "fault over">): LogLine {
  const { route, deliverTo } = event;
  const to = deliverTo === undefined ? "" : `destination ${shownDestination(deliverTo)}: `;
  const subject = `${route === null ? "" : `route "${route}": `}${to}`;
  const fields = { route };
  if (event.kind === "fault over")
    return {
      level: "warn",
      text: `${subject}${event.isLeft ? "now handled by other runners" : "delivery resumed"}`,
      fields,
    };

  // Without a command in the settings, the line says how to get a settings file.
  const hint = event.error === NO_TEMPLATE ? "; create a settings file with outbox init" : "";
  return {
    level: "error",
    text: `${subject}${event.error}; ${PAUSED_BY_FAULT}${hint}`,
    fields,
  };
}

function exhaustedLine(event: EventOf<"exhausted" | "exhausted over">): LogLine {
  const text =
    event.kind === "exhausted"
      ? `out of system resources: ${event.error}; reducing concurrency (no attempts are used)`
      : "system resources recovered; concurrency restored";
  return { level: "warn", text, fields: {} };
}

function databaseLine(
  event: EventOf<"outage" | "outage over" | "swept">,
  sources: Sources,
): LogLine {
  const { source } = event;
  const fields = { source };
  const subject = sourcePrefix(source, sources);

  if (event.kind === "outage over")
    return { level: "warn", text: `source ${source} is available again`, fields };
  if (event.kind === "outage") {
    const { message, hint } = event.error;
    const text = [shortened(message), hint].filter(Boolean).join("; ");
    return { level: "error", text: subject + text, fields };
  }
  const { deadLetters } = event;
  return {
    level: "warn",
    text: `${subject}deleted ${count(deadLetters, "dead letter")} older than retention.dead_letter`,
    fields: { source, count: deadLetters },
  };
}

function seriesLine({ source, series }: EventOf<"series failing">, sources: Sources): LogLine {
  const { kind, last_error: error } = series.message;
  const text = `${failingText(series)}: ${errorLine(error ?? "unknown")}`;
  return { level: "error", text: sourcePrefix(source, sources) + text, fields: { source, kind } };
}

function taskLine(event: EventOf<"task failed" | "task recovered">, sources: Sources): LogLine {
  const { source, task } = event;
  const text =
    event.kind === "task failed"
      ? [event.error.message, event.error.hint].filter(Boolean).join("; ")
      : `${task}${event.subject && ` (${event.subject})`}: no longer failing`;
  const level = event.kind === "task failed" && task !== "retention" ? "error" : "warn";
  return { level, text: sourcePrefix(source, sources) + text, fields: { source, task } };
}

function sourceLine(event: EventOf<"source added" | "source removed">, sources: Sources): LogLine {
  const { source } = event;
  if (event.kind === "source added") {
    const { path } = event;
    const text = `source added: delivering messages from ${path}`;
    return { level: "info", text, fields: { source, path } };
  }

  const { waiting } = event;
  const left = waiting === null ? "backlog unknown" : `${count(waiting, "message")} waiting`;
  const text = `source removed: ${source} (${left})`;
  const fields = { source, waiting };
  if (waiting === 0) return { level: "info", text, fields };
  const command = commandIn("run --once", namingOf(source, sources));
  return { level: "warn", text: `${text}; to deliver its messages, use ${command}`, fields };
}

function circuitLine(event: EventOf<"circuit open" | "circuit closed">, sources: Sources): LogLine {
  const { source, route } = event;
  const destination = loggedDestination(event.deliverTo);
  const subject = `${sourcePrefix(source, sources)}${circuitName(destination, route)}`;
  const fields = { source, deliver_to: destination, ...(route !== undefined && { route }) };
  if (event.kind === "circuit closed")
    return {
      level: "warn",
      text: `${subject} recovered: circuit breaker is closed`,
      fields,
    };

  const error = errorLine(event.error ?? "unknown");
  const text =
    `${subject} keeps failing: circuit breaker is open for ` +
    `${shortDuration(event.cooldownMs)} (no attempts are used); last error: ${error}`;
  return { level: "warn", text, fields: { ...fields, error } };
}

function fallbackLine({ source, original, copy }: EventOf<"fallback">, sources: Sources): LogLine {
  const { name, fields } = subjectOf({ source, dispatch: original }, sources);
  const why = original.status === "dead_letter" ? "was dead-lettered" : "is late";
  const ref = refOf(copy.seq, namingOf(source, sources));
  const to = loggedDestination(copy.deliver_to);
  const text = `${name} ${why}; enqueued its fallback, message ${ref} (${copy.kind} to ${to})`;
  return { level: "warn", text, fields: { ...fields, fallback_copy: copy.id } };
}

function scheduledLine({ source, name, at, seq }: EventOf<"scheduled">, sources: Sources): LogLine {
  const time = new Date(at * 1_000).toISOString();
  const ref = seq === null ? null : refOf(seq, namingOf(source, sources));
  const what = ref === null ? "skipped its missed occurrence at" : `enqueued message ${ref} for`;
  const fields = { source, schedule: name, scheduled_at: at, ref, seq };
  return { level: "info", text: `schedule ${name} ${what} ${time}`, fields };
}

/**
 * Shortens a destination for the log. A URL keeps only its scheme and host; `outbox show` prints
 * all of it.
 */
function loggedDestination(deliverTo: string): string {
  return shortened(shownDestination(deliverTo));
}

function outcomeText(outcome: Outcome): string {
  return outcome.kind === "ok" ? "succeeded" : errorLine(outcome.error);
}

/** The message that a line is about. */
interface Subject {
  /** @example "message shop:12 (order to erp)" */
  readonly name: string;
  /** The command that shows the message. */
  readonly show: string;
  readonly fields: LogLine["fields"];
}

function subjectOf(
  { source, dispatch }: { readonly source: string; readonly dispatch: Dispatch },
  sources: Sources,
): Subject {
  const { seq, id, kind, attempt, max_attempts, status, reason_code: reason } = dispatch;
  const destination = loggedDestination(dispatch.deliver_to);
  const naming = namingOf(source, sources);
  const ref = refOf(seq, naming);

  return {
    name: `message ${ref} (${kind} to ${destination})`,
    show: commandFor("show", seq, naming),
    fields: {
      source,
      ref,
      seq,
      id,
      kind,
      deliver_to: destination,
      attempt,
      max_attempts,
      status,
      reason,
    },
  };
}

/** A database that was removed from the settings is identified by its path. */
export function namingOf(source: string, sources: Sources): Naming {
  return sources.find(({ name }) => name === source)?.naming ?? namingByPath(source);
}

/** Returns `source NAME: ` for a line that is not about a message, or "" for the only source. */
function sourcePrefix(source: string, sources: Sources): string {
  return sources.length > 1 || sources[0]?.name !== source ? `source ${source}: ` : "";
}
