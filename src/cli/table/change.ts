/** `retry`, `cancel`, `purge`, `move`, `hold` and `resume`: commands that change what is sent. */
import { DRY_RUN, FILTERS_OR_ALL, IDS_OR_FILTER, JSON_FLAG } from "./flags.ts";
import type { CommandSpec, FlagSpec } from "./spec.ts";

const GROUP = "Change";

/** Help that all changes by filter share. */
const BY_FILTER = [
  "A filter changes what is there when it begins, in small steps beside whatever else works. Exit 0 also when nothing matches, 1 when something that matches was refused. Interrupted, it ends between two steps and says how many were changed.",
];

const FORCE = {
  force: { kind: "boolean", about: "Also change a message that is leased to a runner" },
} as const satisfies Record<string, FlagSpec>;

const LEASED =
  "A message stays leased for a while after its runner is killed. --force revokes the lease. It does not stop a command that is still running, and that command's result is discarded.";

const retry: CommandSpec = {
  name: "retry",
  group: GROUP,
  summary: "Send messages now, or again",
  usage: "retry ID... | filters | --all [flags]",
  about: [
    "Messages that wait, died or expired are due now, in their place and with all attempts, or spread with --rate, the oldest first. Without --status, filters and --all select dead-lettered and expired messages. They skip cancelled and replaced messages unless --status or --reason names them. A message whose expiry has passed needs a new one. The last error is cleared for an ID and kept for a filter.",
    "Where a destination that keeps failing is left alone, the message that an ID names is the one that tries.",
    LEASED,
    ...BY_FILTER,
  ],
  words: [IDS_OR_FILTER],
  flags: {
    ...FILTERS_OR_ALL,
    "expires-in": {
      kind: "string",
      value: "D",
      about: "New expiry, this long from now; one that --rate would make due after it is refused",
    },
    rate: { kind: "string", value: "N/UNIT", about: "Spread their due times: 5/s, 10/m, 100/h" },
    ...FORCE,
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  examples: [
    { line: "outbox retry 417", about: "Do not wait for its next attempt" },
    { line: "outbox retry 417 418 --expires-in 1d", about: "Two messages, for one more day" },
    {
      line: "outbox retry --to me --reason max_attempts --since 1d --rate 5/s",
      about: "What an outage killed, five a second",
    },
  ],
  exits: [1, 65, 74, 75, 77, 78, 130, 143],
  load: () => import("../commands/retry.ts"),
};

const cancel: CommandSpec = {
  name: "cancel",
  group: GROUP,
  summary: "Stop messages that wait to be sent",
  usage: "cancel ID... | filters | --all [flags]",
  about: [
    "Cancelled messages are stored as expired. To undo, retry them by ID or with --status cancelled.",
    LEASED,
    ...BY_FILTER,
  ],
  words: [IDS_OR_FILTER],
  flags: { ...FILTERS_OR_ALL, ...FORCE, ...DRY_RUN, ...JSON_FLAG },
  examples: [
    { line: "outbox cancel 417", about: "Do not send it" },
    { line: "outbox cancel --kind heartbeat --dry-run", about: "How many heartbeats wait" },
  ],
  exits: [1, 65, 74, 75, 77, 78, 130, 143],
  load: () => import("../commands/cancel.ts"),
};

const purge: CommandSpec = {
  name: "purge",
  group: GROUP,
  summary: "Delete messages with their history",
  usage: "purge ID... | filters | --all [flags]",
  about: [
    "Deletes by ID whatever the status, by filter what has come to its end unless --status says otherwise, and leaves an audit entry. One whose command is running is refused without --force.",
    "The copy of the database from before an upgrade holds them too, and goes along. A hold of their destination stays until it is resumed.",
    ...BY_FILTER,
  ],
  words: [IDS_OR_FILTER],
  flags: {
    ...FILTERS_OR_ALL,
    ...FORCE,
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  examples: [
    { line: "outbox purge 417 --dry-run", about: "See what would go" },
    {
      line: "outbox purge --status delivered --before 30d",
      about: "What was delivered a month ago",
    },
  ],
  exits: [1, 65, 74, 75, 77, 78, 130, 143],
  load: () => import("../commands/purge.ts"),
};

const move: CommandSpec = {
  name: "move",
  group: GROUP,
  summary: "Hand waiting messages to another source",
  usage: "move ID... | filters | --all --into SOURCE",
  about: [
    "Each is sent once, from here or from there, wherever the move is interrupted: it is set aside here, entered there and taken out here. Without an ID or a filter it goes on with what an interrupted move left.",
    "Content, token, expiry and the order of a key stay; attempts begin anew, and a hold of this source no longer counts. Refused: what is being sent, or was sent and waits for its acknowledgement; what stands behind an earlier message of its key that stays. Let producers enqueue there first: what they enqueue here meanwhile stays here.",
  ],
  words: [IDS_OR_FILTER],
  flags: {
    ...FILTERS_OR_ALL,
    into: { kind: "string", value: "SOURCE", about: "Its name under `sources` in the settings" },
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  examples: [
    { line: "outbox move --all --into shop", about: "All that waits" },
    { line: "outbox move 417 --source shop --into default", about: "One message, back again" },
  ],
  exits: [1, 65, 74, 75, 77, 78, 130, 143],
  load: () => import("../commands/move.ts"),
};

/** The flags that say what a hold covers. */
const SCOPE = {
  to: { kind: "string", value: "DEST", about: "Messages to this destination", group: "What" },
  kind: { kind: "string", value: "KIND", about: "Messages of this kind", group: "What" },
  "ordering-key": {
    kind: "string",
    value: "KEY",
    about: "Messages of this ordering key",
    group: "What",
  },
} as const satisfies Record<string, FlagSpec>;

const hold: CommandSpec = {
  name: "hold",
  group: GROUP,
  summary: "Send nothing of a destination, kind or key; alone: list holds",
  usage: "hold [--to DEST] [--kind KIND] [--ordering-key KEY] [flags]",
  about: [
    "What is held waits, however late it came, and spends no attempt; it still expires. All that is given must match. Holding the same again changes note and end. What is being sent is not stopped. A hold covers one source.",
  ],
  words: [],
  flags: {
    ...SCOPE,
    all: { kind: "boolean", about: "All messages", group: "What" },
    for: { kind: "string", value: "D", about: "Resume by itself after this long" },
    note: { kind: "string", value: "TEXT", about: "Why, for those who look at the list" },
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  excludes: [
    ["all", "to"],
    ["all", "kind"],
    ["all", "ordering-key"],
  ],
  examples: [
    {
      line: "outbox hold --to seat-1 --for 2h --note 'new keyboard'",
      about: "Nothing to seat-1 for two hours",
    },
    { line: "outbox hold", about: "What is held" },
  ],
  exits: [1, 65, 74, 75, 77, 78],
  load: () => import("../commands/hold.ts"),
};

const resume: CommandSpec = {
  name: "resume",
  group: GROUP,
  summary: "End a hold, or the pause after a destination's failures",
  usage: "resume [--to DEST] [--kind KIND] [--ordering-key KEY] | --all",
  about: [
    "Ends the hold that names exactly this; --all ends every hold. Others that cover the same messages stay.",
    "A destination that keeps failing is left alone for a while (dispatch.circuit): --to DEST alone ends that too.",
  ],
  words: [],
  flags: {
    ...SCOPE,
    all: { kind: "boolean", about: "Every hold there is", group: "What" },
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  excludes: [
    ["all", "to"],
    ["all", "kind"],
    ["all", "ordering-key"],
  ],
  examples: [{ line: "outbox resume --to seat-1", about: "What was held is due at once" }],
  exits: [1, 65, 74, 75, 77, 78],
  load: () => import("../commands/resume.ts"),
};

export const CHANGE: readonly CommandSpec[] = [retry, cancel, purge, move, hold, resume];
