/**
 * Reads answers from a terminal without showing them. Only the echo is turned off, so the terminal
 * still edits the line, and sends Ctrl-C and Ctrl-Z to a calling script too.
 */
import { createInterface } from "node:readline";
import { OutboxError } from "../../core/errors.ts";
import { echoOf } from "../../platform/terminal.ts";
import { writeAll } from "./descriptor.ts";
import type { Interrupts } from "./io.ts";

/** Linux drops the rest of a line after this many bytes. */
const LONGEST_LINE = 4_095;

/**
 * Yields one answer for each question. Ends early at Ctrl-D. Bun restores the terminal's modes if
 * SIGINT or SIGTERM ends the process. SIGTSTP has no handler: in a script, that would run after the
 * shell has taken the terminal back, and stop the process once more after `fg`.
 * @throws OutboxError `data` or `io`
 */
export async function* askHidden(
  questions: readonly string[],
  onContinue: Interrupts["onContinue"],
): AsyncGenerator<string> {
  const echo = echoOf(0);
  let question = "";
  const ask = (before: string): void => {
    echo.hide();
    writeAll(2, Buffer.from(before + question));
  };
  // After Ctrl-Z and `fg`, the question is asked again: the shell has turned the echo back on, and
  // the terminal has dropped the unfinished line.
  onContinue(() => {
    if (question !== "") ask("\r");
  });

  const reader = createInterface({ input: process.stdin, terminal: false });
  const lines = reader[Symbol.asyncIterator]();
  try {
    for (question of questions) {
      ask("");
      const line = await lines.next();
      writeAll(2, Buffer.from("\n"));
      if (line.done === true) return;
      if (Buffer.byteLength(line.value) >= LONGEST_LINE)
        throw new OutboxError("data", "the answer is too long for a terminal", "pass it on stdin");
      yield line.value;
    }
  } finally {
    reader.close();
    echo.restore();
    question = "";
  }
}
