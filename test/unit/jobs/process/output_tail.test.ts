/** The end of a job's output, as a report quotes it. */
import { expect, test } from "bun:test";
import { OutputTail } from "../../../../src/jobs/process/output_tail.ts";
import { LOST_PART } from "../../../../src/jobs/process/readable.ts";

function filled(output: string, chunkBytes = 65_536): OutputTail {
  const tail = new OutputTail();
  const bytes = Buffer.from(output);
  for (let at = 0; at < bytes.length; at += chunkBytes)
    tail.add(bytes.subarray(at, at + chunkBytes));
  return tail;
}

const tailOf = (output: string, chunkBytes: number) => filled(output, chunkBytes).text();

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
  expect(tailOf(output, 65_000)).toBe(LOST_PART + output.slice(-65_535));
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

const linesOf = (count: number, lineAt: (at: number) => string) =>
  Array.from({ length: count }, (_, at) => `${lineAt(at)}\n`).join("");
const FILES = linesOf(4_000, (at) => `errors/failed_error_page_${at}.html`);

test.each([
  ["file names", (at: number) => `errors/error_${at}.jpg`, "cannot read letters"],
  ["names with spaces", (at: number) => `my error-page ${at}.jpg`, "tar: a: Fehler beim Lesen"],
  ["checksums", (at: number) => `picture_${at}.jpg: OK`, "picture.jpg: FAILED"],
  ["a log", (at: number) => `INFO worker: item=${at} errors=0`, "Connection refused"],
])("an error in the middle of megabytes of %s is kept", (_, lineAt, error) => {
  const lines = linesOf(60_000, lineAt);
  expect(filled(`${lines}${error}\n${lines}`).earlierLines().errors).toEqual([error]);
});

test("an error is kept wherever the cut or a full buffer meets it", () => {
  const error = "tar: letters: Cannot stat";
  for (let shift = -2; shift < error.length + 2; shift += 1)
    for (const [before, after] of [
      [10, 65_536 - shift],
      [393_216 - shift, 70_000],
    ] as const) {
      const tail = filled(`${"\n".padStart(before, "a\n")}${error}${"\na".repeat(after / 2)}`);
      expect([...tail.earlierLines().errors, ...tail.text().split("\n")]).toContain(error);
    }
});

test("a flood of errors leaves its first, its last and a different one", () => {
  const flood = (name: string) => linesOf(15_000, (at) => `cp: ${name}${at}: Permission denied`);
  const { errors } = filled(`${flood("a")}No space left\n${flood("b")}${FILES}`).earlierLines();
  expect(errors[0]).toBe("cp: a0: Permission denied");
  expect(errors).toContain("No space left");
  expect(errors.at(-1)).toBe("cp: b14999: Permission denied");
  expect(errors.length).toBeLessThan(20);
});

test("a label is kept among thousands of others", () => {
  const others = (name: string) => linesOf(2_000, (at) => `cache_key=${name}${at}`);
  const { labels } = filled(`${others("a")}A_PASS=hunter22\n${others("b")}${FILES}`).earlierLines();
  expect(labels).toContain("A_PASS=hunter22");
  expect(labels.length).toBeLessThan(100);
});

test.each([
  ["an argument in a trace", "+ mail 'Hello\nError: hunter22\n'\n"],
  ["a file in an archive", `name${"\0".repeat(400)}\nError: a row\n`],
])("%s is no earlier error", (_, start) => {
  expect(filled(start + FILES).earlierLines().errors).toEqual([]);
});
