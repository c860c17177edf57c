/** Names the setting that applies to a kind, for hints. */
import type { Settings } from "./settings.ts";
import { settingName } from "./validators.ts";

const OWN = {
  timeout: "hasOwnTimeout",
  pace: "paceMs",
  per_destination: "perDestination",
} as const;

/** @example settingFor(settings, "mail", "pace") === "dispatch.routes.mail.pace" */
export function settingFor({ dispatch }: Settings, kind: string, key: keyof typeof OWN): string {
  const isOwn = dispatch.routes.get(kind)?.[OWN[key]] !== undefined;
  return settingName(isOwn ? ["dispatch", "routes", kind, key] : ["dispatch", key]);
}
