/** `ls --watch`: redraws the list at each change, or prints each change as a line of JSON. */
import { listMessages, type ListOptions, type ListSource } from "../../app/messages/messages.ts";
import type { Inspector } from "../../app/status/surroundings.ts";
import { isTemporary, wakeups, watchMessages } from "../../app/messages/watch.ts";
import { jsonLine } from "../../core/format.ts";
import { escapeControls } from "../../core/text.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import { listedJson } from "./dispatch_json.ts";
import { listTable } from "./list.ts";

/** How often the ages are redrawn. It is a little less than the poll interval of `wakeups`. */
const REDRAWN_MS = 900;

export async function watchTable(
  opened: readonly ListSource[],
  options: ListOptions,
  inspector: Inspector,
  io: Io,
): Promise<void> {
  const { stop } = io.interrupts();
  const empty =
    Object.keys(options.selection).length > 0 ? "No messages match.\n" : "No messages yet.\n";

  let before = "";
  let width = 0;
  let drawnAtMs = Number.NEGATIVE_INFINITY;
  // After a pause by Ctrl-Z, the lines above the cursor are those of the shell.
  io.interrupts().onContinue(() => {
    before = "";
  });

  try {
    for await (const _ of wakeups(opened, { clock: io.clock, stop })) {
      // One change may wake this several times. Without a new change, only the ages are redrawn.
      const changes = await Promise.all(
        opened.map(({ store }) => store.changed().catch(unavailable)),
      );
      const nowMs = io.clock.monotonicMs();
      if (!changes.includes(true) && nowMs - drawnAtMs < REDRAWN_MS) continue;
      drawnAtMs = nowMs;

      const { rows, columns } = io.terminal();
      // One row is left for the cursor.
      const height = Math.max(2, (rows ?? 24) - 1);
      const limit = Math.min(options.limit || height, height - 1);
      const all = await listMessages(opened, { ...options, limit }, inspector).then(
        (listings) => (listings.length > 0 ? listTable(listings, options, io) : empty),
        unavailable,
      );
      const text = all.split(/(?<=\n)/, height).join("");

      // In a window that got narrower, the old lines may have been wrapped into more lines.
      const isNarrower = (columns ?? 0) < width;
      width = columns ?? 0;
      if (isNarrower) await io.outAsync(`${CLEAR}${redrawn("", text)}`);
      else if (text !== before) await io.outAsync(redrawn(before, text));
      before = text;
    }
  } finally {
    // Ctrl-C discards the terminal's pending output, which may include the codes that reset it.
    if (stop.aborted) await io.outAsync(PLAIN).catch(() => undefined);
  }
}

/** Returns the text that replaces the list while a database is unavailable. */
function unavailable(error: unknown): string {
  if (!isTemporary(error)) throw error;
  return `Retrying: ${escapeControls(error.message)}\n`;
}

/** Moves the cursor to the top of the window, and clears the window. */
const CLEAR = "\u001b[H\u001b[J";
/** Ends colours, and lets the terminal wrap lines again. */
const PLAIN = "\u001b[m\u001b[?7h";

/**
 * Adds the escape codes that draw `text` over the previous frame, `before`. Each line erases only
 * what remains to its right. A line that is too wide is truncated instead of wrapped.
 */
function redrawn(before: string, text: string): string {
  const lines = before.split("\n").length - 1;
  const up = lines === 0 ? "" : `\u001b[${lines}A\r`;
  return `\u001b[?7l${up}${text.replaceAll("\n", "\u001b[K\n")}\u001b[J\u001b[?7h`;
}

export async function watchJson(
  opened: readonly ListSource[],
  { selection }: ListOptions,
  io: Io,
): Promise<void> {
  const { stop } = io.interrupts();
  const options = { clock: io.clock, stop, warn: (text: string) => warn(io, text) };
  for await (const batch of watchMessages(opened, selection, options))
    await io.outAsync(batch.map(({ row, naming }) => jsonLine(listedJson(row, naming))).join(""));
}
