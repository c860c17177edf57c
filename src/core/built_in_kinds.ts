/** The kinds of outbox's own messages, which `outbox run` must keep delivering. */
import { ALERT_KIND } from "./alert.ts";
import { REVIVAL_KIND } from "./revival.ts";

export const BUILT_IN_KINDS: readonly string[] = ["note", ALERT_KIND, REVIVAL_KIND];
