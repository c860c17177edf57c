/**
 * `outbox resume`: ends the hold with exactly this scope, or all holds. Also ends the pause of a
 * destination that kept failing.
 */
import { defineCommand } from "citty";
import type { Source } from "../../app/database/databases.ts";
import { MOST_SPARED_NAMED, sparedHoldText } from "../../app/operator/hold_text.ts";
import { scopeOfHold, sparedHolds } from "../../app/operator/holds.ts";
import { missingScope } from "../../app/operator/operation_input.ts";
import { notHeldText, resumedParts } from "../../app/operator/operation_text.ts";
import { apply } from "../../app/operator/operations.ts";
import type { Zone } from "../../core/clock.ts";
import { count, jsonLine } from "../../core/format.ts";
import { commandIn } from "../../core/ref.ts";
import type { Note } from "../../diagnostics/fixes.ts";
import type { Hold } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import { exitCode, OK } from "../exit.ts";
import { inEachSource } from "../screens/each_source.ts";
import { scopeCommand, scopeOf, withSourceName } from "../screens/holds.ts";
import { printNotes } from "../screens/problem_text.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import { type Arguments, handler } from "../args/command.ts";
import { ALL_OR_SCOPE, DRY_RUN, HOLD_SCOPE, JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "resume",
    group: "Operations",
    description: "Remove a hold or reset a circuit breaker",
    usage: "resume [--to DEST] [--kind KIND] [--ordering-key KEY] | --all",
    details: [
      "Removes the hold whose scope matches the flags exactly. Other holds on the same messages stay in effect.",
      "Covers all sources, unless --source or --db selects one. Holds that the library placed outside the default source are reported, and end only if you select their source. If one of several sources is unavailable or does not exist yet, it is reported and skipped, with exit code 1.",
      "--to on its own also resets the destination's circuit breakers and rate limit pauses, those of routes included (see dispatch.circuit in the settings). Messages that have failed keep their backoff; outbox retry --failing sends them now. With catch_up, the next success sends them too.",
    ],
    excludes: ALL_OR_SCOPE,
    examples: [
      {
        line: "outbox resume --to erp",
        description: "Resume delivery to erp after outbox hold --to erp",
      },
      { line: "outbox resume --all", description: "Remove every hold" },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ...HOLD_SCOPE,
    all: { type: "boolean", description: "Remove all holds", group: "Scope" },
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const named = scopeOf(args);
  if (named === null) throw missingScope("resume");
  const scope = args.on("all") ? "all" : named;
  const dryRun = args.on("dry-run");
  const context = { ...contextOf(args, io), dryRun };

  const printEnded = (what: string, where = ""): void => {
    if (!args.on("json")) io.out(`${what} ${dryRun ? "would be " : ""}ended${where}\n`);
  };

  let changed = 0;
  const left: Hold[] = [];
  const coverage = await inEachSource(context, async (store, { source, isOther }) => {
    const operation = { verb: "resume", scope, sparesApplication: isOther } as const;
    const spared = await sparedHolds(store, operation);
    const resumed = await apply(store, operation, context);
    const ended = resumed.holds + (resumed.circuit === null ? 0 : 1);
    changed += ended;

    const where = source.isOneOfSeveral === true ? ` (source ${source.name})` : "";
    if (ended > 0) for (const what of resumedParts(resumed)) printEnded(what, where);

    for (const hold of spared) left.push(withSourceName(hold, source));
    printNotes(sparedNotes(spared, source, context.zone), io);
  });

  const { sources, unreached, isComplete } = coverage;
  const hasFoundNothing = changed === 0 && left.length === 0 && isComplete;
  if (hasFoundNothing) warn(io, notHeldText(scope, sources[0].naming));
  if (changed === 0) printEnded("0 holds");
  if (args.on("json"))
    io.out(
      jsonLine({
        changed,
        refused: changed === 0 && scope !== "all" ? 1 : 0,
        left_holds: left.length > 0 ? left : undefined,
        unreached_sources: unreached.length > 0 ? unreached : undefined,
      }),
    );
  return changed > 0 && isComplete ? OK : exitCode("no");
}

/** Names the library's holds that stay in a source, each with the command that ends it. */
function sparedNotes(spared: readonly Hold[], { name, naming }: Source, zone: Zone): Note[] {
  const notes = spared.slice(0, MOST_SPARED_NAMED).map((hold) => ({
    why: `In source ${name}, ${sparedHoldText(hold, zone)}.`,
    fixes: [{ label: "Resume", command: scopeCommand("resume", scopeOfHold(hold), naming) }],
  }));

  const more = spared.length - notes.length;
  if (more === 0) return notes;
  const why = `Source ${name} keeps ${count(more, "more hold")} of the library.`;
  return [...notes, { why, fixes: [{ label: "List holds", command: commandIn("hold", naming) }] }];
}
