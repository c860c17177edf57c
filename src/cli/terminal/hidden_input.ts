/** Reads answers from a terminal without showing them. */
import { createInterface } from "node:readline";
import { writeAll } from "./descriptor.ts";

/** Yields one answer for each question. Ends early at Ctrl-C or Ctrl-D. */
export async function* askHidden(questions: readonly string[]): AsyncGenerator<string> {
  // Without an output, readline turns off the terminal's echo and draws nothing itself.
  const reader = createInterface({ input: process.stdin, terminal: true, historySize: 0 });
  // It stays paused after Ctrl-Z and fg, and the process would end.
  reader.on("SIGCONT", () => reader.resume());
  const lines = reader[Symbol.asyncIterator]();
  try {
    for (const question of questions) {
      writeAll(2, Buffer.from(question));
      const line = await lines.next();
      writeAll(2, Buffer.from("\n"));
      if (line.done === true) return;
      yield line.value;
    }
  } finally {
    reader.close();
  }
}
