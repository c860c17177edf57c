import { describe, expect, test } from "bun:test";
import { lineFor } from "../../../../src/cli/screens/event_lines.ts";
import type { Dispatch } from "../../../../src/core/dispatch.ts";

const SOURCES = [{ name: "default", naming: { source: null, flags: "" } }];

function expired(deliverTo: string): Parameters<typeof lineFor>[0] {
  const dispatch = {
    seq: 7,
    kind: "note",
    deliver_to: deliverTo,
    status: "expired",
    reason_summary: "its time was over",
  } as Dispatch;
  return { kind: "ended", source: "default", dispatch };
}

describe("the log", () => {
  test("shows only the scheme and host of a URL, because the rest is often a secret", () => {
    const deliverTo = "https://hooks.example.com/T01/secret";
    const about = { source: "default", deliverTo };
    const lines = [
      lineFor(expired(deliverTo), SOURCES),
      lineFor({ kind: "circuit open", ...about, cooldownMs: 60_000, error: "exit 1" }, SOURCES),
      lineFor({ kind: "circuit closed", ...about }, SOURCES),
    ];
    expect(lines[0]?.text).toMatch(
      /\b7 .*to https:\/\/hooks\.example\.com\)? .*expired: its time was over/,
    );
    for (const line of lines) {
      expect(JSON.stringify(line)).not.toContain("secret");
      expect(line.fields["deliver_to"]).toBe("https://hooks.example.com");
    }
  });

  test("cuts a destination that is as long as a page", () => {
    const { text, fields } = lineFor(expired("x".repeat(8_000)), SOURCES);
    expect(text.length).toBeLessThan(2_000);
    expect(String(fields["deliver_to"]).length).toBeLessThan(2_000);
  });
});
