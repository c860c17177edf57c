/**
 * Keeps secret files out of Git, by listing them in the `.gitignore` beside them before they are
 * written. That also covers a bare repository, which cannot be seen, and one that is made later.
 */
import {
  appendFileSync,
  lstatSync,
  readFileSync,
  realpathSync,
  rmSync,
  truncateSync,
} from "node:fs";
import { basename, dirname, join } from "node:path";
import { OutboxError, refusedWords } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import { orNull } from "../../platform/system.ts";
import { writeNewFile } from "../../platform/write_file.ts";
import { isIgnored, workTreeOf } from "../../transport/command/git.ts";
import type { Context } from "../context.ts";
import type { SecretFile } from "./secret_files.ts";

export interface IgnoredSecrets {
  /** Restores the `.gitignore`, for a command that saves nothing after all. */
  readonly undo: () => void;
  /** Names the secrets that could not be protected, but were no reason to refuse. */
  readonly warnings: readonly string[];
}

/**
 * @param secrets files of one directory
 * @throws OutboxError `no` if Git would still stage a new secret. Then nothing has changed.
 */
export function keepOutOfGit(secrets: readonly SecretFile[], env: Context["env"]): IgnoredSecrets {
  const directory = realpathSync(dirname(secrets[0]?.path ?? "."));
  const gitignore = join(directory, ".gitignore");
  const names = secrets.map(({ path }) => basename(path));
  const { undo, problem } = addEntries(gitignore, names);

  const isInWorkTree = workTreeOf(gitignore) !== null;
  const warnings: string[] = [];
  for (const { path, isSaved } of secrets) {
    const ignored = isInWorkTree ? isIgnored(join(directory, basename(path)), env) : null;
    const isSafe = ignored ?? problem === null;
    if (isSafe) continue;

    // The entry is the last one that Git reads for the file, so only the index can overrule it.
    const [why, fix] =
      problem === null
        ? [
            `Git tracks the secret file ${path}`,
            `run git rm --cached ${quoted(path)}, and replace any secret that was committed`,
          ]
        : [
            `cannot list the secret file ${basename(path)} in ${gitignore}: ${problem}`,
            "make that a regular file that you can write to, and repeat this command",
          ];
    if (isInWorkTree && !isSaved) {
      undo();
      throw new OutboxError("no", why, fix);
    }
    warnings.push(`${why}; ${fix}`);
  }
  return { undo, warnings };
}

interface AddedEntries {
  readonly undo: () => void;
  /** Why the names could not be listed, or null. */
  readonly problem: string | null;
}

/** Appends the missing names, so that the file keeps its bytes, its owner and its mode. */
function addEntries(gitignore: string, names: readonly string[]): AddedEntries {
  let undo = (): void => {};
  try {
    const stats = lstatSync(gitignore, { throwIfNoEntry: false });
    if (stats?.isSymbolicLink()) return { undo, problem: "Git does not follow that symlink" };
    if (stats?.isFile() === false) return { undo, problem: "not a regular file" };

    const old = stats === undefined ? "" : readFileSync(gitignore, "utf8");
    const missing = names.map(patternOf).filter((pattern) => !isListed(pattern, old));
    const lines = missing.map((pattern) => `/${pattern}\n`).join("");
    if (stats === undefined) {
      writeNewFile(gitignore, lines);
      undo = () => void orNull(() => rmSync(gitignore));
    } else if (missing.length > 0) {
      undo = () => void orNull(() => truncateSync(gitignore, stats.size));
      appendFileSync(gitignore, old === "" || old.endsWith("\n") ? lines : `\n${lines}`);
    }
    return { undo, problem: null };
  } catch (error) {
    undo(); // a full disk may have taken half a line
    const cause = error instanceof OutboxError ? (error.cause ?? error) : error;
    return { undo, problem: refusedWords(cause) };
  }
}

/** Escapes the wildcards in a name. A line break cannot be written, so `?` stands for it. */
function patternOf(name: string): string {
  return name.replace(/[\\*?[]/g, "\\$&").replace(/[\r\n]/g, "?");
}

/** An entry counts only if no later line with `!` could take it back. */
function isListed(pattern: string, text: string): boolean {
  const lines = text.split(/\r?\n/);
  const entry = lines.findLastIndex((line) => line === pattern || line === `/${pattern}`);
  return entry > lines.findLastIndex((line) => line.startsWith("!"));
}
