/** The kinds of outbox's own messages, which `outbox run` must keep delivering. */
import type { ALERT_KIND } from "./alert.ts";
import { REVIVAL_KIND } from "./revival.ts";

/** The kind and the destination of a person's message, unless the settings have others. */
export const DEFAULT_ADDRESS = { kind: "note", to: "me" } as const;

const ALERTS: typeof ALERT_KIND = "dead_letter"; // importing its module would slow down enqueue

export const BUILT_IN_KINDS: readonly string[] = [DEFAULT_ADDRESS.kind, ALERTS, REVIVAL_KIND];
