/** Fills a database through the command line, and lists the public names that a program shows. */
import { type Run, succeed } from "./releases.ts";

const SCRIPT = `case $0 in
  failing) echo refused >&2; exit 1;;
  crashing) test ! -e "$HOME/crash" || kill -9 $PPID;;
esac`;

export const SETTINGS = { dispatch: { notify_template: ["sh", "-c", SCRIPT, "{deliver_to}"] } };

export async function ackToken(run: Run, seq: number): Promise<string> {
  const shown = await succeed(run, `show ${seq} --json`);
  return /"ack_token":"(\w+)"/.exec(shown)?.[1] ?? "";
}

/** Leaves eleven messages, in every state but `delivering`. */
export async function fill(run: Run): Promise<void> {
  const enqueue = (flags: string): Promise<string> => succeed(run, `enqueue --kind k ${flags}`);
  await enqueue("--to delivered --text café --dedup-key once --tenant-id t");
  await enqueue("--to acked --ack");
  await enqueue("--to unacked --ack");
  await enqueue("--to failing --max-attempts 1");
  await enqueue("--to failing");
  await enqueue("--to cancelled");
  await enqueue("--to expired --expires-in 1ms");
  await enqueue("--to delayed --delay 1h --ordering-key a");
  await enqueue("--to behind --ordering-key a");
  await enqueue("--to held");
  for (const line of ["hold --to held", "cancel 6", "run --once", "inbox run 1 -- true"])
    await succeed(run, line);
  await succeed(run, `ack 2 ${await ackToken(run, 2)}`);
  await enqueue("--to crashing");
}

/** Command lines for a filled database. Each works alone, and all work in this order. */
export function commandLines(token: string): readonly string[] {
  return [
    "ls --json",
    "show 4 --json",
    "status --json",
    "status --prometheus",
    "config show --json",
    "version --json",
    "inbox run 2 -- true",
    `ack 3 ${token} --json`,
    "enqueue --kind k --to d --dedup-key once --json",
    "revive seat --reset-epoch 4000000000 --json",
    "retry 4 --json",
    "cancel 8 --json",
    "cancel --to behind --json",
    "purge 1 --json",
    "hold --json",
    "hold --to d --json",
    "resume --to held --json",
    "run --once --json",
    "migrate --json",
  ];
}

/** Lists the metrics with their labels, or the paths of all JSON keys. */
export function namesIn(output: string): string[] {
  const names = output.split("\n").flatMap((line) => {
    if (line.startsWith("{")) return pathsOf(JSON.parse(line), "");
    return line.startsWith("outbox_") ? [line.replaceAll(/="[^"]*"| \S+$/g, "")] : [];
  });
  return [...new Set(names)].toSorted();
}

function pathsOf(value: unknown, path: string): string[] {
  if (Array.isArray(value)) return value.flatMap((each) => pathsOf(each, `${path}[]`));
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, each]) =>
    [`${path}.${key}`].concat(pathsOf(each, `${path}.${key}`)),
  );
}

export async function flagsOf(run: Run, command: string): Promise<string[]> {
  const help = await succeed(run, `${command} --help`.trim());
  return help.match(/(?<=^ {2}(?:-\w, )?)--[a-z-]+/gm) ?? [];
}

export function exportsOf(library: object): string[] {
  return pathsOf(library, "");
}

/** The contents of `interface.json`. Names are separated by spaces. */
export interface Recording {
  /** When the database was written, in epoch seconds. */
  readonly at: number;
  readonly flags: Readonly<Record<string, string>>;
  readonly outputs: Readonly<Record<string, { readonly code: number; readonly names: string }>>;
  readonly exports: string;
  readonly routes: readonly string[];
}
