/**
 * `outbox resume`: ends the hold with exactly this scope, or all holds. Also ends the pause of a
 * destination that kept failing.
 */
import { defineCommand } from "citty";
import { hasScope } from "../../app/holds.ts";
import { withDatabase } from "../../app/settings.ts";
import { missingScope } from "../../app/operation_input.ts";
import { notHeldText, resumedParts, scopeText } from "../../app/operation_text.ts";
import { apply } from "../../app/operations.ts";
import { jsonLine } from "../../core/format.ts";
import type { Args } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import { exitCode, OK } from "../exit.ts";
import { scopeCommand, scopeOf, tellOtherSources } from "../screens/holds.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import { type Arguments, handler } from "../args/command.ts";
import { DRY_RUN, HOLD_SCOPE, JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "resume",
    group: "Change",
    description: "End a hold, or the pause after a destination's failures",
    usage: "resume [--to DEST] [--kind KIND] [--ordering-key KEY] | --all",
    details: [
      "Ends the hold that names exactly this; --all ends every hold. Others that cover the same messages stay.",
      "A destination that keeps failing is left alone for a while (dispatch.circuit): --to DEST alone ends that too.",
    ],
    excludes: [
      ["all", "to"],
      ["all", "kind"],
      ["all", "ordering-key"],
    ],
    examples: [{ line: "outbox resume --to seat-1", description: "What was held is due at once" }],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ...HOLD_SCOPE,
    all: { type: "boolean", description: "Every hold there is", group: "What" },
    ...DRY_RUN,
    ...JSON_FLAG,
  },
  run: handler(run),
});

function run(args: Args, io: Io): Promise<number> {
  const named = scopeOf(args);
  if (named === null) throw missingScope("resume");
  const scope = args.on("all") ? "all" : named;
  const dryRun = args.on("dry-run");
  const context = { ...contextOf(args, io), dryRun };
  return withDatabase(context, async (store, naming) => {
    const resumed = await apply(store, { verb: "resume", scope }, context);
    const changed = resumed.holds + (resumed.circuit === null ? 0 : 1);
    if (changed === 0) warn(io, notHeldText(scope, naming));
    if (args.on("json"))
      io.out(jsonLine({ changed, refused: changed === 0 && scope !== "all" ? 1 : 0 }));
    else
      for (const what of resumedParts(resumed))
        io.out(`${what} ${dryRun ? "would be " : ""}ended\n`);
    await tellOtherSources(context, io, ({ name, naming }, holds) =>
      !holds.some((hold) => scope === "all" || hasScope(hold, scope))
        ? null
        : {
            why: `Source ${name} still holds ${scope === "all" ? "messages" : scopeText(scope)}`,
            remedies: [
              { label: "Resume there too", command: scopeCommand("resume", named, naming) },
            ],
          },
    );
    return changed === 0 ? exitCode("no") : OK;
  });
}
