/** Makes one attempt through the transport of a message's route. */
import type { Claim } from "../../core/claim.ts";
import type { Outcome } from "../../core/dispatch.ts";
import { duringStop } from "../../core/refund.ts";
import { NO_ROUTE, type Route } from "../plan.ts";
import type { Signals } from "../signals.ts";

interface AttemptDeps {
  /** Path or connection URL of the database. */
  readonly database: string;
  readonly signals: Pick<Signals, "stop" | "kill" | "now">;
}

/** Never rejects: whatever goes wrong is an outcome. */
export async function attempt(
  claim: Claim,
  route: Route | null,
  { database, signals }: AttemptDeps,
): Promise<Outcome> {
  if (route === null) return { kind: "unresolvable", error: NO_ROUTE };

  const { transport, timeoutMs } = route;
  try {
    const fault = transport.check();
    if (fault !== null) return { kind: "fault", error: fault };
    const error = transport.checkDestination?.(claim.deliver_to) ?? null;
    if (error !== null) return { kind: "fault", error, destinationOnly: true };

    const options = { database, timeoutMs, abort: signals.kill, force: signals.now };
    const outcome = await transport.send(claim, options);
    return signals.stop.aborted ? duringStop(outcome) : outcome;
  } catch (thrown) {
    // A transport throws only for a malformed message.
    const reason = thrown instanceof Error ? thrown.message : String(thrown);
    return { kind: "rejected", report: null, error: `invalid message: ${reason}` };
  }
}
