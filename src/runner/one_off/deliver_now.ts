/** Sends the message of `enqueue --now` in the process that enqueued and claimed it. */
import type { Moment } from "../../core/clock.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import type { OutboxError } from "../../core/errors.ts";
import { startClaims } from "../claims/start.ts";
import type { SourceSpec } from "../deps.ts";
import type { Plan } from "../plan.ts";
import { type OneOffDeps, oneOffSource, runToEnd } from "./loop.ts";

export interface DeliverNowDeps extends Omit<OneOffDeps, "plan"> {
  readonly source: SourceSpec;
  readonly plan: Plan;
  readonly beforeClaim: Moment;
}

/**
 * Sends a claimed message and writes its outcome. Never rejects because of the database.
 * @returns the error that kept the outcome from being written; null when it is written
 */
export async function deliverNow(
  claim: Dispatch,
  { source: spec, plan, beforeClaim, ...deps }: DeliverNowDeps,
): Promise<OutboxError | null> {
  const source = oneOffSource(spec, { ...deps, plan: () => plan });
  await startClaims(source, plan, [claim], beforeClaim);

  return runToEnd(source, {
    afterVisit: () => source.deps.notices.flush(source.isAnswering ? [source] : []),
    ending: () => "done",
    dueInMs: () => Infinity,
  });
}
