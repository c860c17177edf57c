/** Finds the settings file, the paths that it names, and the default database. */
import { isDenied, OutboxError, refusedWords } from "../core/errors.ts";
import { copyable, escapeControls, quoted } from "../core/text.ts";
import { filesBy, users } from "../platform/files.ts";
import { orNull } from "../platform/system.ts";
import type { SettingsLookup, SettingsOrigin } from "./settings.ts";
import { readTrusted } from "./trust.ts";

/** The settings file as it was found. Nothing in it is interpreted yet. */
export interface SettingsFile {
  readonly file: string | null;
  readonly origin: SettingsOrigin;
  /** Null if there is no file. Then the built-in settings hold. */
  readonly text: string | null;
  readonly place: SettingsContext;
}

/**
 * Finds and reads the settings file: the one that is named, else the first that exists.
 * @throws OutboxError `settings` (a named one is missing, no regular file, empty, not text),
 *   `permission` (others could change it)
 */
export function openSource(choice: SettingsLookup): SettingsFile {
  const located = locate(choice);
  if (located === null) return builtInSource(choice.env);

  const { file, text } = readTrusted(located.path, choice.uid);
  // An empty file is refused, because a failed write may have truncated a file that named a
  // database. A file that is meant to have no settings still has comments.
  if (text === "")
    throw new OutboxError(
      "settings",
      `the settings file ${escapeControls(file)} is empty, possibly after an interrupted write`,
      "restore it, or delete it and run `outbox init`",
    );

  return { file, origin: located.origin, text, place: placeOfFile(file, choice.env) };
}

export function builtInSource(env: SettingsLookup["env"]): SettingsFile {
  const home = homeOf(env);
  // Without a file no setting has a relative path, so any directory will do.
  return { file: null, origin: "built-in", text: null, place: placeOf(home, home, env) };
}

export const SYSTEM_FILE = "/etc/outbox/settings.yaml";
const MISNAMED = [
  "settings.yml",
  "settings.json",
  "config.yaml",
  "config.yml",
  "outbox.yaml",
  "outbox.yml",
];

/** Returns a warning for each misnamed settings file in the directories that were searched. */
export function ignoredFiles(origin: SettingsOrigin, env: SettingsLookup["env"]): string[] {
  if (origin === "--config" || origin === "OUTBOX_CONFIG") return [];
  return [userFile(env), ...(origin === "user" ? [] : [SYSTEM_FILE])].flatMap((expected) =>
    MISNAMED.map((name) => expected.replace(/[^/]+$/, name))
      .filter(isVisible)
      .map(
        (file) =>
          `${escapeControls(file)} is ignored; name it settings.yaml or pass it with --config`,
      ),
  );
}

/** Like `exists`, for warnings: a path that cannot be examined counts as missing. */
export function isVisible(path: string): boolean {
  return orNull(() => exists(path)) ?? false;
}

/**
 * Returns the path of the settings file, links not yet followed. Null if no file is named and none
 * exists.
 * @throws OutboxError `settings` if the named file is missing
 */
export function locate(
  choice: SettingsLookup,
): { readonly path: string; readonly origin: SettingsOrigin } | null {
  const named = namedFile(choice);
  if (named !== null) {
    if (exists(named.path)) return named;
    const what = `${named.origin} points to a settings file that does not exist: ${escapeControls(named.path)}`;
    const command = `outbox init ${quoted(named.path)}`;
    const hint = `check the path, or create it with ${copyable(command)}`;
    throw new OutboxError("settings", what, hint, {
      fix: { label: "Create it", command, note: "Check the path, or create the file." },
    });
  }

  const user = userFile(choice.env);
  if (exists(user)) return { path: user, origin: "user" };
  return exists(SYSTEM_FILE) ? { path: SYSTEM_FILE, origin: "system" } : null;
}

/**
 * Returns the file that the flag or the variable names, whether it exists or not. An empty variable
 * counts as unset.
 */
export function namedFile(
  choice: SettingsLookup,
): { readonly path: string; readonly origin: "--config" | "OUTBOX_CONFIG" } | null {
  const value = choice.config ?? (choice.env["OUTBOX_CONFIG"] || undefined);
  if (value === undefined) return null;

  const origin = choice.config === undefined ? "OUTBOX_CONFIG" : "--config";
  if (value === "" || value.includes("\0"))
    throw new OutboxError(
      "settings",
      `${origin} needs a file name`,
      "pass the path of a settings file",
    );
  // Invalid bytes are all decoded as U+FFFD, so such a name could refer to the wrong file.
  if (value.includes("\ufffd"))
    throw new OutboxError(
      "settings",
      `${origin} contains bytes that are not UTF-8, or the replacement character U+FFFD`,
      "rename the file, or use a symlink to it",
    );

  const start =
    value.startsWith("/") || value.startsWith("~/") ? "/" : (choice.cwd ?? process.cwd());
  return { path: absolute(value, { home: homeOf(choice.env), directory: start }), origin };
}

