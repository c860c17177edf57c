/** Finds the commit of the files in this directory. */
import { existsSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dir, "../..");

/** Returns the commit if all files equal it. Null if one differs, or without git. */
export function exactCommit(): string | null {
  // An installed package may be inside the repository of another project.
  if (!existsSync(join(root, ".git"))) return null;
  const changed = git("status", "--porcelain");
  return changed === "" ? git("rev-parse", "HEAD") : null;
}

/** Returns the output of git. Null if git fails or is missing. */
export function git(...args: readonly string[]): string | null {
  if (Bun.which("git") === null) return null;
  const run = Bun.spawnSync(["git", ...args], { cwd: root, stdin: "ignore", stderr: "ignore" });
  return run.exitCode === 0 ? run.stdout.toString().trim() : null;
}
