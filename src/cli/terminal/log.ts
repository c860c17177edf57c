/** Diagnostics and runner logs: one line per event on stderr, as text or JSON. */
import { createConsola, LogLevels } from "consola/core";
import { escapeControls } from "../../core/text.ts";
import type { LogLine } from "../screens/event_lines.ts";
import { jsonLine } from "../../core/format.ts";
import { type GapLine, gapText } from "./unread_lines.ts";

export interface LogStyle {
  readonly level: LogLine["level"];
  /** `plain`: like the errors of other commands, for the mail that cron sends. */
  readonly format: "plain" | "text" | "json";
}

/**
 * @param now returns epoch seconds
 * @param write writes a line to stderr; `gapLine` formats the warning about dropped lines
 */
export function createLog(
  style: LogStyle,
  now: () => number,
  write: (line: string, gapLine: GapLine) => void,
): (line: LogLine) => void {
  const format = (line: LogLine): string => formatted(line, new Date(now() * 1_000), style.format);
  const gapLine: GapLine = (lines) =>
    format({ level: "warn", text: gapText(lines), fields: { lines } });
  const log = createConsola({
    level: LogLevels[style.level],
    throttle: 0, // otherwise consola drops the sixth equal line within a second
    reporters: [{ log: ({ args }) => write(format(args[0] as LogLine), gapLine) }],
  });
  return (line) => log[line.level](line);
}

function formatted(
  { level, text, fields }: LogLine,
  date: Date,
  format: LogStyle["format"],
): string {
  switch (format) {
    case "plain":
      return escapeControls(`outbox: ${text}`);
    case "text":
      return escapeControls(`${date.toISOString()} ${level.padEnd(5)} ${text}`);
    case "json":
      return jsonLine({ time: date.toISOString(), level, text, ...fields }).trimEnd();
    default:
      return format satisfies never;
  }
}
