/** Names the setting that applies to a kind, for hints. */
import type { Settings, Traced } from "./settings.ts";
import { settingName } from "./validators.ts";

/** @example settingFor(settings, "mail", "pace") === "dispatch.routes.mail.pace" */
export function settingFor({ dispatch }: Settings, kind: string, key: Traced): string {
  const isOwn = dispatch.routes.get(kind)?.own.includes(key) === true;
  return settingName(isOwn ? ["dispatch", "routes", kind, key] : ["dispatch", key]);
}
