/**
 * `config edit`: opens the settings in an editor, at the line of the first mistake. The editor gets
 * a draft beside the file. The draft replaces the file in one step, so no runner reads half a
 * change. Without --force, the draft must be valid, and the file must not have changed meanwhile.
 */
import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { replaceFile, writeNewFile } from "../../platform/write_file.ts";
import { attempt } from "../../settings/contents.ts";
import { locate, userFile } from "../../settings/file.ts";
import { loadSettings, SettingsError } from "../../settings/mistakes.ts";
import { trustedFile } from "../../settings/trust.ts";
import { checkCommands } from "./configured_commands.ts";
import type { Context } from "../context.ts";

interface EditOptions {
  readonly force: boolean;
  /** Lets the user edit a file. Returns why the editor failed, or null. */
  readonly edit: (file: string, line: number | null) => Promise<string | null>;
}

interface EditResult {
  readonly file: string;
  /** The file that keeps the edits, if they were not saved. */
  readonly draft: string | null;
  readonly problem: "invalid" | "conflict" | "missing command" | null;
}

export async function editSettings(
  context: Context,
  { force, edit }: EditOptions,
): Promise<EditResult> {
  const located = locate(context);
  if (located === null)
    throw new OutboxError(
      "no",
      "no settings file found",
      `run outbox init to create ${userFile(context.env)}`,
    );

  const file = trustedFile(located.path, context.uid);
  const old = bytesOf(file, context);
  // The draft is in the directory of the file, so that relative paths in it mean the same.
  const draft = `${file}.draft`;
  const isResumed = makeDraft(draft, old);
  const isStale = isResumed && changedAt(file) > changedAt(draft);
  if (isResumed) context.warn(`resuming the draft ${draft}; delete it to start over`);

  const check = (): Problem | null => problemIn(draft, context);
  const failure = await edit(draft, check()?.line ?? null);
  const edited = existsSync(draft) ? bytesOf(draft, context) : null;
  const isSame = edited !== null && edited.equals(old);
  const isDiscarded = edited === null || edited.length === 0;
  if (isDiscarded || isSame) rmSync(draft, { force: true });

  if (failure !== null) {
    const kept = existsSync(draft) ? `; your edits are in ${draft}` : "";
    const hint = `set EDITOR to another editor${kept}`;
    throw new OutboxError("no", `${failure}, so the settings were not changed`, hint);
  }
  if (isSame) {
    context.warn(`${file} is unchanged`);
    return { file, draft: null, problem: null };
  }
  if (isDiscarded)
    throw new OutboxError(
      "no",
      `${draft} is ${edited === null ? "missing" : "empty"}, so the settings were not changed`,
      "run outbox config edit again and save the file",
    );

  const problem = check();
  for (const line of problem?.lines ?? []) context.warn(line);
  const isWrong = problem?.isWrong === true;
  const hasConflict = isStale || !bytesOf(file, context).equals(old);
  if (isWrong && !force) return { file, draft, problem: "invalid" };
  if (hasConflict && !force) return { file, draft, problem: "conflict" };

  replaceFile(file, edited, context.entropy.id());
  rmSync(draft, { force: true });
  if (problem === null) return { file, draft: null, problem: null };
  return { file, draft: null, problem: isWrong ? "invalid" : "missing command" };
}

/** Reads all bytes, because a file that is no valid text has to be edited too. */
function bytesOf(path: string, context: Context): Buffer {
  return attempt(path, () => readFileSync(trustedFile(path, context.uid)));
}

function changedAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}

/** Returns whether there was a draft already. */
function makeDraft(draft: string, content: Buffer): boolean {
  try {
    writeNewFile(draft, content);
    return false;
  } catch (error) {
    if (error instanceof OutboxError && error.kind === "no") return true;
    throw error;
  }
}

interface Problem {
  /** The line of the first problem; null if unknown. */
  readonly line: number | null;
  readonly lines: readonly string[];
  /** Whether the settings are invalid. False if only a command is missing. */
  readonly isWrong: boolean;
}

function problemIn(file: string, context: Context): Problem | null {
  try {
    const explained = loadSettings({ ...context, config: file });
    const { mistakes, missing } = checkCommands(explained, context);
    const problems = [...mistakes, ...missing];
    const [first] = problems;
    if (first === undefined) return null;
    const lines = problems.map(({ message }) => message);
    return { line: first.line, lines, isWrong: mistakes.length > 0 };
  } catch (error) {
    if (error instanceof SettingsError)
      return { line: error.line, lines: error.problems, isWrong: true };
    if (error instanceof OutboxError)
      return { line: null, lines: [errorText(error)], isWrong: true };
    throw error;
  }
}
