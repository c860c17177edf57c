/**
 * `config edit`: opens the settings in an editor, at the wrong line. The editor gets a draft beside
 * the file. The draft replaces the file in one step, so no runner reads half a change. Without
 * --force it must be right, and nobody else may have changed the file meanwhile.
 */
import { existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { basename } from "node:path";
import { OutboxError } from "../core/errors.ts";
import { inShell } from "../diagnostics/fixes.ts";
import { quoted } from "../core/text.ts";
import { attempt } from "../settings/contents.ts";
import { locate, userFile } from "../settings/file.ts";
import { loadSettings, SettingsError } from "../settings/mistakes.ts";
import { trustedFile } from "../settings/trust.ts";
import { runForeground } from "../transport/command/foreground.ts";
import type { Args } from "./args/args.ts";
import { checkCommands } from "../app/configured_commands.ts";
import { choiceOf } from "./context.ts";
import { exitCode, OK } from "./exit.ts";
import type { Io } from "./terminal/io.ts";
import { errorText, warn } from "./terminal/output.ts";
import { printNotes } from "./screens/trouble_text.ts";
import { replaceFile, writeNewFile } from "../platform/write_file.ts";

export async function editSettings(args: Args, io: Io): Promise<number> {
  const choice = choiceOf(args, io);
  const located = locate(choice);
  if (located === null)
    throw new OutboxError(
      "no",
      "there is no settings file to edit",
      `run outbox init to create ${userFile(io.env)}`,
    );
  const file = trustedFile(located.path, io.uid);
  const old = bytesOf(file, io);
  // The draft is in the directory of the file, so that relative paths in it mean the same.
  const draft = `${file}.draft`;
  const isLeft = makeDraft(draft, old);
  const isStale = isLeft && changedAt(file) > changedAt(draft);
  if (isLeft) warn(io, `resuming the draft ${draft}; delete it to start over`);
  const check = (): Problem | null => problemIn(draft, args, io);
  const failure = await edit(draft, check()?.line ?? null, io);
  const edited = existsSync(draft) ? bytesOf(draft, io) : null;
  const isSame = edited !== null && edited.equals(old);
  if (edited === null || edited.length === 0 || isSame) rmSync(draft, { force: true });
  if (failure !== null) {
    const kept = existsSync(draft) ? `; your edits are in ${draft}` : "";
    const hint = `set EDITOR to another editor${kept}`;
    throw new OutboxError("no", `${failure}, so the settings were not changed`, hint);
  }
  if (isSame) {
    warn(io, `${file} is unchanged`);
    return OK;
  }
  if (edited === null || edited.length === 0)
    throw new OutboxError(
      "no",
      `${draft} is ${edited === null ? "gone" : "empty"}, so the settings were not changed`,
      "run outbox config edit again and save the file",
    );
  const problem = check();
  for (const line of problem?.lines ?? []) warn(io, line);
  const isWrong = problem?.isWrong === true;
  const isOutrun = isStale || !bytesOf(file, io).equals(old);
  if ((isWrong || isOutrun) && !args.on("force")) {
    printRefusal(isWrong ? null : file, draft, args, io);
    return exitCode(isWrong ? "settings" : "no");
  }
  replaceFile(file, edited, io.entropy.id());
  rmSync(draft, { force: true });
  return problem === null ? OK : exitCode(isWrong ? "settings" : "no");
}

/** @param outrun the settings file, if it was changed after the draft was made */
function printRefusal(outrun: string | null, draft: string, args: Args, io: Io): void {
  const config = args.text("config");
  const command = `outbox config edit${config === undefined ? "" : ` --config ${quoted(config)}`}`;
  const why =
    outrun === null ? "the draft has errors" : `${outrun} was modified while you were editing`;
  const remedies = [
    outrun === null
      ? inShell("Keep editing", command)
      : inShell("Compare them", `diff ${quoted(outrun)} ${quoted(draft)}`),
    inShell("Save anyway", `${command} --force`),
    inShell("Discard", `rm ${quoted(draft)}`),
  ];
  printNotes([{ why: `Not saved: ${why}`, remedies }], io);
}

/** Reads all bytes, because a file that is no valid text has to be edited too. */
function bytesOf(path: string, io: Io): Buffer {
  return attempt(path, () => readFileSync(trustedFile(path, io.uid)));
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

function problemIn(file: string, args: Args, io: Io): Problem | null {
  try {
    const explained = loadSettings({ ...choiceOf(args, io), config: file });
    const { missing } = checkCommands(explained, io);
    const [first] = missing;
    if (first === undefined) return null;
    const lines = missing.map(({ message }) => message);
    return { line: first.line, lines, isWrong: false };
  } catch (error) {
    if (error instanceof SettingsError)
      return { line: error.line, lines: error.problems, isWrong: true };
    if (error instanceof OutboxError)
      return { line: null, lines: [errorText(error)], isWrong: true };
    throw error;
  }
}

/** Editors that accept `+LINE` before the file. */
const TAKE_LINE = /^(?:g?vim?|nvim|view|nano|pico|emacs(?:client)?|joe|jed|mg|kak|micro|ne)$/;

/** Returns what went wrong with the editor; null if nothing did. */
async function edit(file: string, line: number | null, io: Io): Promise<string | null> {
  const named = [io.env["VISUAL"], io.env["EDITOR"]].map((each) => each?.trim() ?? "");
  const editor = named.find((each) => each !== "") ?? "vi";
  const name = basename(editor.split(" ")[0] ?? "");
  const place = line !== null && TAKE_LINE.test(name) ? [`+${line}`] : [];
  const { onSignal, ignoresHangup } = io.interrupts();
  // The variable may contain flags, as in `code --wait`. With `exec` no shell stands between this
  // process and the editor: it would end at a ^C that the editor handles.
  const argv = ["/bin/sh", "-c", `exec env ${editor} "$@"`, editor, ...place, file];
  const ran = await runForeground({ argv, env: io.env, onSignal, ignoresHangup });
  if (ran.kind === "ended" && ran.code === 0) return null;
  const what = ran.kind === "ended" ? `exited with code ${ran.code}` : ran.error;
  return `the editor (${editor}) ${what}`;
}
