/**
 * Finds and starts a job as a shell would. `Bun.spawn` does that for an ordinary command. The rest
 * goes through a real shell, which replaces itself with the job: a script without a `#!` line,
 * arguments that are not UTF-8, signals that must stay ignored, and files that cannot be executed.
 */
import { tryStats } from "../../platform/files.ts";
import { rawArguments } from "../../platform/linux.ts";
import { nodeFs, orNull } from "../../platform/system.ts";
import { type ChildDescriptors, ignoring } from "../../transport/command/foreground.ts";

/**
 * Starts the command with the unchanged environment of this process.
 * @param argv the last arguments of this process
 * @returns null if there is no such program
 * @throws if not even a shell can be started
 */
export function startLikeShell(
  argv: readonly string[],
  stdio: ChildDescriptors,
  ignoredSignals: readonly NodeJS.Signals[],
): Bun.Subprocess | null {
  const [name = "", ...rest] = argv;
  const candidates = filesNamed(name);
  // A shell would not find an assignment either, and its error would repeat the value.
  const isMissing = candidates === null ? isAssignment(name) : candidates.length === 0;
  if (isMissing) return null;

  const path = candidates?.find(isExecutable);
  const isOrdinary = path !== undefined && ignoredSignals.length === 0 && !argv.some(hasLostBytes);
  const child = isOrdinary
    ? orNull(() => Bun.spawn([path, ...rest], { argv0: name, stdio }))
    : null;
  if (child !== null) return child;

  const { script, words } = shellCall(argv);
  return Bun.spawn([...shell(), "-c", ignoring(ignoredSignals) + script, "outbox", ...words], {
    stdio,
  });
}

export function isAssignment(word: string): boolean {
  return /^\w+=/.test(word);
}

/** Returns the existing files that a command's name may mean; null if only a shell can tell. */
function filesNamed(name: string): readonly string[] | null {
  const searchPath = process.env["PATH"];
  if (searchPath === undefined || hasLostBytes(searchPath + name)) return null;

  // An empty entry of PATH is the current directory.
  const paths = name.includes("/")
    ? [name]
    : searchPath.split(":").map((directory) => `${directory || "."}/${name}`);
  return paths.filter((path) => nodeFs().existsSync(path));
}

function isExecutable(path: string): boolean {
  const { accessSync, constants } = nodeFs();
  const isAllowed = orNull(() => (accessSync(path, constants.X_OK), true)) === true;
  return isAllowed && tryStats(path)?.isFile() === true;
}

/** Bun replaces bytes that are not UTF-8, such as those of a Latin-1 file name, with U+FFFD. */
function hasLostBytes(text: string): boolean {
  return text.includes("\ufffd");
}

/**
 * dash drops variables whose names are not identifiers, such as `app.mode` or an exported function.
 * bash passes them on, and with these options it runs no code from the environment.
 */
function shell(): readonly string[] {
  const hasOddVariable = Object.keys(process.env).some((name) => !/^[a-z_]\w*$/i.test(name));
  return hasOddVariable && isExecutable("/bin/bash") ? ["/bin/bash", "--norc", "-p"] : ["/bin/sh"];
}

/** Returns a script and its arguments, which together execute the command with its exact bytes. */
function shellCall(argv: readonly string[]): { script: string; words: readonly string[] } {
  const raw = argv.some(hasLostBytes) ? rawArguments()?.slice(-argv.length) : undefined;
  if (raw === undefined) return { script: 'exec "$@"', words: argv };

  // Each word is quoted, and `printf` restores the bytes that Bun could not pass.
  const octal = (byte: string): string => `\\${byte.charCodeAt(0).toString(8)}`;
  const restored = (bytes: string): string => `'"$(printf '${bytes.replace(/./gs, octal)}')"'`;
  const words = raw.map(
    (word) => `'${word.replaceAll("'", "'\\''").replace(/[\x80-\xff]+/g, restored)}'`,
  );
  return { script: 'eval exec "$@"', words };
}
