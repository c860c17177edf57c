/** `outbox.inbox`: checks the arguments of its calls, which each engine then carries out. */
import { consumerProblem } from "../core/request.ts";
import type { InboxClaim } from "../store/inbox.ts";
import type { OutboxInbox } from "./api.ts";
import { bad, nameOf, refOf } from "./arguments.ts";
import { type Backend, within } from "./backend.ts";

export function createInbox(backend: Backend): OutboxInbox {
  const record = (tx: unknown, consumer: string, id: string): boolean | Promise<boolean> =>
    within(backend.join(tx), (joined) => joined.record(checkedConsumer(consumer), fullId(id)));
  return {
    record: record as OutboxInbox["record"],
    begin: async (consumer, id) => backend.inbox.begin(checkedConsumer(consumer), fullId(id)),
    complete: async (claim) => backend.inbox.complete(checkedClaim(claim)),
    abandon: async (claim) => backend.inbox.abandon(checkedClaim(claim)),
  };
}

function checkedConsumer(consumer: string): string {
  const problem =
    typeof consumer === "string"
      ? consumerProblem(consumer)
      : `must be a string, not ${nameOf(consumer)}`;
  if (problem !== null) throw bad(`consumer ${problem}`);
  return consumer;
}

/** Refuses a message's number, because the message may come from another database. */
function fullId(id: string): string {
  const ref = refOf(id);
  if (ref !== null && "id" in ref) return ref.id;
  throw bad(`invalid message ID "${id}": expected 32 hex digits or a UUID`);
}

function checkedClaim(claim: InboxClaim): InboxClaim {
  const isClaim =
    typeof claim === "object" &&
    claim !== null &&
    [claim.consumer, claim.dispatch_id, claim.token].every((part) => typeof part === "string");
  if (!isClaim) throw bad("invalid claim", "pass the claim returned by inbox.begin()");
  return claim;
}
