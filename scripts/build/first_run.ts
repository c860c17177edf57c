/** Compiles the executable of an installed package. bin/outbox passes the path to create. */
import { Database } from "bun:sqlite";
import { cpSync, mkdirSync, mkdtempSync, renameSync, rmSync, statSync, symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { dependencies } from "../../package.json" with { type: "json" };

const root = join(import.meta.dir, "../..");
/** The executable gets this directory's modification time, so the launcher can detect an update. */
const STAMP = join(root, "bin");
const LOCK_TIMEOUT_MS = 300_000;

try {
  const target = process.argv[2];
  if (target === undefined) throw new Error("usage: first_run.ts TARGET");
  compileOnce(target);
} catch (error) {
  console.error(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
}

function compileOnce(target: string): void {
  mkdirSync(dirname(target), { recursive: true });
  // Concurrent calls wait for one build. SQLite's lock is portable and ends with its process.
  using lock = new Database(`${target}.lock`);
  lock.run(`PRAGMA busy_timeout = ${LOCK_TIMEOUT_MS}`);
  lock.run("BEGIN IMMEDIATE");
  if (statSync(target, { throwIfNoEntry: false })?.mtimeMs === statSync(STAMP).mtimeMs) return;
  // Removing the parent also removes whatever a killed build left behind.
  const builds = `${target}.build`;
  try {
    mkdirSync(builds, { recursive: true });
    const stage = mkdtempSync(join(builds, "stage-"));
    run(["touch", "-r", STAMP, "stamp"], stage);
    copySources(stage);
    run([process.execPath, "scripts/build/build.ts"], stage);
    run(["touch", "-r", "stamp", "dist/outbox"], stage);
    renameSync(join(stage, "dist/outbox"), target);
  } finally {
    rmSync(builds, { recursive: true, force: true });
  }
}

/**
 * Recreates the layout of a checkout. The package may be read-only, and its dependencies may be
 * hoisted out of reach of the `paths` in tsconfig.json.
 */
function copySources(stage: string): void {
  for (const name of ["package.json", "tsconfig.json", "scripts", "src"])
    cpSync(join(root, name), join(stage, name), { recursive: true });
  for (const name of Object.keys(dependencies)) {
    const link = join(stage, "node_modules", name);
    mkdirSync(dirname(link), { recursive: true });
    symlinkSync(dirname(Bun.resolveSync(`${name}/package.json`, root)), link);
  }
}

function run(command: string[], cwd: string): void {
  const { success, stderr } = Bun.spawnSync(command, { cwd });
  if (!success) throw new Error(stderr.toString().trim() || `${command.join(" ")} failed`);
}
