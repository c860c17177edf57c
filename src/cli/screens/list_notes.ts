/**
 * Prints the notes below the table of `ls` on a terminal: how many messages are not in it, and what
 * to do.
 */
import { nearest } from "../../core/text.ts";
import { flagsOf, inShell, type Remedy, sourceFlags } from "../../diagnostics/fixes.ts";
import { merged, needsPerson, type Trouble, waitingTroubles } from "../../diagnostics/problems.ts";
import type { Selection } from "../../store/view.ts";
import type { Io } from "../terminal/io.ts";
import type { Listing } from "../../app/messages.ts";
import type { OpenSource } from "../open_sources.ts";
import { lookAround, type Onlooker } from "../../app/surroundings.ts";
import { printNotes } from "./trouble_text.ts";

/** Prints how many waiting and dead messages the page does not show. */
export async function printRest(
  listings: readonly Listing[],
  opened: readonly OpenSource[],
  onlooker: Onlooker,
): Promise<void> {
  const { io } = onlooker;
  const only = await onlyTrouble(opened, onlooker);
  if (only !== null) printBelow(only.why, only.remedies, io);
  const counts = { pending: 0, dead_letter: 0 };
  for (const { store } of opened) {
    const { status } = await store.figures();
    counts.pending += status.pending;
    counts.dead_letter += status.dead_letter;
  }
  for (const { row } of listings)
    if (row.status === "pending" || row.status === "dead_letter") counts[row.status] -= 1;
  const parts = [
    counts.pending > 0 ? `${counts.pending} more ${counts.pending === 1 ? "waits" : "wait"}` : "",
    counts.dead_letter > 0
      ? `${counts.dead_letter} more ${counts.dead_letter === 1 ? "is" : "are"} dead`
      : "",
  ].filter((part) => part !== "");
  if (parts.length === 0) return;
  const status = (["pending", "dead_letter"] as const).filter((each) => counts[each] > 0);
  const see = status.map((each) => flagsOf({ status: each })).join("");
  const remedies = [inShell("See them", `outbox ls${see} --limit 0${scopeFlags(opened)}`)];
  if (only === null) remedies.push(inShell("What to do", `outbox status${scopeFlags(opened)}`));
  printBelow(`${parts.join(" and ")}.`, remedies, io);
}

/** Returns the flags with which another command uses the same databases. */
function scopeFlags([first, ...others]: readonly OpenSource[]): string {
  if (first === undefined) return "";
  return others.length === 0 ? sourceFlags(first.naming, true) : first.naming.flags;
}

function printBelow(why: string, remedies: readonly Remedy[], io: Io): void {
  io.err("");
  printNotes([{ why, remedies }], io);
}

/**
 * Returns the trouble of all waiting messages. Null if they wait for several reasons, or if none
 * waits.
 */
async function onlyTrouble(
  opened: readonly OpenSource[],
  onlooker: Onlooker,
): Promise<Trouble | null> {
  const troubles: Trouble[] = [];
  let waiting = 0;
  for (const { store, naming } of opened) {
    const { faults, around } = await lookAround(store, naming, onlooker);
    const groups = await store.waitingGroups(faults.groups);
    troubles.push(...waitingTroubles(groups, await around(groups.map(({ first }) => first))));
    waiting += (await store.figures()).status.pending;
  }
  const [only, ...others] = merged(troubles);
  const isOnly = only !== undefined && others.length === 0 && only.count === waiting;
  return isOnly && needsPerson(only) ? only : null;
}

/** Prints that no message matches, and suggests a similar name. */
export async function printNoMatch(
  selection: Selection,
  opened: readonly OpenSource[],
  io: Io,
): Promise<void> {
  const { to = [], kind = [], ...others } = selection;
  const isByName = Object.keys(others).length === 0 && to.length + kind.length === 1;
  if (!isByName) return printNotes([{ why: "No message matches.", remedies: [] }], io);
  const [flag, typed] = kind[0] === undefined ? ["to", to[0] ?? ""] : ["kind", kind[0]];
  const known: string[] = [];
  for (const { store } of opened)
    known.push(...(await store.names(flag === "to" ? "deliver_to" : "kind")));
  const meant = nearest(typed, known);
  const remedies =
    meant === null
      ? []
      : [inShell("Did you mean", `outbox ls${flagsOf({ [flag]: meant })}${scopeFlags(opened)}`)];
  printNotes([{ why: `No message matches${flagsOf({ [flag]: typed })}.`, remedies }], io);
}

/** Prints that the page after a message is empty. */
export function printNoMore(io: Io): void {
  printNotes([{ why: "No more messages.", remedies: [] }], io);
}

export function printNoMessage(opened: readonly OpenSource[], io: Io): void {
  const enqueue = `outbox enqueue --kind test --to me --text hello${scopeFlags(opened)}`;
  printNotes([{ why: "No message yet.", remedies: [inShell("Enqueue one", enqueue)] }], io);
}
