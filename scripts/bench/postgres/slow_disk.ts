/** Makes a server's commits as slow as on a network disk. This needs Linux and a C compiler. */
import { chmodSync, type DisposableTempDir, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findPrograms } from "../../../test/fixtures/postgres/programs.ts";
import { connectTo } from "../../../test/fixtures/postgres/server.ts";

const LIBRARY = "slow_disk.so";
const COMMITS = 50;

/** Compiles the delay into a library for `LD_PRELOAD`. */
export async function compileDelay(
  library: string,
  delayMs: number,
  flags: readonly string[] = [],
): Promise<void> {
  if (Bun.which("cc") === null)
    throw new Error("needs a C compiler to slow the disk down; install gcc or clang as `cc`");
  const options = ["-shared", "-fPIC", `-DDELAY_NS=${Math.round(delayMs * 1e6)}L`, ...flags];
  await Bun.$`cc ${options} -o ${library} ${join(import.meta.dir, "slow_disk.c")} -ldl`;
}

/** Returns a directory with `initdb`, and a `postgres` that preloads the delay. */
export async function slowPrograms(delayMs: number): Promise<DisposableTempDir> {
  const { bin } = await findPrograms();
  using making = new DisposableStack();
  // The server may run as another user, who cannot enter this user's directories.
  const directory = making.use(mkdtempDisposableSync("/tmp/outbox-slow-disk-"));
  const library = join(directory.path, LIBRARY);
  await compileDelay(library, delayMs);
  for (const [name, preload] of Object.entries({ initdb: "", postgres: library })) {
    const command = `LD_PRELOAD=${preload} exec ${Bun.$.escape(join(bin, name))} "$@"`;
    writeFileSync(join(directory.path, name), `#!/bin/sh\n${command}\n`);
  }
  for (const name of ["", "initdb", "postgres", LIBRARY])
    chmodSync(join(directory.path, name), 0o755);
  making.move();
  return directory;
}

/** @throws Error unless the server has loaded the delay, and every commit takes that long */
export async function checkDelay(address: string, delayMs: number): Promise<void> {
  await using sql = connectTo(address);
  const [{ maps }] = await sql`SELECT pg_read_file('/proc/self/maps') AS maps`;
  if (!String(maps).includes(LIBRARY)) throw new Error(`the server did not load ${LIBRARY}`);
  await sql`CREATE TABLE commits ()`;
  for (let done = 0; done < COMMITS; done += 1) {
    const began = performance.now();
    await sql`INSERT INTO commits DEFAULT VALUES`;
    const tookMs = performance.now() - began;
    if (tookMs < delayMs)
      throw new Error(
        `a delay of ${delayMs} ms has no effect: a commit took ${tookMs.toFixed(2)} ms`,
      );
  }
}
