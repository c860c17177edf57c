/** Decides to which kind and destination a job's reports and its overdue alert go. */
import type { Context } from "../app/context.ts";
import { DEFAULT_ADDRESS } from "../core/built_in_kinds.ts";
import { sha256 } from "../platform/hash.ts";
import { kindNamedBy } from "../settings/named_routes.ts";
import type { SettingsReadResult } from "../settings/settings.ts";
import type { JobFlags } from "./job.ts";
import type { OverdueAlert, Recipient } from "./state.ts";

export function recipientOf(
  { kind, to }: Pick<JobFlags, "kind" | "to">,
  loaded: SettingsReadResult,
  { inform }: Context,
): Recipient {
  const { defaults } = loaded.settings;
  const selected = kind ?? kindNamedBy(to === undefined ? [] : [to], loaded, inform);
  return {
    kind: selected ?? defaults.kind ?? DEFAULT_ADDRESS.kind,
    to: to ?? defaults.to ?? DEFAULT_ADDRESS.to,
  };
}

/** A destination can be a secret URL, so the state file can compare only its hash. */
export function addressOf({ kind, to }: Recipient): string {
  return sha256(JSON.stringify([kind, to])).slice(0, 16);
}

/**
 * Returns where an alert that is replaced must go. If that is unknown, it takes the usual
 * recipient, because an alert elsewhere is better than none.
 */
export function keptRecipient(
  alert: OverdueAlert,
  usual: Recipient,
  { warn }: Pick<Context, "warn">,
): Recipient {
  if (alert.recipient !== undefined) return alert.recipient;
  if (alert.address !== addressOf(usual))
    warn(
      "the destination of the overdue alert is unknown here, so it gets the usual one " +
        "until the next run with --overdue",
    );
  return usual;
}
