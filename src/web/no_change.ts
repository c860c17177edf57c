/** Says why an operation would change nothing. */
import { scopeText } from "../app/operator/operation_text.ts";
import type {
  MessageChangeByFilter,
  Operation,
  ResumeOperation,
} from "../app/operator/operations.ts";
import { escapeControls } from "../core/text.ts";
import { erasesOwner } from "../store/batches.ts";
import { isEverything } from "../store/operations.ts";

/** @param hasRefusals whether messages match but are left alone, for which notes give reasons */
export function whyNoChange(operation: Operation, hasRefusals: boolean): string {
  if (operation.verb === "resume") return escapeControls(whyNoResume(operation));
  if (operation.verb === "seen") return "No dead letter or expired message is still unseen.";
  if (!("filter" in operation)) return "No selected message allows this change.";
  return hasRefusals ? "Every matching message would be left unchanged." : whyNoMatch(operation);
}

function whyNoResume({ scope, only, force }: ResumeOperation): string {
  if (isEverything(scope)) return `There is no hold${force ? "" : " on all messages"} any more.`;
  return only === "circuit"
    ? `No circuit breaker or rate limit pause is stopping the ${scopeText(scope)} any more.`
    : `There is no hold on the ${scopeText(scope)} any more.`;
}

/** A list can show messages that its button does not select, so this names what the verb takes. */
function whyNoMatch(operation: MessageChangeByFilter): string {
  const { verb, filter } = operation;
  const [status] = filter.status ?? [];
  if (verb === "cancel") return "No waiting message matches the filters.";
  if (verb === "purge") {
    const takesOnlyFinished = status === undefined && !erasesOwner(operation, filter);
    return `No ${takesOnlyFinished ? "finished " : ""}message matches the filters.`;
  }

  if (filter.failing === true) return "No failing message matches the filters.";
  if (status === undefined || status === "expired")
    return (
      `No ${status ?? "dead-lettered or expired"} message matches the filters. ` +
      "A retry leaves out cancelled and replaced messages, unless you filter by that reason."
    );
  return "No message that can be retried matches the filters.";
}
