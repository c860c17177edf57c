/**
 * `outbox hold`: keeps back the messages of a destination, kind or key until `outbox resume`.
 * Without a scope, it lists the holds.
 */
import { defineCommand } from "citty";
import type { Context } from "../../app/context.ts";
import type { Source } from "../../app/database/databases.ts";
import { keptHoldText } from "../../app/operator/hold_text.ts";
import { currentHolds, requireFuture } from "../../app/operator/holds.ts";
import { missingScope, parseHoldDuration } from "../../app/operator/operation_input.ts";
import { heldText } from "../../app/operator/operation_text.ts";
import { apply } from "../../app/operator/operations.ts";
import { personOf } from "../../app/status/surroundings.ts";
import { jsonLine, relative, shortened } from "../../core/format.ts";
import { alone } from "../../core/ref.ts";
import { nearest } from "../../core/text.ts";
import type { Note } from "../../diagnostics/fixes.ts";
import type { Store } from "../../store/store.ts";
import type { Hold, HoldScope } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import { freeText, time } from "../args/values.ts";
import { exitCode, OK } from "../exit.ts";
import { inEachSource, type Place } from "../screens/each_source.ts";
import { scopeCommand, scopeOf, withSourceName } from "../screens/holds.ts";
import { printNotes } from "../screens/problem_text.ts";
import { type Column, table } from "../screens/text_table.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import { type Arguments, handler, valueFlag } from "../args/command.ts";
import { ALL_OR_SCOPE, DRY_RUN, HOLD_SCOPE, JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "hold",
    group: "Operations",
    description: "Pause delivery for a destination, kind or key, or list holds",
    usage: "hold [--to DEST] [--kind KIND] [--ordering-key KEY] [flags]",
    details: [
      "Messages that match all the given flags are put on hold, including those enqueued later. They use no attempts but can still expire. Deliveries in progress are not interrupted.",
      "A hold lasts until `outbox resume`, or until the end that --for or --until sets. Without flags, lists the current holds.",
      "Covers all sources, unless --source or --db selects one. If one of several sources is unavailable or does not exist yet, it is reported and skipped, with exit code 1.",
      "A second hold with the same scope updates the end and the note of the first. If the first lasts longer, it stays as it is, unless you add --force. An application's hold is never changed.",
    ],
    excludes: [...ALL_OR_SCOPE, ["for", "until"]],
    examples: [
      {
        line: "outbox hold --to erp",
        description: "Pause delivery to erp, until outbox resume --to erp",
      },
      {
        line: "outbox hold --to seat-1 --for 2h --note 'new keyboard'",
        description: "Pause delivery to seat-1 for two hours",
      },
      { line: "outbox hold --to me --until 07:00", description: "Pause delivery until morning" },
      { line: "outbox hold", description: "List the current holds" },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ...HOLD_SCOPE,
    all: { type: "boolean", description: "All messages", group: "Scope" },
    for: valueFlag("DURATION", "Resume automatically after this long"),
    until: valueFlag("TIME", "Resume automatically at this time"),
    note: valueFlag("TEXT", "Reason for the hold, shown in the list"),
    force: { type: "boolean", description: "Shorten an existing hold that lasts longer" },
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const scope = scopeOf(args);
  const forS = parseHoldDuration(args.text("for"));
  const until = time(args, "until", io, io.clock.now());
  const note = freeText(args, "note", io) ?? null;
  const force = args.on("force");
  const dryRun = args.on("dry-run");
  const hasEnd = forS !== null || until !== undefined;
  const needsScope = hasEnd || note !== null || force || dryRun;
  if (scope === null && needsScope) throw missingScope("hold");

  const context = { ...contextOf(args, io), dryRun };
  if (scope === null) return listHolds(context, args, io);

  const operation = { verb: "hold", scope, forS, until, note, force } as const;
  const more = { for: args.text("for"), until: args.text("until"), note: args.text("note") };
  const known: KnownNames = { deliver_to: [], kind: [] };
  let hasChanged = false;

  const { sources, isComplete } = await inEachSource(
    context,
    async (store, { source, hasOthers }) => {
      await requireFuture(store, until, `--until ${args.text("until")}`);
      const hold = await apply(store, operation, context);
      const where = hasOthers ? ` (source ${source.name})` : "";
      if (args.on("json")) io.out(jsonLine(withSourceName(hold, source)));
      else io.out(`${heldText(scope, hold, context)}${where}\n`);

      if (hold.kept === true) {
        const command = scopeCommand("hold", scope, alone(source.naming), { ...more, force: "" });
        const fixes = dryRun ? [] : [{ label: "Shorten it", command }];
        printNotes([{ why: keptHoldText(hold, context.zone), fixes }], io);
      }

      hasChanged ||= hold.kept !== true;
      if (scope.deliverTo !== null) known.deliver_to.push(...(await store.names("deliver_to")));
      if (scope.deliverTo !== null || scope.kind !== null)
        known.kind.push(...(await store.names("kind")));
    },
  );

  const [main] = sources;
  const naming = sources.length > 1 ? main.naming : alone(main.naming);
  const ending = dryRun ? "--dry-run" : `&& ${scopeCommand("resume", scope, naming)}`;
  const correction = (meant: HoldScope): string =>
    `${scopeCommand("hold", meant, naming, more)} ${ending}`;
  const notes = hasChanged ? unknownNames(known, scope, correction) : [];
  // A cron job may repeat a timed hold, for example for quiet hours, and would mail the warning
  // every time. So such a hold warns only if there is a correction to suggest.
  const isRoutine = hasEnd && !io.terminal().stderr && notes[0]?.fixes.length === 0;
  if (!isRoutine) printNotes(notes, io);
  return isComplete ? OK : exitCode("no");
}

/** The names in the newest messages of all sources, which are cheap to read in a large database. */
type KnownNames = Readonly<Record<"deliver_to" | "kind", string[]>>;

/**
 * Returns a warning if the destination or kind looks like a typo. Its command moves the hold to a
 * similar name.
 */
function unknownNames(
  names: KnownNames,
  scope: HoldScope,
  correction: (meant: HoldScope) => string,
): Note[] {
  const unknown: string[] = [];
  const meant = { ...scope };
  for (const [key, field, noun] of NAMED) {
    const typed = scope[key];
    const known = names[field];
    if (typed === null || known.includes(typed)) continue;
    unknown.push(`the ${noun} "${shortened(typed)}"`);

    // `seat-2` is not a typo for `seat-1`, and a very short name would resemble any other.
    const others = known.filter((name) => name.replace(/\d+/g, "0") !== typed.replace(/\d+/g, "0"));
    const near = typed.length > 2 ? nearest(typed, others) : null;
    if (near !== null) meant[key] = near;
    else if (scope.kind === null && names.kind.includes(typed))
      Object.assign(meant, { deliverTo: null, kind: typed });
  }

  if (unknown.length === 0) return [];
  const isSame = NAMED.every(([key]) => meant[key] === scope[key]);
  const fixes = isSame ? [] : [{ label: "Did you mean", command: correction(meant) }];
  return [{ why: `No recent message has ${unknown.join(" or ")}.`, fixes }];
}

const NAMED = [
  ["deliverTo", "deliver_to", "destination"],
  ["kind", "kind", "kind"],
] as const;

const COLUMNS: readonly Column[] = [
  { title: "TO", elastic: true },
  { title: "KIND", elastic: true },
  { title: "ORDERING KEY", elastic: true },
  { title: "SINCE" },
  { title: "ENDS" },
  { title: "BY", elastic: true },
  { title: "NOTE", elastic: true },
];

interface Listed {
  readonly hold: Hold;
  readonly source: Source;
  /** The time of its database. */
  readonly now: number;
}

async function listHolds(context: Context, args: Args, io: Io): Promise<number> {
  const listed: Listed[] = [];
  const read = async (store: Store, { source }: Place): Promise<void> => {
    const now = await store.now();
    for (const hold of await currentHolds(store)) listed.push({ hold, source, now });
  };
  const { sources, isComplete } = await inEachSource(context, read, { onlyReads: true });

  if (listed.length === 0)
    warn(io, `no active holds${isComplete ? "" : " in the sources that could be read"}`);
  else if (args.on("json"))
    io.out(listed.map(({ hold, source }) => jsonLine(withSourceName(hold, source))).join(""));
  else {
    const columns = sources.length > 1 ? [{ title: "SOURCE" }, ...COLUMNS] : COLUMNS;
    io.out(table(columns, listed.map(rowOf), io.terminal()));
  }
  return isComplete ? OK : exitCode("no");
}

function rowOf({ hold, source, now }: Listed): string[] {
  return [
    ...(source.isOneOfSeveral === true ? [source.name] : []),
    ...(hold.moving_to === null
      ? [hold.deliver_to ?? "any", hold.kind ?? "any", hold.ordering_key ?? "any"]
      : ["-", "-", "-"]),
    relative(hold.created_at, now),
    hold.ends_at === null ? "-" : relative(hold.ends_at, now),
    personOf(hold.actor),
    hold.moving_to === null ? (hold.note ?? "") : `moving to ${hold.note}`,
  ];
}
