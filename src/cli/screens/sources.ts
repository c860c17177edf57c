/** Runs a command on the databases that can be opened, and reports the others. */
import type { Context } from "../../app/context.ts";
import type { Source } from "../../app/database/databases.ts";
import { type OpenSource, openSources, errorIn } from "../../app/database/open.ts";
import type { OutboxError } from "../../core/errors.ts";
import { quoted } from "../../core/text.ts";
import { whyUnopened } from "../../diagnostics/database_problems.ts";
import { inShell } from "../../diagnostics/fixes.ts";
import { exitCode, OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { printNotes } from "./problem_text.ts";

/**
 * Opens the databases, and closes them after the work.
 * @param options `command`: the command that a hint repeats for a database that did not open.
 *   `reportAt`: whether these errors are printed before the work or after it
 * @returns the exit code of the work, or that of an I/O error if a source did not open
 * @throws OutboxError if no database can be opened
 */
export async function withSources(
  sources: readonly Source[],
  context: Context,
  io: Io,
  { command, reportAt }: { readonly command: string; readonly reportAt: "before" | "after" },
  work: (opened: readonly OpenSource[]) => Promise<number>,
): Promise<number> {
  const { opened, unopened } = await openSources(sources, context);
  try {
    const [first] = unopened;
    if (opened.length === 0 && first !== undefined) throw first.error;

    // The built-in database does not exist until somebody enqueues into it. That is no error if
    // another source opens.
    const left = unopened.filter(({ source, error }) => !source.isDefault || error.kind !== "no");
    const report = (): void => {
      for (const { source, error } of left) printUnopened(source, error, command, io);
    };

    if (reportAt === "before") report();
    const code = await work(opened).catch(async (error: unknown) => {
      throw await errorIn(opened, error);
    });
    if (reportAt === "after") report();
    return code === OK && left.length > 0 ? exitCode("io") : code;
  } finally {
    for (const { store } of opened) await store.close();
  }
}

/** Reports an unavailable source, with the command that migrates it or tries it again. */
function printUnopened(source: Source, error: OutboxError, command: string, io: Io): void {
  const { stdout, stderr } = io.terminal();
  if (stdout && stderr) io.err(""); // a list stands above it
  const why = `Source ${source.name} is unavailable: ${whyUnopened(error, source.path)}`;
  const ask = `outbox ${command} --source ${quoted(source.name)}`;
  const migrate = error.about?.is === "older" ? error.fix : undefined;
  const fix = migrate ? inShell(migrate.label, migrate.command) : inShell("Try again", ask);
  printNotes([{ why, fixes: [fix] }], io);
}
