/**
 * `outbox status`: says whether outbox works, and if not, why and what helps. Prints one screen for
 * all sources, or the same for programs.
 */
import { defineCommand } from "citty";
import { shownDestination } from "../../core/destination.ts";
import { flagsOf } from "../../diagnostics/fixes.ts";
import { escapeControls } from "../../core/text.ts";
import { needsPerson } from "../../diagnostics/problems.ts";
import type { Args } from "../args/args.ts";
import { lenientSettings, readAndWarn } from "../context.ts";
import { exitCode, OK } from "../exit.ts";
import { type Facts, gatherFacts, type SourceFacts } from "../../app/status.ts";
import { hasLimitOrFile, isForProgram, printFigures, unreadableError } from "../screens/metrics.ts";
import { type Io, StdoutClosed } from "../terminal/io.ts";
import { existingTerms, withStore } from "../open_database.ts";
import { statusScreen } from "../screens/status.ts";
import { sourcesOf } from "../sources.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG, METRICS_FILE, METRICS_FLAGS, METRICS_HELP, NETWORK_FS } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "status",
    group: "Look",
    description: "Say whether it works, and what to do if not",
    usage: "status [--seen | --json | --prometheus [FILE] | --check [limits]]",
    details: [
      "Of every database in the settings, unless one is named. Exit 1: somebody has to do something.",
      "With --json, one object for each database, the exit code is 0 then too, and needs_person says it. A database that cannot be read is left out and told, exit 74.",
      ...METRICS_HELP,
      "--check without limits prints one line for each problem that needs attention and exits 1. The metric outbox_needs_attention has the same verdict.",
    ],
    excludes: [["seen", "json", "prometheus", "check"]],
    examples: [
      { line: "outbox status", description: "The first command when something does not arrive" },
      {
        line: "outbox status --check",
        description: "For cron: silent as long as all is well",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    FILE: METRICS_FILE,
    seen: {
      type: "boolean",
      description: "Mark the current dead letters and expiries as seen",
    },
    ...JSON_FLAG,
    ...METRICS_FLAGS,
    ...NETWORK_FS,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  if (args.on("seen")) return noteSeen(args, io);
  if (!isForProgram(args)) return verdictOf(await printStatus(args, io, "status"));
  if (args.on("prometheus")) return printMetrics(args, io, "status");
  if (hasLimitOrFile(args)) return printFigures(args, io);
  // Figures are more public than messages, so web addresses are shortened.
  const terms = { allowNetworkFs: args.on("allow-network-fs"), shown: shownDestination };
  const facts = await gatherFacts(args, io, terms);
  if (args.on("check")) return check(facts, io);
  const bySource = new Map(facts.sources.map((each) => [each.source.name, each]));
  return printFigures(args, io, { extraKeys: (name) => jsonOf(facts, bySource.get(name)) });
}

function verdictOf({ isFresh, troubles }: Facts): number {
  return isFresh || troubles.some(needsPerson) ? exitCode("no") : OK;
}

/** Prints one line for each problem. A database that cannot be read has its own exit code. */
function check(facts: Facts, io: Io): number {
  const [error] = facts.sources.flatMap((each) => each.error ?? []);
  if (error !== undefined && facts.sources.length === 1) throw unreadableError(error);
  const lines = [
    ...facts.common.map(({ why }) => why),
    ...facts.sources.flatMap(({ source, troubles }) =>
      troubles.filter(needsPerson).map(({ why }) => `${source.name}: ${why}`),
    ),
  ];
  print(lines.map((line) => `${escapeControls(line)}\n`).join(""), io);
  if (facts.sources.length === 0) return exitCode("settings");
  return error === undefined ? verdictOf(facts) : exitCode("io");
}

export async function printMetrics(args: Args, io: Io, name: Name): Promise<number> {
  const { common, sources } = await factsFor(args, io, name);
  const verdicts = new Map(
    sources.map(({ source, troubles }) => [
      source.name,
      [...common, ...troubles].some(needsPerson),
    ]),
  );
  return printFigures(args, io, { verdicts });
}

type Name = "status" | "stats";

/** How long a locked source may keep a person waiting. */
const BUSY_MS = 5_000;

function factsFor(args: Args, io: Io, name: Name): Promise<Facts> {
  const allowNetworkFs = name === "status" && args.on("allow-network-fs");
  return gatherFacts(args, io, { allowNetworkFs, busyMs: BUSY_MS });
}

export async function printStatus(args: Args, io: Io, name: Name): Promise<Facts> {
  await readAndWarn(args, io);
  const facts = await factsFor(args, io, name);
  const given = ["config", "db", "source"].flatMap((flag) => {
    const value = args.text(flag);
    return value === undefined ? [] : [[flag, value] as const];
  });
  const command = `outbox ${name}${flagsOf(Object.fromEntries(given))}`;
  print(statusScreen(facts, io.terminal(), command), io);
  return facts;
}

function print(text: string, io: Io): void {
  try {
    io.out(text);
  } catch (error) {
    // A reader that stops early still gets the exit code.
    if (!(error instanceof StdoutClosed)) throw error;
  }
}

/** Records in each source that a person knows of the dead letters and expiries so far. */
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
