/** Writes the title, the text and the fields of a job's overdue alert (docs/reference/exec.md). */
import type { Zone } from "../../core/clock.ts";
import { formatDuration } from "../../core/duration.ts";
import type { Naming } from "../../core/ref.ts";
import { formatTime } from "../../core/time.ts";
import { forgetCommand } from "../forget_command.ts";
import type { MonitoredJob } from "../job.ts";
import type { FailedRun, NewAlert } from "../state.ts";

export function alertBody(
  job: MonitoredJob,
  { overdueS, dueAt, failure }: NewAlert,
  { zone, naming }: { readonly zone: Zone; readonly naming: Naming },
): object {
  const title = `${job.label} is overdue`;
  const lines = [
    `${title} on ${job.host.name} at ${formatTime(dueAt, zone)}.`,
    `No run has succeeded for ${formatDuration(overdueS * 1_000)}.`,
  ];

  // A job that fails is still scheduled, so it needs a fix and not its removal.
  if (failure === undefined) {
    const advice = "If the job is no longer needed, remove it from its schedule and run:";
    lines.push("", advice, forgetCommand(job.label, job.keyHost, naming));
  } else lines.push(failureLine(failure, zone));

  return {
    title,
    text: lines.join("\n"),
    job: job.label,
    host: job.host.name,
    user: job.user,
    event: "overdue",
    at: dueAt,
    overdue_s: overdueS,
    ...(failure && {
      failed_at: failure.endedAt,
      exit_code: failure.exitCode,
      signal: failure.signal,
    }),
  };
}

function failureLine({ endedAt, exitCode, signal }: FailedRun, zone: Zone): string {
  const time = formatTime(endedAt, zone);
  if (signal !== null) return `A run was killed by ${signal} at ${time}.`;
  return `A run failed at ${time} with exit code ${exitCode}.`;
}
