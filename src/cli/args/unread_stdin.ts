/** Refuses an empty message if its text was probably piped to `enqueue`. */
import { OutboxError } from "../../core/errors.ts";
import { endpointFor, sentFields } from "../../core/http.ts";
import type { CheckedRequest } from "../../core/request.ts";
import { placeholdersIn } from "../../core/template.ts";
import { policyFor, type Settings, type SettingsReadResult } from "../../settings/settings.ts";
import { isPipedByPerson } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import type { Args } from "./args.ts";

/** With one of these flags, an unread stdin is probably that of a `while read` loop. */
const BODY_FLAGS = ["body", "body-file", "text", "text-file", "batch"];

/** How long a pipe may stay silent. Under ssh, stdin is open and never gets data. */
const WAIT_MS = 200;

/** @throws OutboxError `usage` */
export function refuseUnreadStdin(
  requests: readonly CheckedRequest[],
  args: Args,
  io: Io,
  { settings, wrong }: SettingsReadResult,
): void {
  if (BODY_FLAGS.some((flag) => args.text(flag) !== undefined)) return;
  if (io.isStdinFromRunner?.() === true) return;

  // Invalid settings may hide the route.
  const maySendText = wrong !== null || requests.some((request) => sendsText(settings, request));
  if (maySendText && io.hasUnreadStdin?.(WAIT_MS) === true)
    throw new OutboxError(
      "usage",
      "stdin has data that enqueue does not read, so the text would be empty; nothing was stored",
      "use --text-file - to send the data, or --text '' to send no text",
    );

  // A slow command looks like a silent stdin, but a pipe at a terminal was typed on purpose.
  if (isPipedByPerson(io))
    warn(io, "stdin is not read; use --text-file - or, for JSON, --body-file -");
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
