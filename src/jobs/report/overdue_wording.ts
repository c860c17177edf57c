/** Writes the title, the text and the fields of a job's overdue alert (docs/reference/exec.md). */
import type { Zone } from "../../core/clock.ts";
import { formatDuration } from "../../core/duration.ts";
import { formatTime } from "../../core/time.ts";
import { isTimeLimit, type MonitoredJob } from "../job.ts";
import type { FailedRun, NewAlert } from "../state.ts";

export function alertBody(
  job: MonitoredJob,
  { overdueS, dueAt, failure, armedAt, isMoved }: NewAlert,
  zone: Zone,
): object {
  const title = `${job.label} is overdue`;
  const lines = [
    `${title} on ${job.host.name} at ${formatTime(dueAt, zone)}.`,
    `No run has succeeded for ${formatDuration(overdueS * 1_000)}.`,
  ];
  if (failure !== undefined) lines.push(failureLine(job, failure, zone));
  lines.push("", `A run may be hanging. To check, run \`outbox jobs\` there as ${job.user}.`);

  return {
    title,
    text: lines.join("\n"),
    job: job.label,
    host: job.host.name,
    user: job.user,
    event: "overdue",
    at: dueAt,
    overdue_s: overdueS,
    ...(isMoved && { armed_at: armedAt }),
    ...(failure && {
      failed_at: failure.endedAt,
      exit_code: failure.exitCode,
      signal: failure.signal,
    }),
  };
}

function failureLine(
  job: MonitoredJob,
  { endedAt, exitCode, signal }: FailedRun,
  zone: Zone,
): string {
  const time = formatTime(endedAt, zone);
  if (signal !== null) return `A run was killed by ${signal} at ${time}.`;
  const cause = isTimeLimit(job, exitCode) ? ", because it reached its time limit" : "";
  return `A run failed at ${time} with exit code ${exitCode}${cause}.`;
}
