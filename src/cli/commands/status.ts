/**
 * `outbox status`: says whether outbox works, and if not, why and what helps. Prints one screen for
 * all sources, or the same for programs.
 */
import { shownDestination } from "../../core/destination.ts";
import { flagsOf } from "../../core/remedies.ts";
import { needsPerson } from "../../core/troubles.ts";
import type { Args } from "../args.ts";
import { lenientSettings } from "../context.ts";
import { exitCode, OK } from "../exit.ts";
import { type Facts, gatherFacts, type SourceFacts } from "../facts.ts";
import { isForProgram, printFigures } from "../figures.ts";
import { type Io, StdoutClosed } from "../io.ts";
import { existingTerms, withStore } from "../open_database.ts";
import { statusScreen } from "../screens/status.ts";
import { sourcesOf } from "../sources.ts";

export async function run(args: Args, io: Io): Promise<number> {
  if (args.on("seen")) return noteSeen(args, io);
  if (!isForProgram(args)) return (await printStatus(args, io, "status")) ? exitCode("no") : OK;
  if (!args.on("json")) return printFigures(args, io);
  // Figures are more public than messages, so web addresses are shortened.
  const terms = { allowNetworkFs: args.on("allow-network-fs"), shown: shownDestination };
  const facts = await gatherFacts(args, io, terms);
  const bySource = new Map(facts.sources.map((each) => [each.source.name, each]));
  return printFigures(args, io, (name) => jsonOf(facts, bySource.get(name)));
}

/** How long a locked source may keep a person waiting. */
const BUSY_MS = 5_000;

/** @returns whether a person is needed */
export async function printStatus(args: Args, io: Io, name: "status" | "stats"): Promise<boolean> {
  const facts = await gatherFacts(args, io, {
    allowNetworkFs: name === "status" && args.on("allow-network-fs"),
    busyMs: BUSY_MS,
  });
  const given = ["config", "db", "source"].flatMap((flag) => {
    const value = args.text(flag);
    return value === undefined ? [] : [[flag, value] as const];
  });
  try {
    io.out(
      statusScreen(facts, io.terminal(), `outbox ${name}${flagsOf(Object.fromEntries(given))}`),
    );
  } catch (error) {
    // A reader that stops early still gets the exit code.
    if (!(error instanceof StdoutClosed)) throw error;
  }
  return facts.isFresh || facts.troubles.some(needsPerson);
}

/** Records in each source that a person knows of the deaths so far. */
async function noteSeen(args: Args, io: Io): Promise<number> {
  const { settings } = await lenientSettings(args, io);
  for (const source of sourcesOf(args, io, settings))
    await withStore(existingTerms(source, io), io, (store) => store.seeDeaths());
  return OK;
}

/** Returns the keys of a source for `--json`, besides its figures. */
function jsonOf({ common }: Facts, source: SourceFacts | undefined): object {
  const troubles = [...common, ...(source?.troubles ?? [])];
  return {
    needs_person: troubles.some(needsPerson),
    troubles: troubles.map(({ tone, why, then, remedies }) => ({
      tone,
      why,
      then,
      remedies: remedies.filter(({ terms: { to = "" } }) => shownDestination(to) === to),
    })),
    runner: source?.content?.deliverer ?? null,
    happened: source?.content?.happened ?? null,
  };
}