/** Returns the path of the user's own settings file, whether it exists or not. */
export function userFile(env: SettingsLookup["env"]): string {
  return `${baseDirectory(env, "XDG_CONFIG_HOME", `${homeOf(env)}/.config`)}/outbox/settings.yaml`;
}

/**
 * A dangling link counts as existing. Otherwise the program would run with settings that nobody
 * chose.
 */
function exists(path: string): boolean {
  try {
    return filesBy().facts(path) !== null;
  } catch (error) {
    throw new OutboxError(
      isDenied(error) ? "permission" : "settings",
      `cannot look for a settings file at ${escapeControls(path)}: ${refusedWords(error)}`,
      "fix the permissions, or pass another file with --config",
      { cause: error },
    );
  }
}

/**
 * Returns the user's home: HOME if that is absolute, else what the system says. Bun's `homedir`
 * (1.5.0) also returns a relative HOME, and then /etc/passwd decides.
 */
export function homeOf(env: SettingsLookup["env"]): string {
  if (env["HOME"]?.startsWith("/") === true) return env["HOME"];
  try {
    const known = process.getBuiltinModule("node:os").homedir();
    if (known.startsWith("/")) return known;
  } catch {
    // In a container, the uid may have no passwd entry.
  }
  const home = users().find(({ uid }) => uid === process.getuid?.())?.home;
  return home?.startsWith("/") === true ? home : "/";
}

/** What is needed to resolve the paths, variables and default database of a settings file. */
export interface SettingsContext {
  /** The directory of the settings file, absolute. Relative paths start here. */
  readonly directory: string;
  /** The user's home, absolute. `~/` stands for it. */
  readonly home: string;
  /** The database if no setting names one. Absolute. */
  readonly database: string;
  /** The environment from which `${VAR}` is expanded. */
  readonly env: SettingsLookup["env"];
}

/** Returns the place for a settings file in this directory. */
export function placeOf(
  directory: string,
  home: string,
  env: SettingsLookup["env"],
): SettingsContext {
  return { directory, home, database: `${stateDirectory(home, env)}/outbox.db`, env };
}

/** @param file an absolute path with all links followed */
export function placeOfFile(file: string, env: SettingsLookup["env"]): SettingsContext {
  return placeOf(file.slice(0, file.lastIndexOf("/")) || "/", homeOf(env), env);
}

/** Returns the directory of the default database and of the state of jobs. */
export function stateDirectory(home: string, env: SettingsLookup["env"]): string {
  return `${baseDirectory(env, "XDG_STATE_HOME", `${home}/.local/state`)}/outbox`;
}

/**
 * Returns a base directory. The XDG specification says to ignore a variable with a relative path.
 */
function baseDirectory(
  env: SettingsLookup["env"],
  variable: "XDG_CONFIG_HOME" | "XDG_STATE_HOME",
  otherwise: string,
): string {
  const value = env[variable];
  return normal(value?.startsWith("/") === true ? value : otherwise);
}

/** Returns the absolute path for a path in the settings file. */
export function absolute(path: string, place: Pick<SettingsContext, "directory" | "home">): string {
  return normal(expanded(path, place));
}

/** Returns an absolute path in the form that still works if the settings or the home are moved. */
export function portablePath(
  path: string,
  { directory, home }: Pick<SettingsContext, "directory" | "home">,
): string {
  const name = path.slice(path.lastIndexOf("/") + 1);
  if (path === joined(directory, name)) return `./${name}`;
  return path.startsWith(`${home}/`) ? `~${path.slice(home.length)}` : path;
}

/**
 * Like `absolute`, but leaves `..` to the system. After a link, `..` leads elsewhere than the text
 * suggests.
 */
export function expanded(
  path: string,
  { directory, home }: Pick<SettingsContext, "directory" | "home">,
): string {
  if (path.startsWith("~/")) return joined(home, path.slice(2));
  return path.startsWith("/") ? path : joined(directory, path.replace(/^(\.\/+)+/, ""));
}

function joined(directory: string, name: string): string {
  return `${directory.replace(/(?<!\/)\/+$/, "")}/${name}`;
}

/** Removes `//`, `/./` and `..` from the text of a path. Links are not followed. */
function normal(path: string): string {
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  return `/${parts.join("/")}`;
}
