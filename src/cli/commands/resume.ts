/**
 * `outbox resume`: ends the hold with exactly this scope, or all holds. Also ends the pause of a
 * destination that kept failing.
 */
import { commandIn } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import { destinationOf, type Resumed } from "../../store/operations.ts";
import { type HoldScope } from "../../store/view.ts";
import { type Store } from "../../store/store.ts";
import type { Args } from "../args/args.ts";
import { exitCode, OK } from "../exit.ts";
import { hasScope, missingScope, scopeOf, scopeText } from "../args/hold_scope.ts";
import { actorOf, type Io } from "../terminal/io.ts";
import { withDatabase } from "../open_database.ts";
import { scopeCommand, tellOtherSources } from "../screens/other_holds.ts";
import { count, jsonLine, warn } from "../terminal/output.ts";

export function run(args: Args, io: Io): Promise<number> {
  const named = scopeOf(args);
  if (named === null) throw missingScope("resume");
  const scope = args.on("all") ? "all" : named;
  const dryRun = args.on("dry-run");
  return withDatabase(args, io, async (store, naming) => {
    const resumed = dryRun
      ? await plannedResume(store, scope)
      : await store.resume(scope, { actor: actorOf(io) });
    const changed = resumed.holds + (resumed.circuit === null ? 0 : 1);
    if (changed === 0) {
      const why =
        scope === "all"
          ? "nothing is held"
          : `there is no hold on exactly ${scopeText(scope)}; ` +
            `${commandIn("hold", naming)} lists what is held`;
      warn(io, `nothing to resume: ${why}`);
    }
    if (args.on("json"))
      io.out(jsonLine({ changed, refused: changed === 0 && scope !== "all" ? 1 : 0 }));
    else for (const what of partsOf(resumed)) io.out(`${what} ${dryRun ? "would be " : ""}ended\n`);
    await tellOtherSources(args, io, ({ name, naming }, holds) =>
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

/** Returns what `store.resume()` would return. */
export async function plannedResume(store: Store, scope: HoldScope | "all"): Promise<Resumed> {
  const holds = (await store.holds()).filter(({ moving_to }) => moving_to === null);
  if (scope === "all") return { holds: holds.length, circuit: null };
  const destination = destinationOf(scope);
  const isOpen = (await store.circuits()).some(({ deliver_to }) => deliver_to === destination);
  return {
    holds: holds.filter((hold) => hasScope(hold, scope)).length,
    circuit: isOpen ? destination : null,
  };
}

/** Returns what was resumed, as subjects of a sentence. */
export function partsOf({ holds, circuit }: Resumed): readonly string[] {
  if (circuit === null) return [count(holds, "hold")];
  const pause = escapeControls(`the pause after failures of ${circuit}`);
  return holds === 0 ? [pause] : [count(holds, "hold"), pause];
}
