/** Reads `--at` and `--in` of `outbox send`. */
import { readTime } from "../../app/values.ts";
import { isDuration } from "../../core/duration.ts";
import { OutboxError } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import { orNull } from "../../platform/system.ts";
import type { Io } from "../terminal/io.ts";
import type { Args } from "./args.ts";
import { durationS, readerOf, time } from "./values.ts";

export interface DueTime {
  /** Epoch seconds. */
  readonly at: number | undefined;
  readonly delayS: number | undefined;
}

/** @throws OutboxError `usage` */
export function dueTimeOf(args: Args, io: Io): DueTime {
  refuseSplitValue(args, "in", isDuration);
  refuseSplitValue(args, "at", (text) => isTime(text, io));
  return { at: time(args, "at", io), delayS: durationS(args, "in") || undefined };
}

/** Without its quotes, `--at tomorrow 9am` would send the text "9am" at midnight. */
function refuseSplitValue(args: Args, flag: string, isValid: (text: string) => boolean): void {
  const value = args.text(flag);
  const next = args.wordAfter(flag);
  if (value === undefined || next === undefined || next.trim() === "") return;

  const joined = `${value} ${next}`;
  if (!isValid(joined)) return;
  throw new OutboxError(
    "usage",
    `${quoted(next)} may belong to --${flag} or to the text`,
    `write --${flag} ${quoted(joined)}, or put -- before the text`,
  );
}

function isTime(text: string, io: Io): boolean {
  const reader = { ...readerOf(io), warn: () => undefined };
  const options = { name: "--at", reader, past: false, after: undefined };
  return orNull(() => readTime(text, options)) !== null;
}
