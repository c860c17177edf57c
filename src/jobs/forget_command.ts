/** Writes the command line that forgets a job. */
import { commandIn, type Naming } from "../core/ref.ts";
import { quoted } from "../core/text.ts";
import { flagsOf } from "../diagnostics/fixes.ts";

/** The host name in the alert's key selects the job after any rename, and even without its file. */
export function forgetCommand(name: string, keyHost: string, naming: Naming): string {
  const hostFlag = flagsOf({ host: keyHost });
  if (name.startsWith("-"))
    return `${commandIn(`jobs forget${hostFlag}`, naming)} -- ${quoted(name)}`;
  return commandIn(`jobs forget ${quoted(name)}${hostFlag}`, naming);
}
