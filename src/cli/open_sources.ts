/**
 * Opens all databases that a command reads. If one does not open, the command still reads the
 * others.
 */
import { whyUnopened } from "../diagnostics/database_problems.ts";
import { OutboxError } from "../core/errors.ts";
import { inShell } from "../diagnostics/fixes.ts";
import { quoted } from "../core/text.ts";
import type { Store } from "../store/store.ts";
import type { Source } from "./database.ts";
import { clockAheadS } from "../app/database_clock.ts";
import { exitCode, OK } from "./exit.ts";
import type { Io } from "./terminal/io.ts";
import { existingTerms } from "./open_database.ts";
import { printNotes } from "./screens/trouble_text.ts";

export interface OpenSource extends Source {
  readonly store: Store;
  /** By how many seconds its clock is ahead of the clock of this machine. */
  readonly aheadS: number;
}

export interface Unopened {
  readonly source: Source;
  readonly error: OutboxError;
}

/**
 * Opens the databases, and closes them after the work.
 * @param terms `command`: the command that a hint repeats for a database that did not open. `told`:
 *   whether these errors are printed before the work or after it
 * @returns the exit code of the work, or that of an I/O error if a source did not open
 * @throws OutboxError if no database can be opened
 */
export async function withSources(
  sources: readonly Source[],
  io: Io,
  { command, told }: { readonly command: string; readonly told: "before" | "after" },
  work: (opened: readonly OpenSource[]) => Promise<number>,
): Promise<number> {
  const { opened, unopened } = await openSources(sources, io);
  try {
    const [first] = unopened;
    if (opened.length === 0 && first !== undefined) throw first.error;
    // The built-in database does not exist until somebody enqueues into it. That is no error if
    // another source opens.
    const left = unopened.filter(({ source, error }) => !source.isDefault || error.kind !== "no");
    const tell = (): void => {
      for (const { source, error } of left) printUnopened(source, error, command, io);
    };
    if (told === "before") tell();
    const code = await work(opened).catch(async (error: unknown) => {
      throw await troubleIn(opened, error);
    });
    if (told === "after") tell();
    return code === OK && left.length > 0 ? exitCode("io") : code;
  } finally {
    for (const { store } of opened) await store.close();
  }
}

/** An error that looks like our bug may come from a damaged database: then says so. */
async function troubleIn(opened: readonly OpenSource[], error: unknown): Promise<unknown> {
  if (error instanceof OutboxError && error.kind !== "bug") return error;
  const { troubleOf } = await import("../store/store.ts");
  for (const { path } of opened) {
    const trouble = await troubleOf(error, path);
    if (trouble instanceof OutboxError && trouble.kind !== "bug") return trouble;
  }
  return error;
}

/** Prints which source does not answer, and the command that asks it again. */
function printUnopened(source: Source, error: OutboxError, command: string, io: Io): void {
  const { stdout, stderr } = io.terminal();
  if (stdout && stderr) io.err(""); // a list stands above it
  const why = `Source ${source.name} does not answer: ${whyUnopened(error, source.path)}`;
  const ask = `outbox ${command} --source ${quoted(source.name)}`;
  printNotes([{ why, remedies: [inShell("Ask again", ask)] }], io);
}

/** Opens as many of the databases as it can. The caller closes them. */
export async function openSources(
  sources: readonly Source[],
  io: Io,
): Promise<{ readonly opened: readonly OpenSource[]; readonly unopened: readonly Unopened[] }> {
  const all = await Promise.all(sources.map((source) => openSource(source, io)));
  return {
    opened: all.filter((each) => "store" in each),
    unopened: all.filter((each) => "error" in each),
  };
}

async function openSource(source: Source, io: Io): Promise<OpenSource | Unopened> {
  const { openStore } = await import("../store/store.ts");
  let store: Store | undefined;
  try {
    store = await openStore(existingTerms(source, io), io);
    return { ...source, store, aheadS: await clockAheadS(store, io) };
  } catch (error) {
    await store?.close();
    if (!(error instanceof OutboxError)) throw error;
    return { source, error };
  }
}
