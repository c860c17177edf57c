/**
 * `outbox resume`: ends the hold with exactly this scope, or all holds. Also ends the pause of a
 * destination that kept failing.
 */
import { defineCommand } from "citty";
import { hasScope } from "../../app/operator/holds.ts";
import { withDatabase } from "../../app/database/settings.ts";
import { missingScope } from "../../app/operator/operation_input.ts";
import { notHeldText, resumedParts, scopeText } from "../../app/operator/operation_text.ts";
import { apply } from "../../app/operator/operations.ts";
import { jsonLine } from "../../core/format.ts";
import type { Args } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import { exitCode, OK } from "../exit.ts";
import { scopeCommand, scopeOf, reportOtherSources } from "../screens/holds.ts";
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

    await reportOtherSources(context, io, ({ name, naming }, holds) =>
      !holds.some((hold) => scope === "all" || hasScope(hold, scope))
        ? null
        : {
            why: `Source ${name} still has a hold on ${scope === "all" ? "messages" : scopeText(scope)}`,
            fixes: [{ label: "Resume", command: scopeCommand("resume", named, naming) }],
          },
    );
    return changed === 0 ? exitCode("no") : OK;
  });
}
