/**
 * Knows which runs of named jobs have not ended yet.
 *
 * Each run has a file of its own while it lasts, so overlapping runs share nothing. A run that is
 * killed leaves its file behind, so a file counts only while the process that it names is alive in
 * the same boot. That also ties it to this host. The next run removes the files of dead processes.
 */
import * as v from "valibot";
import type { HostProcess } from "../app/context.ts";
import { readStateFile, writeStateFile } from "../app/state/files.ts";
import {
  hostName,
  ownHolder,
  parseHolder,
  signalRefusal,
  standingOf,
  thisBoot,
} from "../platform/host.ts";
import { ownNamespace } from "../platform/linux.ts";
import { nodeFs, orNull } from "../platform/system.ts";
import { homeOf, stateDirectory } from "../settings/file.ts";
import type { LiveRun } from "./problems.ts";

interface StartedRun {
  readonly name: string;
  readonly uid: number;
  readonly startedAt: number;
  /** The process of `outbox exec`, as `ownHolder` names it. */
  readonly holder: string;
  readonly boot: string | null;
}

/** Notes the run until `run` settles. It ignores errors, because only `outbox jobs` needs this. */
export async function notedAsRunning<T>(
  name: string | undefined,
  run: Promise<T>,
  process: HostProcess,
): Promise<T> {
  if (name === undefined) return run;

  for (const [path, other] of startedRuns(process)) if (hasEnded(other)) remove(path);

  const { uid, clock, entropy } = process;
  const path = `${runningDirectory(process)}/${entropy.token()}.json`;
  const started = { name, uid, startedAt: clock.now(), holder: ownHolder(), boot: thisBoot() };
  orNull(() => writeStateFile(path, started satisfies StartedRun, process));
  return run.finally(() => remove(path));
}

/** Returns this user's runs on this host by the name of their job, the oldest first. */
export function liveRuns(process: HostProcess): ReadonlyMap<string, readonly LiveRun[]> {
  const live = [...startedRuns(process).values()]
    .filter(isAlive)
    .map(({ name, startedAt, holder }) => ({
      name,
      startedAt,
      pid: Number(parseHolder(holder)?.pid),
    }))
    .toSorted((one, other) => one.startedAt - other.startedAt);
  return Map.groupBy(live, ({ name }) => name);
}

/** A process in another container cannot be seen, so it is neither alive nor ended. */
function isAlive(run: StartedRun): boolean {
  const holder = parseHolder(run.holder);
  const isVisible = run.boot === thisBoot() && holder?.namespace === ownNamespace();
  // Without /proc, the ID must at least belong to a process of this user.
  return isVisible && !hasEnded(run) && signalRefusal(holder.pid) === null;
}

function hasEnded({ holder, boot }: StartedRun): boolean {
  // Under another host name, another boot can be that of a machine that shares the directory.
  if (boot !== thisBoot()) return parseHolder(holder)?.host === hostName();
  return standingOf(holder, boot ?? undefined) === "gone";
}

/** Returns this user's files by their paths, except damaged ones. */
function startedRuns(process: HostProcess): ReadonlyMap<string, StartedRun> {
  const directory = runningDirectory(process);
  const files = orNull(() => nodeFs().readdirSync(directory)) ?? [];

  const runs = new Map<string, StartedRun>();
  for (const file of files.filter((each) => each.endsWith(".json"))) {
    const path = `${directory}/${file}`;
    const run = readStateFile(path, startedRunSchema());
    if (typeof run !== "string" && run.uid === process.uid) runs.set(path, run);
  }
  return runs;
}

function startedRunSchema(): v.GenericSchema<StartedRun> {
  return v.object({
    name: v.string(),
    uid: v.number(),
    startedAt: v.pipe(v.number(), v.finite()),
    holder: v.string(),
    boot: v.nullable(v.string()),
  });
}

function runningDirectory({ env }: HostProcess): string {
  return `${stateDirectory(homeOf(env), env)}/running`;
}

function remove(path: string): void {
  orNull(() => nodeFs().unlinkSync(path));
}
