/** Flags and words that several commands take, so that each means the same everywhere. */
import type { Arguments, Flag, Positional } from "./command.ts";

/** The flags that every command takes, before or after its name. */
export const COMMON: Readonly<Record<string, Flag>> = {
  config: {
    type: "string",
    valueHint: "FILE",
    description: "Settings file, instead of $OUTBOX_CONFIG and the usual places",
    group: "Common",
  },
  db: {
    type: "string",
    valueHint: "PATH",
    description:
      "Database, instead of $OUTBOX_DB and the settings: a file, or postgres://USER@HOST/DB",
    group: "Common",
  },
  source: {
    type: "string",
    valueHint: "NAME",
    description: "Database by its name under `sources` in the settings",
    group: "Common",
  },
  "allow-shared-dir": {
    type: "boolean",
    description: "Accept a database in a directory that others may write",
    group: "Common",
  },
};

export const JSON_FLAG = {
  json: { type: "boolean", description: "Print JSON, one object a line" },
} as const satisfies Arguments;

export const NETWORK_FS = {
  "allow-network-fs": {
    type: "boolean",
    description: "Accept a database on a network file system, where locks may fail",
  },
} as const satisfies Arguments;

export const DRY_RUN = {
  "dry-run": { type: "boolean", description: "Say what would change, change nothing" },
} as const satisfies Arguments;

/** Describes an ID in the help of every command that takes one. */
export const ID_HELP = "417 or shop:417, as ls prints it, or 32 hex digits";

export const IDS: Positional = { type: "positional", description: ID_HELP, max: Infinity };

/** The IDs of a command that also accepts a filter instead. */
export const IDS_OR_FILTER: Positional = { ...IDS, required: false };

export const FILTERS = {
  status: {
    type: "string",
    multiple: true,
    valueHint: "STATUS",
    description: "pending, delivering, delivered, acked, dead_letter, expired, cancelled, replaced",
    group: "Filters",
  },
  kind: {
    type: "string",
    multiple: true,
    valueHint: "KIND",
    description: "This kind",
    group: "Filters",
  },
  to: {
    type: "string",
    multiple: true,
    valueHint: "DEST",
    description: "This destination",
    group: "Filters",
  },
  "dedup-key": {
    type: "string",
    multiple: true,
    valueHint: "KEY",
    description: "This deduplication key",
    group: "Filters",
  },
  "ordering-key": {
    type: "string",
    multiple: true,
    valueHint: "KEY",
    description: "This ordering key",
    group: "Filters",
  },
  reason: {
    type: "string",
    multiple: true,
    valueHint: "WORD",
    description: "Reason of the last move, for example max_attempts",
    group: "Filters",
  },
  since: {
    type: "string",
    valueHint: "T",
    description: "Last moved at or after this time, or within this long: 2h",
    group: "Filters",
  },
  before: {
    type: "string",
    valueHint: "T",
    description: "Last moved before this time, or longer ago than this",
    group: "Filters",
  },
} as const satisfies Arguments;

/**
 * The flags that choose messages without IDs. A command without IDs and without these flags changes
 * nothing.
 */
export const FILTERS_OR_ALL = {
  ...FILTERS,
  source: {
    type: "string",
    multiple: true,
    valueHint: "NAME",
    description: "Database by its name under `sources` in the settings; several for a filter",
    group: "Common",
  },
  all: { type: "boolean", description: "All messages that can be changed so", group: "Filters" },
} as const satisfies Arguments;

export const ACK_FLAG = {
  type: "boolean",
  description: "Send again until the receiver acknowledges",
  group: "Bounds",
} as const satisfies Flag;

export const ENQUEUE_OUTPUT = {
  quiet: { type: "boolean", description: "Print no id: cron would mail it. Warnings are printed" },
  ...JSON_FLAG,
} as const satisfies Arguments;

export const FILTER_HELP = [
  "A filter changes what is there when it begins, in small steps beside whatever else works. Exit 0 also when nothing matches, 1 when something that matches was refused. Interrupted, it ends between two steps and says how many were changed.",
];

export const FORCE = {
  force: { type: "boolean", description: "Also change a message that is leased to a runner" },
} as const satisfies Arguments;

export const LEASE_HELP =
  "A message stays leased for a while after its runner is killed. --force revokes the lease. It does not stop a command that is still running, and that command's result is discarded.";

export const HOLD_SCOPE = {
  to: {
    type: "string",
    valueHint: "DEST",
    description: "Messages to this destination",
    group: "What",
  },
  kind: { type: "string", valueHint: "KIND", description: "Messages of this kind", group: "What" },
  "ordering-key": {
    type: "string",
    valueHint: "KEY",
    description: "Messages of this ordering key",
    group: "What",
  },
} as const satisfies Arguments;

const LIMITS = "Limits of --check";

export const METRICS_FLAGS = {
  prometheus: {
    type: "boolean",
    description: "In the text format of Prometheus, for node_exporter's textfile directory",
  },
  check: { type: "boolean", description: "Print only problems or exceeded limits" },
  "max-age": {
    type: "string",
    valueHint: "D",
    description: "Nothing has been due for longer",
    group: LIMITS,
  },
  "max-dead": {
    type: "string",
    valueHint: "N",
    description: "No more dead letters than these",
    group: LIMITS,
  },
  "max-pending": {
    type: "string",
    valueHint: "N",
    description: "No more unfinished messages than these",
    group: LIMITS,
  },
} as const satisfies Arguments;

export const METRICS_HELP = [
  "--prometheus FILE replaces the file in one step, with the figures of all databases that can be read; outbox_source_up is 0 for the others.",
  "--check with limits prints one line for each exceeded limit and exits 1. Held messages count as due.",
];

export const METRICS_FILE: Positional = {
  type: "positional",
  description: "Where --prometheus writes, in place of stdout",
  required: false,
};
