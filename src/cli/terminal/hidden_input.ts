/**
 * Reads answers from a terminal without showing them. Only the echo is turned off, so the terminal
 * still edits the line, and sends Ctrl-C and Ctrl-Z to a calling script too.
 */
import { createInterface } from "node:readline";
import { echoOf } from "../../platform/terminal.ts";
import { writeAll } from "./descriptor.ts";

/**
 * SIGTSTP has no handler. In a script, that would run after the shell has taken the terminal back,
 * and stop the process once more after `fg`.
 */
const ENDING = ["SIGINT", "SIGQUIT", "SIGTERM"] as const;

/** Yields one answer for each question. Ends early at Ctrl-D. */
export async function* askHidden(questions: readonly string[]): AsyncGenerator<string> {
  const echo = echoOf(0);
  let question = "";
  const ask = (before: string): void => {
    echo.hide();
    writeAll(2, Buffer.from(before + question));
  };
  // The shell has turned the echo on, and the terminal has dropped the unfinished line.
  const askAgain = (): void => ask("\r");
  const end = (signal: NodeJS.Signals): void => {
    echo.restore();
    process.off(signal, end).kill(process.pid, signal);
  };
  for (const signal of ENDING) process.on(signal, end);
  process.on("SIGCONT", askAgain);
  const reader = createInterface({ input: process.stdin, terminal: false });
  const lines = reader[Symbol.asyncIterator]();
  try {
    for (question of questions) {
      ask("");
      const line = await lines.next();
      writeAll(2, Buffer.from("\n"));
      if (line.done === true) return;
      yield line.value;
    }
  } finally {
    reader.close();
    echo.restore();
    process.off("SIGCONT", askAgain);
    for (const signal of ENDING) process.off(signal, end);
  }
}
