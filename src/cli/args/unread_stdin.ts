/** Warns if `enqueue` ignores input that was probably meant as the message. */
import { endpointFor, sentFields } from "../../core/http.ts";
import type { CheckedRequest } from "../../core/request.ts";
import { placeholdersIn } from "../../core/template.ts";
import { policyFor, type Settings } from "../../settings/settings.ts";
import { isPipedByPerson } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import type { Args } from "./args.ts";

/** With one of these flags, an unread stdin is probably that of a `while read` loop. */
const BODY_FLAGS = ["body", "body-file", "text", "text-file", "batch"];

export function warnOfUnreadStdin(
  requests: readonly CheckedRequest[],
  args: Args,
  io: Io,
  settings: Settings,
): void {
  if (BODY_FLAGS.some((flag) => args.text(flag) !== undefined)) return;
  // Cron gives every job a closed pipe as stdin, and mails each warning. So a script is warned only
  // if input is waiting and the route sends the message's text.
  const isMistake =
    isPipedByPerson(io) ||
    (requests.some((request) => sendsText(settings, request)) && io.hasUnreadStdin?.() === true);
  if (isMistake)
    warn(
      io,
      "stdin is not read, so the message is empty; use --text-file - or, for JSON, --body-file -",
    );
}

function sendsText(settings: Settings, { kind, deliver_to }: CheckedRequest): boolean {
  const policy = policyFor(settings, kind);
  if (policy === null) return false;
  if (policy.http === undefined)
    return policy.stdin === "text" || placeholdersIn(policy.notify_template ?? []).includes("text");
  const endpoint = endpointFor(policy.http, deliver_to);
  return (endpoint === undefined ? [] : sentFields(endpoint)).some(
    ({ placeholder, keys }) => placeholder === "text" || keys?.[0] === "text",
  );
}
