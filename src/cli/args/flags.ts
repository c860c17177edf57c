/** Flags and words that several commands take, so that each means the same everywhere. */
import { type Arguments, type Flag, type Positional, valueFlag } from "./command.ts";

/** The flags that every command takes, before or after its name. */
export const COMMON: Readonly<Record<string, Flag>> = {
  config: valueFlag("FILE", "Settings file (overrides $OUTBOX_CONFIG)", "Common"),
  db: valueFlag(
    "PATH",
    "SQLite file or PostgreSQL connection URL (overrides $OUTBOX_DB and the settings)",
    "Common",
  ),
  source: valueFlag("NAME", "Use a database from `sources` in the settings", "Common"),
  "allow-shared-dir": {
    type: "boolean",
    description: "Allow a database directory that others can write to",
    group: "Common",
  },
};

export const JSON_FLAG = {
  json: { type: "boolean", description: "Output JSON, one object per line" },
} as const satisfies Arguments;

export const NETWORK_FS = {
  "allow-network-fs": {
    type: "boolean",
    description: "Allow a database on a network file system, where locking is unreliable",
  },
} as const satisfies Arguments;

export const DRY_RUN = {
  "dry-run": { type: "boolean", description: "Show what would change without changing it" },
} as const satisfies Arguments;

/** Describes an ID in the help of every command that takes one. */
export const ID_HELP = "Message number (417, shop:417) or 32-digit hex ID";

export const IDS: Positional = { type: "positional", description: ID_HELP, max: Infinity };

export const ACK_FLAG = {
  type: "boolean",
  description: "Redeliver until the consumer runs `outbox ack`",
  group: "Delivery",
} as const satisfies Flag;

export const ENQUEUE_OUTPUT = {
  quiet: { type: "boolean", description: "Print only warnings and errors" },
  ...JSON_FLAG,
} as const satisfies Arguments;

export const HOLD_SCOPE = {
  to: valueFlag("DEST", "Messages to this destination", "Scope"),
  kind: valueFlag("KIND", "Messages of this kind", "Scope"),
  "ordering-key": valueFlag("KEY", "Messages with this ordering key", "Scope"),
} as const satisfies Arguments;

export const ALL_OR_SCOPE = Object.keys(HOLD_SCOPE).map((flag) => ["all", flag]);
