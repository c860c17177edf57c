/** `outbox init [FILE]`: writes a first settings file. It works without changes. */
import { defineCommand } from "citty";
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { OutboxError } from "../../core/errors.ts";
import { escapeControls } from "../../core/text.ts";
import { follow } from "../../platform/trust.ts";
import { nameOf, sudoName } from "../../platform/users.ts";
import { filesBy, users } from "../../platform/files.ts";
import { namedFile, userFile } from "../../settings/file.ts";
import { loadSettings } from "../../settings/mistakes.ts";
import { MESSAGES, skeleton } from "../../settings/skeleton.ts";
import type { Args } from "../args/args.ts";
import { choiceOf, warnOfIgnoredFiles } from "../context.ts";
import { OK } from "../exit.ts";
import { pathFrom } from "../terminal/input.ts";
import type { Io } from "../terminal/io.ts";
import { errorText, jsonLine, warn } from "../terminal/output.ts";
import { explainingRefusal, writeNewFile } from "../../platform/write_file.ts";
import { type Arguments, handler } from "../args/command.ts";
import { JSON_FLAG } from "../args/flags.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "init",
    group: "Set up",
    description: "Create a working settings file",
    usage: "init [FILE]",
    details: [
      "The new file works immediately: it appends each message to ~/messages.txt until you set your own command. All other settings are listed as comments. An existing file is never overwritten. Without FILE, the default location is used.",
    ],
    examples: [{ line: "outbox init", description: "In ~/.config/outbox/settings.yaml" }],
    exits: [1, 65, 74, 77],
  },
  args: {
    FILE: { type: "positional", description: "The file to write", required: false },
    ...JSON_FLAG,
  },
  run: handler(run),
});

function run(args: Args, io: Io): Promise<number> {
  const [word] = args.words;
  if (word === "-") {
    io.out(skeleton());
    return Promise.resolve(OK);
  }
  if (word === "")
    throw new OutboxError(
      "usage",
      "init needs a file name",
      "pass a path, or omit it for the default location",
    );
  const named =
    word === undefined ? (namedFile(choiceOf(args, io))?.path ?? null) : pathFrom(io, word);
  const file = named ?? userFile(io.env);
  refuseForeignPlace(file, io);
  // Only the default directory is created. If another one is missing, its name is probably
  // mistyped.
  if (named === null) {
    const directory = dirname(file);
    explainingRefusal(directory, () => mkdirSync(directory, { recursive: true, mode: 0o700 }));
  }
  writeNewFile(file, skeleton());
  warnIfUntrusted(file, io);
  if (named === null) warnOfIgnoredFiles("user", io);
  io.out(args.on("json") ? jsonLine({ file }) : `${escapeControls(file)}\n`);
  if (io.terminal().stderr)
    io.err(`Messages are appended to ${MESSAGES} until you change notify_template.`);
  return Promise.resolve(OK);
}

/**
 * Throws if the file would be in a directory of another user, or behind a link that another user
 * can change. Commands refuse settings in such a directory. A file that root writes into a user's
 * home would stop that user's commands. Such a link could lead the file anywhere.
 */
function refuseForeignPlace(file: string, { uid }: Io): void {
  explainingRefusal(file, () => {
    const { foreign, link } = follow(file, uid, filesBy());
    if (foreign !== null) {
      const known = users();
      throw new OutboxError(
        "permission",
        `cannot write ${file}: ${foreign.path} belongs to ${nameOf(foreign.facts.uid, known)}`,
        uid === 0
          ? `run it as that user: sudo -u ${sudoName(foreign.facts.uid, known)} outbox init`
          : "choose a directory that you own",
      );
    }
    if (link?.is === "planted")
      throw new OutboxError(
        "permission",
        `cannot write ${file}: it is reached through a symlink that other users can change: ${link.path}`,
        "pass the real path",
      );
  });
}

/**
 * Prints the error with which the next command would refuse the file. For example, others may be
 * able to write to its directory.
 */
function warnIfUntrusted(file: string, io: Io): void {
  try {
    loadSettings({ config: file, env: io.env, uid: io.uid });
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    warn(io, errorText(error));
  }
}
