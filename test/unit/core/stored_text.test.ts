/**
 * Pins the stored markers. The literals here are what released programs write and read, so a
 * failure means that the code must be changed back, not the test.
 */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { errorLine, truncateError } from "../../../src/core/error_line.ts";
import {
  isTimeout,
  isTimeoutSummary,
  timeoutError,
  timeoutSummary,
  vanishedAttemptIn,
  vanishedSummary,
  withNextStep,
  withoutNextStep,
} from "../../../src/core/stored_text.ts";
import { RAISED } from "../../../src/store/raised_errors.ts";

test("a timeout is marked in last_error and in reason_summary", () => {
  expect(timeoutError(10_000)).toBe("timed out after 10s");
  expect(timeoutSummary(2, 8)).toBe("attempt 2 of 8 timed out");
  const errors = ["timed out after 10s: any words", "exit 1: timed out after 10s", null];
  expect(errors.map(isTimeout)).toEqual([true, false, false]);
  const summaries = ["attempt 12 of 149 timed out; any words", "attempt 2 of 8 failed"];
  expect(summaries.map(isTimeoutSummary)).toEqual([true, false]);
});

test("the next step is cut from a summary, whatever its words", () => {
  expect(withNextStep("this", "that")).toBe("this; that");
  expect(["this; that; more", "this;that"].map(withoutNextStep)).toEqual(["this", "this;that"]);
});

test("a summary names the attempt whose runner vanished", () => {
  expect(vanishedSummary("3")).toBe("the runner of attempt 3 vanished");
  expect(vanishedSummary("3", "8")).toBe("the runner of attempt 3 of 8 vanished");
  const summaries = [
    "any words; the runner of attempt 13 vanished",
    "the runner of attempt 8 of 9 vanished",
    "attempt 2 of 8",
  ];
  expect(summaries.map(vanishedAttemptIn)).toEqual(["13", "8", null]);
});

test("a truncated error keeps its error line after a marker", () => {
  expect(truncateError(`${"x".repeat(100)}\nError: no`, 40)).toEndWith("x\n[truncated]\nError: no");
  expect(errorLine("start\n[truncated]\nany words")).toStartWith("any words");
});

test.each([
  ["sqlite", RAISED.prefix + RAISED.alreadyHandled, "dispatch: this message is handled already"],
  ["postgres", RAISED.sequenceBehind, "because its seq"],
  ["postgres", RAISED.bodyLimit, "max_body_bytes"],
  ["postgres", RAISED.otherRole, "another role enqueued"],
])("the SQL of %s raises an error with %j", (engine, marker, released) => {
  expect(marker).toBe(released);
  const cwd = join(import.meta.dir, "../../../src/store", engine);
  const files = [...new Bun.Glob("**/*.sql").scanSync({ cwd, absolute: true })];
  const sql = files.map((file) => readFileSync(file, "utf8")).join("\n");
  expect(sql).toMatch(new RegExp(`'[^'\\n]*${marker}[^'\\n]*'`));
});
