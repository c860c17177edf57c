/** Which lines of a long output stay in a job's report. */
import { expect, test } from "bun:test";
import { errorLines } from "../../../../src/jobs/process/error_lines.ts";
import { excerptOfBoth } from "../../../../src/jobs/report/excerpt.ts";

const ROOM = 900;
const FILES = Array.from({ length: 200 }, (_, at) => `data/file-${at}.txt`).join("\n");
const excerpt = (...lines: string[]) => excerptOfBoth([lines.join("\n")], ROOM);

test.each([
  'rsync: [sender] send_files failed to open "/data/a.txt": Permission denied (13)',
  "data/a.txt: open: [Errno 13] Permission denied: 'a.txt'",
  "tar: a.txt: Funktion open fehlgeschlagen: Keine Berechtigung",
  "error: open data/a.txt: permission denied",
  "ERROR 2002 (HY000): Can't connect to server on '127.0.0.1' (115)",
  "Caused by: java.net.ConnectException: Connection refused",
  "KeyError: 'customer_id'",
  "  [cause]: Error: connect ECONNREFUSED 127.0.0.1:80",
  "a.txt: FAILED",
  "not ok 1 - adds tax",
])("%s stays before a long list", (error) => {
  const text = excerpt(FILES, error, FILES);
  expect(text).toStartWith(`…\n${error}\n…`);
  expect(text).toEndWith(FILES.slice(-590));
});

test.each([
  "errors/failed-1.log",
  "new errors/a.txt and error.log",
  "cc -Werror=implicit -c a.c",
  "imported with 0 errors, failed=0, errors: 0",
  "test_error_handling PASSED",
  '    raise ValueError("cannot go on")',
  "    at checkExecSyncError (node:child_process:891:11)",
  "+ curl --fail host",
  "    id integer NOT NULL,",
])("%s is no error", (line) => {
  expect(errorLines(line)).toEqual([]);
});

test("without an error, the end has all the room", () => {
  expect(excerpt(FILES)).toBe(`…${FILES.slice(1 - ROOM)}`);
});

test("only gaps are marked, and an error in the end is not repeated", () => {
  expect(excerpt("error: a", "error: b", "c", "error: d", FILES, "error: a")).toStartWith(
    "…\nerror: b\n…\nerror: d\n…",
  );
  expect(excerpt("error: a", "error: b", FILES)).toStartWith("error: a\nerror: b\n…");
});

test("neither warnings nor the repeats of one error push out another", () => {
  const many = (text: string) => Array.from({ length: 50 }, (_, at) => text.replace("#", `${at}`));
  const warnings = many("warning: cannot use option #");
  const refusals = many("cp: file-#: Permission denied");
  const full = "cp: big: No space left on device";
  const text = excerpt(...warnings, ...refusals.toSpliced(25, 0, full), FILES);
  expect(text).toContain(`${refusals[0]}\n`);
  expect(text).toContain(full);
});

test("a long error keeps its start and its end", () => {
  const error = `ConnectionError: ${"details ".repeat(200)}Connection refused`;
  expect(excerpt(error, FILES)).toMatch(/^ConnectionError: .*….*Connection refused\n…/);
  expect(excerpt(error)).toMatch(/^ConnectionError: [^\n]*…[^\n]{600,}Connection refused$/);
});

test("each stream keeps its own error", () => {
  const text = excerptOfBoth([`error: out\n${FILES}`, `error: err\n${FILES}`], ROOM);
  expect(text).toMatch(/^error: out\n…[^]*\nerror: err\n…/);
});

test("in any room, the excerpt fits, splits no character, and leaves two thirds to the end", () => {
  const lines = Array.from({ length: 40 }, (_, at) => {
    const filler = "😀".repeat((at * 37) % 130);
    return at % 3 === 0 ? `error: ${at} ${filler}` : `${at} ${filler}`;
  });
  const output = lines.join("\n");

  for (let room = 10; room <= 1_000; room += 1) {
    const text = excerptOfBoth([output], room);
    const hasEnd = text.endsWith(output.slice(2 - Math.floor((room * 2) / 3)));
    expect([room, text.length <= room, text.isWellFormed(), hasEnd]).toEqual([
      room,
      true,
      true,
      true,
    ]);
  }
});
