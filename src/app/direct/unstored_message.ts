/** Gives a request the ID and the envelope that a database would, so that a transport can send it. */
import { envelope } from "../../core/envelope.ts";
import type { CheckedRequest } from "../../core/request.ts";
import type { CommandFields } from "../../core/template.ts";
import type { HostProcess } from "../context.ts";

export function unstoredMessage(
  request: CheckedRequest,
  { clock, entropy }: HostProcess,
): CommandFields {
  const id = entropy.id();
  const createdAt = Math.round(clock.now() * 1_000) / 1_000;
  const payload = envelope({
    signalId: entropy.signalId(),
    createdAt,
    emitterRole: null,
    dispatchId: id,
    kind: request.kind,
    deliverTo: request.deliver_to,
    ackToken: null,
    body: request.body,
  });

  const onlyAttempt = { attempt: 1, max_attempts: 1 };
  return { ...request, ...onlyAttempt, id, payload, ack_token: null, created_at: createdAt };
}
