/** `ls --watch`: redraws the list at each change, or prints each change as a line of JSON. */
import type { Mark } from "../store/view.ts";
import { Changes } from "../app/changes.ts";
import { listedJson } from "./screens/dispatch_json.ts";
import { interruptedCode } from "./exit.ts";
import { type Filter, selectionIn } from "../app/filters.ts";
import type { Io } from "./terminal/io.ts";
import type { OpenSource } from "./open_sources.ts";
import { jsonLine } from "./terminal/output.ts";

/** How often the ages are redrawn. It is a little less than the heartbeat in `changes.ts`. */
const REDRAWN_MS = 900;

/** @param draw returns the text for a window with so many rows; its lines must fit the width */
export async function watchOnTerminal(
  opened: readonly OpenSource[],
  io: Io,
  draw: (rows: number) => Promise<string>,
): Promise<number> {
  let before = "";
  let width = 0;
  let drawnAtMs = Number.NEGATIVE_INFINITY;
  // After a pause by Ctrl-Z, the lines above the cursor are those of the shell.
  io.interrupts().onContinue(() => {
    before = "";
  });
  const code = await whileWatched(opened, io, async () => {
    // One change may wake this several times. Without a new change, only the ages are redrawn.
    const changes = await Promise.all(opened.map(({ store }) => store.changed()));
    const nowMs = io.clock.monotonicMs();
    if (!changes.includes(true) && nowMs - drawnAtMs < REDRAWN_MS) return;
    drawnAtMs = nowMs;
    const { rows, columns } = io.terminal();
    // One row is left for the cursor.
    const height = Math.max(2, (rows ?? 24) - 1);
    const text = (await draw(height)).split(/(?<=\n)/, height).join("");
    // In a window that got narrower, the old lines may have been wrapped into more lines.
    const isNarrower = (columns ?? 0) < width;
    width = columns ?? 0;
    if (isNarrower) await io.outAsync(`${CLEAR}${redrawn("", text)}`);
    else if (text !== before) await io.outAsync(redrawn(before, text));
    before = text;
  });
  // Ctrl-C makes the terminal forget what it has not shown yet, which may end with `PLAIN`.
  await io.outAsync(PLAIN).catch(() => undefined);
  return code;
}

/** Moves the cursor to the top of the window, and clears the window. */
const CLEAR = "\u001b[H\u001b[J";
/** Ends colours, and lets the terminal wrap lines again. */
const PLAIN = "\u001b[m\u001b[?7h";

/**
 * Returns the text with the escape codes that draw it over the text before. Each line clears only
 * its own rest. A line that is too wide is cut instead of wrapped.
 */
function redrawn(before: string, text: string): string {
  const lines = before.split("\n").length - 1;
  const up = lines === 0 ? "" : `\u001b[${lines}A\r`;
  return `\u001b[?7l${up}${text.replaceAll("\n", "\u001b[K\n")}\u001b[J\u001b[?7h`;
}

/** Prints each message that has changed since the last look, as it is now. */
export async function watchAsJson(
  opened: readonly OpenSource[],
  filter: Filter,
  io: Io,
): Promise<number> {
  const marks = new Map<OpenSource, Mark>();
  return whileWatched(opened, io, async () => {
    for (const source of opened) {
      const selection = selectionIn(filter, source.aheadS);
      let hasMore = true;
      while (hasMore) {
        const { rows, mark, more } = await source.store.moved(selection, marks.get(source) ?? null);
        marks.set(source, mark);
        hasMore = more;
        if (rows.length > 0)
          await io.outAsync(rows.map((row) => jsonLine(listedJson(row, source.naming))).join(""));
      }
    }
  });
}

/** Calls `look` at once and after each possible change, until a signal comes. */
async function whileWatched(
  opened: readonly OpenSource[],
  io: Io,
  look: () => Promise<void>,
): Promise<number> {
  const { stop } = io.interrupts();
  const paths = opened.map(({ path }) => path);
  const changes = new Changes(paths, io.clock, stop);
  try {
    while (!stop.aborted) {
      await look();
      await changes.next();
    }
    return interruptedCode(stop);
  } catch (error) {
    // If nobody reads the output, only a signal ends the wait for a reader.
    if (!stop.aborted) throw error;
    return interruptedCode(stop);
  } finally {
    changes.close();
  }
}
