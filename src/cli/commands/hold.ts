/**
 * `outbox hold`: keeps back the messages of a destination, kind or key until `outbox resume`.
 * Without a scope, it lists the holds.
 */
import { OutboxError } from "../../core/errors.ts";
import { commandIn } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import { formatTime } from "../../core/time.ts";
import type { Hold, HoldScope } from "../../store/view.ts";
import type { Store } from "../../store/store.ts";
import type { Args } from "../args/args.ts";
import { OK } from "../exit.ts";
import { hasScope, missingScope, scopeOf, scopeText } from "../args/hold_scope.ts";
import { actorOf, type Io } from "../terminal/io.ts";
import { withDatabase } from "../open_database.ts";
import { currentHolds, isCovered, scopeCommand, tellOtherSources } from "../screens/other_holds.ts";
import { count, jsonLine, relative, warn } from "../terminal/output.ts";
import { personOf } from "../../app/surroundings.ts";
import { type Column, table } from "../screens/text_table.ts";
import { duration, freeText } from "../args/values.ts";

export function run(args: Args, io: Io): Promise<number> {
  const scope = scopeOf(args);
  const forMs = durationOfHold(args);
  const note = freeText(args, "note", io) ?? null;
  const dryRun = args.on("dry-run");
  if (scope === null && (forMs !== undefined || note !== null || dryRun))
    throw missingScope("hold");
  return withDatabase(args, io, async (store) => {
    if (scope === null) {
      printHolds(await currentHolds(store), await store.now(), args, io);
      await tellOtherSources(args, io, ({ name, naming }, holds) =>
        holds.length === 0
          ? null
          : {
              why: `Source ${name} has ${count(holds.length, "hold")}`,
              remedies: [{ label: "Look there", command: commandIn("hold", naming) }],
            },
      );
      return OK;
    }
    const forS = forMs === undefined ? null : forMs / 1_000;
    const terms = { actor: actorOf(io), forS, note };
    const hold = dryRun ? await plannedHold(store, scope, terms) : await store.hold(scope, terms);
    if (args.on("json")) io.out(jsonLine(hold));
    else {
      const end =
        hold.ends_at === null ? "until resumed" : `until ${formatTime(hold.ends_at, io.zone)}`;
      const text = `${scopeText(scope)} ${dryRun ? "would be" : "are"} held ${end}`;
      io.out(`${escapeControls(text)}\n`);
    }
    const more = { for: args.text("for"), note: args.text("note") };
    await tellOtherSources(args, io, ({ name, naming }, holds) =>
      isCovered(scope, holds)
        ? null
        : {
            why: `Source ${name} does not hold ${scopeText(scope)}`,
            remedies: [
              { label: "Hold there too", command: scopeCommand("hold", scope, naming, more) },
            ],
          },
    );
    return OK;
  });
}

/** Reads `--for`, in milliseconds. */
export function durationOfHold(args: Args): number | undefined {
  const forMs = duration(args, "for");
  if (forMs === 0)
    throw new OutboxError(
      "usage",
      "--for 0 would be over at once",
      "give a longer time, or leave it out: until resumed",
    );
  return forMs;
}

/** Returns what `store.hold()` would return. A new hold has no number yet. */
async function plannedHold(
  store: Store,
  scope: HoldScope,
  { actor, forS, note }: Parameters<Store["hold"]>[1],
): Promise<Omit<Hold, "id"> & { readonly id: number | null }> {
  const now = await store.now();
  const before = (await store.holds()).find((hold) => hasScope(hold, scope));
  return {
    id: before?.id ?? null,
    deliver_to: scope.deliverTo,
    kind: scope.kind,
    ordering_key: scope.orderingKey,
    note: note ?? before?.note ?? null,
    created_at: now,
    ends_at: forS === null ? null : now + forS,
    actor,
    moving_to: null,
  };
}

const COLUMNS: readonly Column[] = [
  { title: "TO", elastic: true },
  { title: "KIND", elastic: true },
  { title: "ORDERING KEY", elastic: true },
  { title: "SINCE" },
  { title: "ENDS" },
  { title: "BY", elastic: true },
  { title: "NOTE", elastic: true },
];

function printHolds(holds: readonly Hold[], now: number, args: Args, io: Io): void {
  if (holds.length === 0) warn(io, "nothing is held");
  if (args.on("json")) io.out(holds.map((hold) => jsonLine(hold)).join(""));
  else if (holds.length > 0) {
    const rows = holds.map((hold) => [
      ...(hold.moving_to === null
        ? [hold.deliver_to ?? "any", hold.kind ?? "any", hold.ordering_key ?? "any"]
        : ["-", "-", "-"]),
      relative(hold.created_at, now),
      hold.ends_at === null ? "-" : relative(hold.ends_at, now),
      personOf(hold.actor),
      hold.moving_to === null ? (hold.note ?? "") : `moving to ${hold.note}`,
    ]);
    io.out(table(COLUMNS, rows, io.terminal()));
  }
}
