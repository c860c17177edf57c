/** Runs a command on the messages whose IDs are on the command line. */
import { type MessageId, resolveIds } from "../../app/messages/message_ids.ts";
import { errorText } from "../../core/format.ts";
import { exitCode, OK } from "../exit.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import type { Args } from "./args.ts";
import { contextOf } from "./context.ts";

/**
 * Reports the IDs that cannot be resolved, and does the work on the others.
 * @returns the exit code for the first database that could not be opened; else that of the work, or
 *   1 if an ID is in several sources
 */
export async function withMessageIds(
  args: Args,
  io: Io,
  work: (ids: readonly MessageId[]) => Promise<number>,
  options: { readonly texts?: readonly string[]; readonly except?: string | null } = {},
): Promise<number> {
  await using resolved = await resolveIds(
    contextOf(args, io),
    options.texts ?? args.words,
    options,
  );
  const { ids, errors, openError } = resolved;
  for (const error of errors) warn(io, errorText(error));
  const code = await work(ids);
  if (openError !== undefined) return exitCode(openError.kind);
  return code === OK && errors.length > 0 ? exitCode("no") : code;
}
