/**
 * Reads the settings file, which names commands to run. It is refused if anybody but root and the
 * caller could change or exchange it.
 */
import { OutboxError } from "../core/errors.ts";
import { copyable, escapeControls, quoted } from "../core/text.ts";
import { type Exposure, exposureOf, type FileFacts, follow } from "../platform/trust.ts";
import { sudoName } from "../platform/users.ts";
import { filesBy, isPlainWay, plainFacts, users, specialKind } from "../platform/files.ts";
import { attempt, readText } from "./contents.ts";
import { SettingsFileError } from "./file_error.ts";

/**
 * Reads the settings file at `path`.
 * @param path absolute
 * @param uid the caller's
 * @returns the path with all links followed, except those of a ConfigMap, and the text
 * @throws OutboxError `permission` when others could change it or it cannot be read; `settings`
 *   when it is no text file
 */
export function readTrusted(
  path: string,
  uid: number,
): { readonly file: string; readonly text: string } {
  const isPlain = isPlainWay(path, uid) && plainFacts(path, "file", uid) !== null;
  const file = isPlain ? path : trustedFile(path, uid);
  return { file: isPlain ? file : stablePath(file, uid), text: readText(file) };
}

/**
 * Returns a path to the file that survives an update of a Kubernetes volume. Kubernetes links each
 * file into a directory such as `..2026_01_31_12_00_00.123`, and deletes that directory at the next
 * update. So running commands and relative paths need the symlink, not its target.
 */
function stablePath(real: string, uid: number): string {
  const link = real.replace(/\/\.\.\d[^/]*(?=\/)/, "");
  if (link === real) return real;
  return attempt(link, () => follow(link, uid, filesBy())).real === real ? link : real;
}

/**
 * Returns the path with all links followed. Nobody else could exchange the file there, so whoever
 * opens it gets the file that was checked.
 */
export function trustedFile(path: string, uid: number): string {
  // Many systems give each user a private group, and make files group-writable by default. That is
  // unusual for root, so such a mode is accepted only for other users.
  const way = attempt(path, () => follow(path, uid, filesBy(), uid !== 0));
  if (way.file === null && way.link?.is !== "planted")
    throw new OutboxError(
      "settings",
      `the settings file ${escapeControls(path)} does not exist or is a broken symlink`,
      "fix or remove the symlink",
    );

  // This check comes before the file is opened. Opening a pipe waits for a writer, and opening a
  // device may do anything.
  if (way.file !== null && way.file.kind !== "file")
    throw new OutboxError(
      "settings",
      `the settings file ${escapeControls(way.real)} is ${specialKind(process.getBuiltinModule("node:fs").lstatSync(way.real))}`,
      "use a regular file",
    );

  const exposure = exposureOf(way);
  if (exposure !== null) throw refusal(exposure, way.file === null ? path : way.real, uid);
  // `follow` also trusts the owner of `/`. In a container whose user IDs are not the host's, that
  // may be anybody, so the file itself must belong to the caller or to root.
  if (way.file !== null && way.file.uid !== uid && way.file.uid !== 0)
    throw refusal({ by: "owner", path: way.real, facts: way.file }, way.real, uid);
  return way.real;
}

/**
 * Returns the error for a file that others could change. No hint suggests taking away access that
 * another user may need.
 */
function refusal(exposure: Exposure, file: string, uid: number): OutboxError {
  const name = escapeControls(exposure.path);
  const what = whatIs(exposure.path, file);
  switch (exposure.by) {
    case "link":
      return new OutboxError(
        "permission",
        `the settings file ${escapeControls(file)} is reached through a symlink that other users can change: ${name}`,
        "restrict write access to the symlink's directory, mount it read-only, or pass a file outside it with --config",
      );
    case "owner": {
      const message = `${what} is owned by another user (uid ${exposure.facts.uid}), who could make outbox run their commands: ${name}`;
      if (uid !== 0)
        return new OutboxError(
          "permission",
          message,
          "pass a settings file that you own with --config",
        );
      const sudo = `sudo -u ${sudoName(exposure.facts.uid, users())} outbox`;
      return new OutboxError("permission", message, `run it as that user: ${sudo}`, {
        fix: { label: "Run as that user", command: `${sudo} status --config ${quoted(file)}` },
      });
    }
    case "mode": {
      const { hint, command } = fixFor(exposure.facts, quoted(exposure.path), uid);
      return new SettingsFileError(
        "permission",
        `${what} is writable by other users, who could make outbox run their commands: ${name}`,
        copyable(hint),
        { command },
      );
    }
    default:
      return exposure satisfies never;
  }
}

function whatIs(path: string, file: string): string {
  if (path === file) return "the settings file";
  const isItsOwn = path === (file.slice(0, file.lastIndexOf("/")) || "/");
  return `${isItsOwn ? "the directory of" : "a directory above"} the settings file`;
}

function fixFor(
  { kind, uid: owner, gid, mode }: FileFacts,
  name: string,
  uid: number,
): { hint: string; command?: string } {
  const command = `${owner === uid ? "" : "sudo "}chmod go-w ${name}`;
  if (kind === "file") return { hint: command, command };
  // Other users may need the mode of some directories: a sticky one (/tmp), one that is not the
  // caller's, and one that was given to a group.
  const canClose = owner === uid && gid === process.getgid?.() && (mode & 0o1000) === 0;
  const move = "move the file to a directory that only you can write";
  return canClose ? { hint: `${move}, or ${command}`, command } : { hint: move };
}
