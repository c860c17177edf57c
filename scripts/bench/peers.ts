/**
 * Runs outbox and other SQLite queues, each workload in a new process with a new file. The others
 * are not dependencies of this project: peers/ pins them, and they are installed in dist/.
 */
import { cpSync, existsSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { Priority } from "../../src/core/priority.ts";
import { buildLibrary } from "../build/library.ts";
import type { Place } from "./place.ts";
import { libraryOfRelease } from "./release.ts";

const HOME = join(import.meta.dir, "..", "..", "dist", "peers");
const OLDEST_NODE = 26;

export interface Run {
  readonly runtime: "Node" | "Bun";
  readonly queue: "outbox" | "plainjob" | "liteque" | "bunqueue";
  readonly load: "add" | "addMany" | "work" | "overtake";
  readonly count: number;
  /** How many messages a call of `addMany` has; 100 by default. */
  readonly perCall?: number;
  /** For outbox's `addMany`: the field in which the messages differ. A known key is a duplicate. */
  readonly own?: "nothing" | "dedup key" | "known key" | "tenant" | "time";
  readonly concurrency?: number;
  /** Whether handlers take 10 to 30 ms. */
  readonly waits?: boolean;
  /** The priorities of the five kinds, and of a sixth that has no messages. */
  readonly priorities?: readonly Priority[];
  /** For `overtake`: the destinations of the backlog, and the workers that run in turn. */
  readonly destinations?: number;
  readonly cases?: readonly (readonly [urgent: Priority, backlog: Priority, prefetch: number])[];
}

export interface Result {
  readonly perS: number;
  /** The CPU time of the process for each message. */
  readonly cpuUs: number;
  /** For each case of `overtake`: the most messages that started before the urgent one. */
  readonly passed?: readonly number[];
}

/** Installs the other queues, and returns their directory, which also has the scripts of peers/. */
export async function installPeers(): Promise<string> {
  cpSync(join(import.meta.dir, "peers"), HOME, { recursive: true });
  if (!existsSync(join(HOME, "node_modules", "liteque")))
    await Bun.$`npm ci --ignore-scripts --no-audit --no-fund --prefix ${HOME}`.quiet();
  return HOME;
}

/**
 * @param release the commit whose library stands for outbox; this checkout by default
 * @throws Error if Node or the packages cannot be had
 */
export async function peers(place: Place, release?: string): Promise<(run: Run) => Result> {
  await installPeers();
  const runtimes = { Node: await findNode(), Bun: process.execPath };
  const library = await (release ? libraryOfRelease(release) : buildLibrary(join(HOME, "outbox")));
  return (run) => {
    const directory = mkdtempSync(place.file("queue-"));
    const args = [join(directory, "queue.db"), JSON.stringify({ ...run, library })];
    const argv = [runtimes[run.runtime], join(HOME, "queue.mjs"), ...args];
    const output = place.run({ name: `${run.queue} on ${run.runtime}`, argv, env: {} });
    rmSync(directory, { recursive: true });
    return JSON.parse(output.trim().split("\n").at(-1) ?? "") as Result;
  };
}

export async function findNode(): Promise<string> {
  const version = await Bun.$`node -p process.versions.node`.nothrow().text();
  if (Number.parseInt(version, 10) >= OLDEST_NODE) return Bun.which("node") ?? "node";
  const prefix = join(HOME, "node");
  const fetched = join(prefix, "bin", "node");
  if (existsSync(fetched)) return fetched;
  if (Bun.which("micromamba") === null)
    throw new Error(`needs Node ${OLDEST_NODE} or later on the PATH, or micromamba to fetch it`);
  const options = ["--yes", "--override-channels", "--channel=conda-forge", "--prefix", prefix];
  await Bun.$`micromamba create ${options} nodejs=${OLDEST_NODE}`.quiet();
  return fetched;
}
