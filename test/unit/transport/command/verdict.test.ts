import { describe, expect, test } from "bun:test";
import { type CommandExit, verdict } from "../../../../src/transport/command/verdict.ts";

const OPTIONS = { timeoutMs: 10_000, permanentExitCodes: [64, 77] };

function ending(change: Partial<CommandExit> = {}): CommandExit {
  return {
    exit: 0,
    signal: null,
    stopped: null,
    durationMs: 12,
    head: "h",
    tail: "t",
    stderr: "",
    lastLine: "",
    endedAt: 1_797_508_800,
    ...change,
  };
}

describe("verdict()", () => {
  const table: readonly [string, Partial<CommandExit>, string, string | null][] = [
    ["exit 0", {}, "ok", null],
    ["exit 0 with stderr", { stderr: "warning" }, "ok", null],
    ["exit 3", { exit: 3 }, "failed", "exit 3"],
    ["exit 3 with stderr", { exit: 3, stderr: "no route" }, "failed", "no route"],
    ["a permanent exit code", { exit: 64 }, "rejected", "exit 64"],
    [
      "a permanent exit code with stderr",
      { exit: 77, stderr: "not for you" },
      "rejected",
      "not for you",
    ],
    ["a signal", { exit: null, signal: "SIGKILL" }, "failed", "signal SIGKILL"],
    ["a signal with stderr", { exit: null, signal: "SIGSEGV", stderr: "oops" }, "failed", "oops"],
    [
      "a timeout",
      { exit: null, signal: "SIGTERM", stopped: "timeout" },
      "failed",
      "timed out after 10s",
    ],
    [
      "a timeout answered with exit 0",
      { exit: 0, stopped: "timeout" },
      "failed",
      "timed out after 10s",
    ],
    [
      "a timeout answered with a permanent code",
      { exit: 64, stopped: "timeout" },
      "failed",
      "timed out after 10s",
    ],
    [
      "a timeout with stderr",
      { exit: 1, stopped: "timeout", stderr: "Terminated" },
      "failed",
      "timed out after 10s",
    ],
    [
      "a timeout that nothing could end",
      { exit: null, stopped: "timeout" },
      "failed",
      "timed out after 10s",
    ],
    [
      "a shutdown",
      { exit: 0, stopped: "kill" },
      "failed",
      "stopped by the runner before it finished",
    ],
  ];
  test.each(table)("of %s", (_, change, kind, error) => {
    const outcome = verdict(ending(change), OPTIONS);
    expect([outcome.kind, "error" in outcome ? outcome.error : null] as const).toEqual([
      kind as typeof outcome.kind,
      error,
    ]);
  });
  test("reports the exit, duration and output", () => {
    expect(verdict(ending({ exit: 3 }), OPTIONS)).toEqual({
      kind: "failed",
      report: { exit: 3, signal: null, durationMs: 12, head: "h", tail: "t" },
      error: "exit 3",
      retryAfterMs: null,
    });
  });
  test("cuts the error to 2,000 characters, never through a surrogate pair", () => {
    const outcome = verdict(ending({ exit: 1, stderr: `${"x".repeat(1_999)}😀` }), OPTIONS);
    expect(outcome.kind === "failed" && outcome.error).toBe("x".repeat(1_999));
  });
  test.each([
    ["retry-after: 90s", 90_000],
    ["Retry-After:1h30m", 5_400_000],
    ["retry-after: 0", null],
    ["retry-after: 0s", null],
    ["retry-after: -5", null],
    // As the header of HTTP has it.
    ["retry-after: 600", 600_000],
    ["Retry-After:0.35", 350],
    ["Retry-After: Thu, 17 Dec 2026 12:10:00 GMT", 600_000],
    ["Retry-After: Thu, 17 Dec 2026 11:00:00 GMT", null],
    ["Retry-After: Thu, 17 Dec 2026 12:00:00 GMT", null],
    ["Retry-After: Thursday, 17-Dec-26 12:10:00 GMT", 600_000],
    ["Retry-After: Sunday, 06-Nov-94 08:49:37 GMT", null],
    ["Retry-After: Thu Dec 17 12:10:00 2026", 600_000],
    ["Retry-After: Fri Jan  1 12:00:00 2027", 15 * 86_400_000],
    ["Retry-After: Thu, 17 Dec 2026 23:59:60 GMT", 43_200_000],
    ["Retry-After: Tue, 30 Feb 2027 12:00:00 GMT", null],
    ["Retry-After: Thu, 17 Foo 2027 12:00:00 GMT", null],
    ["Retry-After: Thu, 37 Dec 2026 11:00:00 GMT", null],
    ["retry-after: 2026-12-17T12:10:00Z", 600_000],
    ["retry-after: 2pm (Europe/Berlin)", 3_600_000],
    ["retry-after: 2pm", null],
    ["retry-after: 1.2.3", null],
    ["retry-after:", null],
    ["retry-after: soon", null],
    ["please retry-after: 90s", null],
    ["", null],
  ])("takes the wait that a failed command asks for: %p", (lastLine, retryAfterMs) => {
    for (const failure of [
      { exit: 1 },
      { exit: null, signal: "SIGTERM" },
      { stopped: "timeout" },
    ] as const)
      expect(verdict(ending({ ...failure, lastLine }), OPTIONS)).toMatchObject({
        kind: "failed",
        retryAfterMs,
      });
  });
  test("has no retry delay for a command that succeeded or was permanently rejected", () => {
    for (const exit of [0, 64])
      expect(verdict(ending({ exit, lastLine: "retry-after: 1s" }), OPTIONS)).not.toHaveProperty(
        "retryAfterMs",
      );
  });
});
