/** What `outbox send` tells a person at a terminal: where and when the message goes. */
import { basename } from "node:path";
import type { Context } from "../../app/context.ts";
import type { EnqueuedNow } from "../../app/enqueue/enqueue_now.ts";
import { hasRunner } from "../../app/setup/has_runner.ts";
import { isNamedAfter } from "../../app/setup/secret_files.ts";
import { shownDestination } from "../../core/destination.ts";
import { describeUrl, endpointFor } from "../../core/http.ts";
import { refOf } from "../../core/ref.ts";
import type { CheckedRequest } from "../../core/request.ts";
import { escapeControls } from "../../core/text.ts";
import { flagsOf } from "../../diagnostics/fixes.ts";
import { settingFor } from "../../settings/overrides.ts";
import { RECIPES } from "../../settings/recipes.ts";
import {
  hasOwnTransport,
  policyFor,
  type RoutePolicy,
  type Settings,
  type SettingsReadResult,
} from "../../settings/settings.ts";
import { hasExampleRoute, MESSAGES } from "../../settings/skeleton.ts";
import { type Args, placeFlags } from "../args/args.ts";
import type { Io } from "../terminal/io.ts";
import { dueText } from "./agents.ts";

/** Prints one line about a message that was delivered, or is waiting as planned. */
export function printOutcome(
  { kind, deliver_to, not_before }: CheckedRequest,
  { answer, source, refusal, isDelegated, now }: EnqueuedNow,
  settings: Settings,
  io: Io,
): void {
  const message = `Message ${refOf(answer.seq, source.naming)}`;
  const route = isDelegated
    ? `by the runner or worker for kind ${kind}`
    : `through ${routeText(settings, kind, deliver_to)}`;
  const where = `to ${shownDestination(deliver_to)} ${route}`;

  const outcome = (): string => {
    if (refusal === null) return `was sent ${where}`;
    if (refusal === "taken") return `is being sent ${where}`;

    const isLater = (not_before ?? 0) > now;
    if (isLater)
      return `will be sent ${where} ${dueText(answer.next_attempt_at, { now, zone: io.zone })}`;
    if (isDelegated) return `will be sent ${where}`;

    const limit = settingFor(settings, kind, refusal === "too soon" ? "pace" : "per_destination");
    return `will be sent ${where} as soon as ${limit} allows`;
  };
  io.err(escapeControls(`${message} ${outcome()}.`));
}

function routeText(settings: Settings, kind: string, destination: string): string {
  const policy = policyFor(settings, kind);
  const name = hasOwnTransport(policy) ? `the route ${kind}` : "the default route";
  const receiver = policy && receiverOf(policy, destination);
  return receiver === null || receiver.toLowerCase() === kind ? name : `${name} (${receiver})`;
}

/** Names the service or the program, without revealing a secret. */
function receiverOf(policy: RoutePolicy, destination: string): string | null {
  if (hasExampleRoute(policy)) return MESSAGES;
  if (policy.notify_template !== undefined) return basename(policy.notify_template[0] ?? "");

  const endpoint = policy.http && endpointFor(policy.http, destination);
  if (endpoint === undefined || endpoint.url === null) return null;
  const file = "file" in endpoint.url ? endpoint.url.file : "";
  return RECIPES.find(({ name }) => isNamedAfter(name, file))?.title ?? describeUrl(endpoint);
}

export async function warnWithoutRunner(
  loaded: SettingsReadResult,
  context: Context,
  args: Args,
): Promise<void> {
  if (await hasRunner(context, loaded)) return;
  const install = `outbox service cron --install${flagsOf(placeFlags(args))}`;
  context.warn(`no runner is active to send it; run ${install}`);
}
