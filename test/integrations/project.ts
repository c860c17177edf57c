/** This directory acts as an application that depends on the packed outbox. */
import { suffix } from "bun:ffi";
import { join } from "node:path";

export const MODULES = join(import.meta.dir, "node_modules");
/** A project in which npm has chosen the versions of better-sqlite3. */
export const PRISMA_SHOP = join(import.meta.dir, "prisma_shop");
export const TSC = [
  process.execPath,
  join(import.meta.dir, "../../node_modules/typescript/bin/tsc"),
];

/** The oldest supported Node. Most tests use the one in PATH. */
export const OLDEST_NODE = "26.1";
/** The library refuses to load on the first, and refuses the `node:sqlite` of the second. */
export const REFUSED_NODES = ["20.5", "22.13"] as const;

export function nodePath(version: string): string {
  return process.env[nodeVariable(version)] ?? join(MODULES, ".cache", version, "bin/node");
}

export function nodeVariable(version: string): string {
  return `TEST_NODE_${parseInt(version)}`;
}

/** The library refuses to load on these. The oldest supported Bun is the one that runs the tests. */
export const REFUSED_BUNS = ["1.3.0", "1.4.5"] as const;
export const SQLITE_VERSIONS = ["3.39.4", "3.42.0"] as const;

export function bunPath(version: string): string {
  return join(MODULES, ".cache", `bun-${version}`, "bin/bun");
}

export function sqlitePath(version: (typeof SQLITE_VERSIONS)[number]): string {
  return join(MODULES, ".cache", `sqlite-${version}`, `lib/libsqlite3.${suffix}`);
}

/** Returns the output of a command. @throws with the output if it fails or does not exit */
export async function run(
  command: string[],
  cwd: string = import.meta.dir,
  timeout = 100_000,
): Promise<string> {
  const env = { ...process.env, CHECKPOINT_DISABLE: "1", DO_NOT_TRACK: "1" }; // Prisma's telemetry
  const child = Bun.spawn(command, { cwd, env, stderr: "pipe", timeout });
  const output = (await Promise.all([child.stdout.text(), child.stderr.text()])).join("");
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")} failed\n${output}`);
  return output;
}
