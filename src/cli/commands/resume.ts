/**
 * `outbox resume`: ends the operators' hold with exactly this scope. Also ends the pause of a
 * destination that kept failing.
 */
import { defineCommand } from "citty";
import type { Source } from "../../app/database/databases.ts";
import { leftHoldText, moreLeftText, MOST_LEFT_NAMED } from "../../app/operator/hold_text.ts";
import { missingScope } from "../../app/operator/operation_input.ts";
import { notHeldText, resumedParts } from "../../app/operator/operation_text.ts";
import { apply } from "../../app/operator/operations.ts";
import type { Zone } from "../../core/clock.ts";
import { jsonLine } from "../../core/format.ts";
import { alone, commandIn } from "../../core/ref.ts";
import { capitalized } from "../../core/text.ts";
import { endHold, type Note } from "../../diagnostics/fixes.ts";
import { hasScope } from "../../store/holds.ts";
import { isEverything } from "../../store/operations.ts";
import type { Hold } from "../../store/view.ts";
import type { Args } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import { exitCode, OK } from "../exit.ts";
import { inEachSource } from "../screens/each_source.ts";
import { scopeOf, withSourceName } from "../screens/holds.ts";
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
    usage: "resume [--to DEST] [--kind KIND] [--ordering-key KEY] [flags]",
    details: [
      "Removes the hold whose scope matches the flags exactly, if `outbox hold` or the dashboard placed it. --all is a scope like any other. The holds that still cover these messages are named.",
      "--force also removes an application's hold of that scope. With --all, it removes every hold, except that of a move.",
      "Covers all sources, unless --source or --db selects one. If one of several sources is unavailable or does not exist yet, it is reported and skipped, with exit code 1.",
      "--to on its own also resets the destination's circuit breakers and rate limit pauses, those of routes included (see dispatch.circuit in the settings). Messages that have failed keep their backoff; outbox retry --failing sends them now. With catch_up, the next success sends them too.",
    ],
    excludes: ALL_OR_SCOPE,
    examples: [
      {
        line: "outbox resume --to erp",
        description: "Resume delivery to erp after outbox hold --to erp",
      },
      { line: "outbox resume --all --force", description: "Remove every hold" },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ...HOLD_SCOPE,
    all: { type: "boolean", description: "All messages", group: "Scope" },
    force: { type: "boolean", description: "Also remove an application's hold" },
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const scope = scopeOf(args);
  if (scope === null) throw missingScope("resume");
  const operation = { verb: "resume", scope, force: args.on("force") } as const;
  const dryRun = args.on("dry-run");
  const context = { ...contextOf(args, io), dryRun };

  const printEnded = (what: string, where = ""): void => {
    if (!args.on("json")) io.out(`${what} ${dryRun ? "would be " : ""}ended${where}\n`);
  };

  let changed = 0;
  const left: Hold[] = [];
  const notes: Note[] = [];
  const coverage = await inEachSource(context, async (store, { source }) => {
    const resumed = await apply(store, operation, context);
    const ended = resumed.holds + (resumed.circuit === null ? 0 : 1);
    changed += ended;

    const where = source.isOneOfSeveral === true ? ` (source ${source.name})` : "";
    if (ended > 0) for (const what of resumedParts(resumed)) printEnded(what, where);

    for (const hold of resumed.left) left.push(withSourceName(hold, source));
    notes.push(...leftNotes(resumed.left, source, context.zone));
  });

  const { sources, unreached, isComplete } = coverage;
  const hasFoundNothing = changed === 0 && isComplete && !left.some((it) => hasScope(it, scope));
  if (hasFoundNothing) warn(io, notHeldText(scope, left, sources[0].naming));
  if (changed === 0) printEnded("0 holds");
  printNotes(notes, io);
  if (args.on("json"))
    io.out(
      jsonLine({
        changed,
        refused: changed === 0 && !isEverything(scope) ? 1 : 0,
        left_holds: left.length > 0 ? left : undefined,
        unreached_sources: unreached.length > 0 ? unreached : undefined,
      }),
    );
  return changed > 0 && isComplete ? OK : exitCode("no");
}

/** Names the holds that stay in a source, each with the command that ends it. */
function leftNotes(left: readonly Hold[], source: Source, zone: Zone): Note[] {
  const { name, naming, isOneOfSeveral = false } = source;
  const sentence = (text: string): string =>
    `${isOneOfSeveral ? `In source ${name}, ${text}` : capitalized(text)}.`;
  const notes = left
    .slice(0, MOST_LEFT_NAMED)
    .map((hold) => ({ why: sentence(leftHoldText(hold, zone)), fixes: [endHold(hold, naming)] }));

  const more = left.length - notes.length;
  if (more === 0) return notes;
  const list = { label: "List holds", command: commandIn("hold", alone(naming)) };
  return [...notes, { why: sentence(moreLeftText(more)), fixes: [list] }];
}
