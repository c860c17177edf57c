/** Shell lines and outcomes for the tests of an unread stdin. */
import { expect } from "bun:test";
import type { Result } from "../../support/home.ts";
import type { Workstation } from "../../support/workstation.ts";

export const ALARM = "outbox enqueue --quiet --kind any --to me --title down";

export const NOT_READ =
  /^outbox: stdin is not read, so the message has no text.*outbox send.*--text-file -.*\n$/;

/** Returns a line of sh that pipes two lines to a program, which starts once they are written. */
export function pipeline(program: string): string {
  return connected("{ printf 'a\\nb\\n'; : > sync; }", ": < sync", program);
}

/** Returns a line of sh that runs a program behind a pipe, which stays open and empty meanwhile. */
export function slowPipeline(program: string): string {
  return connected("cat sync", "exec 3> sync", program);
}

/** The reader starts only when `prepare` has shown that the writer is ready. */
function connected(writer: string, prepare: string, program: string): string {
  return `mkfifo sync; ${writer} | { ${prepare}; exec ${program}; }`;
}

/** @param outcome `warned` or `stored` */
export function expectOutcome(
  home: Workstation,
  { code, stderr }: Pick<Result, "code" | "stderr">,
  outcome: string,
): void {
  expect(stderr).toMatch(outcome === "warned" ? NOT_READ : /^$/);
  expect([code, home.rows().length]).toEqual([0, 1]);
}
