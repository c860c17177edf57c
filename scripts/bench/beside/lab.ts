/**
 * Has workers drain a backlog from a SQLite file on a slow disk, while this process plays the
 * application and writes to the same file. It needs Linux and a C compiler.
 */
import { Database } from "bun:sqlite";
import { copyFileSync, existsSync, mkdtempDisposableSync } from "node:fs";
import { basename, join } from "node:path";
import { findNode, installPeers } from "../peers.ts";
import type { Place } from "../place.ts";
import { compileDelay } from "../postgres/slow_disk.ts";
import { scaled } from "../smoke.ts";

const BACKLOG = scaled(100_000, 10_000);
const WARM_UP_MS = scaled(1_000, 200);
/** The application's busy timeout, which is the library's default. */
const TIMEOUT_MS = 5_000;

/** The options of peers/backlog.mjs. */
interface Role {
  /** The path of outbox's library; null for plainjob. */
  readonly library: string | null;
  readonly role: "fill" | "work" | "drain";
  readonly count?: number;
  readonly handlerMs?: number;
}

export interface Load {
  readonly runtime: "Node" | "Bun";
  readonly workers: number;
  readonly role: "work" | "drain";
  /** The mean time of a handler. */
  readonly handlerMs: number;
  /** The mean pause between two writes of the application; null if it does not write. */
  readonly writesEveryMs: number | null;
  readonly lastsMs: number;
}

export interface Observed {
  readonly perS: number;
  /** How long each write of the application took. One that failed took the busy timeout. */
  readonly waitsMs: readonly number[];
}

export interface Lab {
  observe(library: Role["library"], load: Load): Promise<Observed>;
}

/** Returns the variables with which each sync of a process takes this much longer. */
export async function slowDisk(place: Place, syncMs: number): Promise<Record<string, string>> {
  const library = place.file("slow_disk.so");
  await compileDelay(library, syncMs, ["-DWITH_FSYNC"]);
  return { LD_PRELOAD: library };
}

export async function openLab(place: Place, syncMs: number): Promise<Lab> {
  const script = join(await installPeers(), "backlog.mjs");
  const runtimes = { Node: await findNode(), Bun: process.execPath };
  const env = await slowDisk(place, syncMs);

  /** Each queue fills its backlog once, and every run gets a copy. */
  const backlogOf = (library: Role["library"]): string => {
    const path = place.file(`backlog-${Bun.hash(String(library))}.db`);
    const role: Role = { library, role: "fill", count: BACKLOG };
    const argv = [runtimes.Node, script, path, JSON.stringify(role)];
    if (!existsSync(path)) place.run({ name: `filling ${basename(path)}`, argv, env: {} });
    return path;
  };

  return {
    async observe(library, load) {
      using directory = mkdtempDisposableSync(place.file("beside-"));
      const path = join(directory.path, "app.db");
      copyFileSync(backlogOf(library), path);
      await Bun.$`sync ${path}`;
      using db = new Database(path);
      db.run(`PRAGMA busy_timeout = ${TIMEOUT_MS}; PRAGMA synchronous = NORMAL`);

      const role: Role = { library, role: load.role, handlerMs: load.handlerMs };
      const argv = [runtimes[load.runtime], script, path, JSON.stringify(role)];
      await using running = new AsyncDisposableStack();
      const workers = Array.from({ length: load.workers }, () =>
        Bun.spawn(argv, { env, stderr: "inherit" }),
      );
      for (const worker of workers) running.defer(() => kill(worker));
      await Promise.all(workers.map(({ stdout }) => stdout.getReader().read()));
      await Bun.sleep(WARM_UP_MS);

      const observed = await writeBeside(db, library === null ? PLAINJOB_LEFT : OUTBOX_LEFT, load);
      if (workers.some(({ exitCode }) => exitCode !== null)) throw new Error("a worker has ended");
      return observed;
    },
  };
}

const OUTBOX_LEFT = "SELECT count(*) AS n FROM dispatch_outbox WHERE status = 'pending'";
const PLAINJOB_LEFT = "SELECT count(*) AS n FROM plainjob_jobs WHERE status = 0";

/** @param leftSql counts the messages that are still waiting */
async function writeBeside(db: Database, leftSql: string, load: Load): Promise<Observed> {
  const countLeft = (): number => db.query<{ n: number }, []>(leftSql).get()?.n ?? 0;
  const beganMs = performance.now();
  const before = countLeft();

  const waitsMs = [];
  const { writesEveryMs, lastsMs } = load;
  if (writesEveryMs === null) await Bun.sleep(lastsMs);
  else
    do {
      await Bun.sleep(writesEveryMs * (0.75 + Math.random() / 2));
      waitsMs.push(timeWrite(db));
    } while (performance.now() < beganMs + lastsMs);

  const tookMs = performance.now() - beganMs;
  const after = countLeft();
  if (after === 0) throw new Error("the backlog is too short for this machine");
  return { perS: ((before - after) * 1_000) / tookMs, waitsMs };
}

function timeWrite(db: Database): number {
  const beganMs = performance.now();
  try {
    db.run("INSERT INTO orders VALUES (1)");
  } catch (error) {
    if (!String(error).includes("database is locked")) throw error;
  }
  return performance.now() - beganMs;
}

async function kill(worker: Bun.Subprocess): Promise<void> {
  worker.kill("SIGKILL");
  await worker.exited;
}
