/** The end of a job's output, as a report quotes it. */
import { expect, test } from "bun:test";
import { LOST_START, OutputTail } from "../../../../src/jobs/process/output_tail.ts";

function tailOf(output: string, chunkBytes: number): string {
  const tail = new OutputTail();
  const bytes = Buffer.from(output);
  for (let at = 0; at < bytes.length; at += chunkBytes)
    tail.add(bytes.subarray(at, at + chunkBytes));
  return tail.text();
}

test.each([
  ["colours", "\u001b[1;31mbäd\u001b[0m\n", "bäd"],
  ["a progress line", "a\n10% done\r99% done\r\u001b[Kerror\n", "a\nerror"],
  ["CR LF", "a\r\nb\r\r\nc\r", "a\nb\nc"],
  ["a spinner", "wait |\b/\b-\bok", "wait ok"],
  ["a move to the first column", "1%\u001b[2K\u001b[1G2%", "2%"],
  ["redrawn lines", "x\na 1%\nb 1%\n\u001b[2Aa 9%\nb 9%\n", "x\na 9%\nb 9%"],
  ["control characters", "a\nb\0\u0007\tc", "a\nb\tc"],
])("%s leave only the final text", (_, output, text) => {
  expect([tailOf(output, 1), tailOf(output, 999)]).toEqual([text, text]);
});

test.each([4_096, 3_000_000])(
  "megabytes of progress keep the line before, in chunks of %d",
  (size) => {
    expect(tailOf(`error\n${"\r42% done".repeat(400_000)}\nend\n`, size)).toBe(
      "error\n42% done\nend",
    );
  },
);

test("a long output keeps an unbroken end", () => {
  const output = Array.from({ length: 400_000 }, (_, at) => at).join("\n");
  expect(tailOf(output, 65_000)).toBe(LOST_START + output.slice(-65_535));
});

test("only a line that has lost its beginning is marked", () => {
  const lines = "1234567\n".repeat(9_000);
  expect(tailOf(lines, 999)).toBe(lines.slice(-65_536, -1));
  expect(tailOf(`a\n${"x".repeat(30_000)}\nb`, 999)).toMatch(/^a\n\uffffx+\nb$/);
});

const LOG = "a line of a log\n".repeat(100_000);

test.each([
  ["gzip", Buffer.from(Bun.gzipSync(LOG)), true],
  ["an archive that ends in a text file", Buffer.from(`name${"\0".repeat(400)}${LOG}`), true],
  ["a log that ends in an archive", Buffer.from(`${LOG}name${"\0".repeat(400)}row`), true],
  ["a log with a stray NUL", Buffer.from(`${LOG}a\0b\n`), false],
  ["Latin-1", Buffer.from("échec à côté\n", "latin1"), false],
  ["colours and a bell", Buffer.from("\u001b[1m\u000f\u0007\b\r\n"), false],
  ["no output", Buffer.alloc(0), false],
])("whether %s is binary", (_, bytes, isBinary) => {
  const tail = new OutputTail();
  tail.add(bytes);
  expect(tail.isBinary()).toBe(isBinary);
});
