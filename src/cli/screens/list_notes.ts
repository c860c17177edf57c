/**
 * Prints the notes below the table of `ls` on a terminal: how many messages are not in it, and what
 * to do.
 */
import type { ListingBacklog } from "../../app/messages/messages.ts";
import { selectionIn } from "../../app/messages/filters.ts";
import type { OpenSource } from "../../app/database/open.ts";
import { hasRetentionDeleted } from "../../app/operator/audit.ts";
import { type Parameter, pendingFlagIn, searchInErrors } from "../../core/filters.ts";
import { hidePasswords, nearest } from "../../core/text.ts";
import { whenText } from "../../diagnostics/causes.ts";
import { flagsOf, inShell, type Fix, type Note, sourceFlags } from "../../diagnostics/fixes.ts";
import type { Selection } from "../../store/view.ts";
import { typed } from "../args/filter_hints.ts";
import type { Io } from "../terminal/io.ts";
import { printNotes } from "./problem_text.ts";

/** Prints how many waiting and dead messages the page does not show. */
export function printRest(
  { problem: only, counts }: ListingBacklog,
  opened: readonly OpenSource[],
  io: Io,
): void {
  if (only !== null) printBelow(only.why, only.fixes, io);

  const status = (["pending", "dead_letter"] as const).filter((each) => counts[each] > 0);
  if (status.length === 0) return;
  const words = { pending: "pending", dead_letter: "dead-lettered" };
  const parts = status.map((each) => `${counts[each]} ${words[each]}`);
  const see = status.map((each) => flagsOf({ status: each })).join("");
  const fixes = [inShell("List them", `outbox ls${see} --limit 0${scopeFlags(opened)}`)];
  if (only === null) fixes.push(inShell("Diagnose", `outbox status${scopeFlags(opened)}`));
  printBelow(`Not shown: ${parts.join(", ")}.`, fixes, io);
}

/** Returns the flags with which another command uses the same databases. */
export function scopeFlags([first, ...others]: readonly OpenSource[]): string {
  if (first === undefined) return "";
  return others.length === 0 ? sourceFlags(first.naming, true) : first.naming.flags;
}

function printBelow(why: string, fixes: readonly Fix[], io: Io): void {
  io.err("");
  printNotes([{ why, fixes }], io);
}

/**
 * Returns the command that looks for the text of `--search` in the last errors. There is none
 * without that flag, or if it would repeat a password.
 * @param scope the flags that select the databases
 */
export function errorSearchFix(input: readonly Parameter[], scope: string): readonly Fix[] {
  const flags = searchInErrors(input);
  if (flags === null) return [];
  const command = `outbox ls${typed(flags)}`;
  return hidePasswords(command) === command
    ? [inShell("Search the last errors", command + scope)]
    : [];
}

/**
 * Prints that no message matches, and suggests a similar name or another filter.
 * @param input the flags of the selection
 */
export async function printNoMatch(
  selection: Selection,
  input: readonly Parameter[],
  opened: readonly OpenSource[],
  io: Io,
): Promise<void> {
  const { to = [], kind = [], ...others } = selection;
  const inErrors = errorSearchFix(input, scopeFlags(opened));
  if (others.dueBefore !== undefined) {
    const time = whenText(others.dueBefore, { zone: io.zone, now: io.clock.now() });
    return printNotes(
      [{ why: `No matching messages are due before ${time}.`, fixes: inErrors }],
      io,
    );
  }

  const isByName = Object.keys(others).length === 0 && to.length + kind.length === 1;
  if (!isByName) {
    const fixes = [...inErrors, ...(await failingFix(selection, opened))];
    const notes = [
      { why: "No messages match.", fixes },
      ...(await retentionNote(selection, opened)),
    ];
    return printNotes(notes, io);
  }

  const [flag, name] = kind[0] === undefined ? ["to", to[0] ?? ""] : ["kind", kind[0]];
  const known: string[] = [];
  for (const { store } of opened)
    known.push(...(await store.names(flag === "to" ? "deliver_to" : "kind")));
  const meant = nearest(name, known);
  const fixes =
    meant === null
      ? []
      : [inShell("Did you mean", `outbox ls${flagsOf({ [flag]: meant })}${scopeFlags(opened)}`)];
  printNotes([{ why: `No messages match${flagsOf({ [flag]: name })}.`, fixes }], io);
}

/** Says below a list that its `--since` reaches back to messages that retention has deleted. */
export async function printDeletedSince(
  selection: Selection,
  opened: readonly OpenSource[],
  io: Io,
): Promise<void> {
  const reached: OpenSource[] = [];
  for (const source of opened) {
    const { since } = selectionIn(selection, source.aheadS);
    if (since === undefined) return;

    // While an older message is kept, retention has not come this far.
    const older = { status: ["delivered", "acked"], before: since } as const;
    const page = { selection: older, limit: 1, oldestFirst: true, after: null };
    if ((await source.store.list(page)).length === 0) reached.push(source);
  }
  printNotes(await retentionNote(selection, reached), io);
}

/** Says that retention has deleted messages, if the filter could have found one of them. */
async function retentionNote(
  selection: Selection,
  opened: readonly OpenSource[],
): Promise<readonly Note[]> {
  const isUnfinishedOnly =
    pendingFlagIn(selection) !== null ||
    selection.status?.every((status) => status === "pending" || status === "delivering") === true;
  const looksBack = (selection.search ?? selection.since ?? selection.dedupKey) !== undefined;
  if (!looksBack || isUnfinishedOnly) return [];
  if (!(await hasRetentionDeleted(opened, selection))) return [];

  const why = "Retention has deleted older messages, which can no longer be searched.";
  return [{ why, fixes: [inShell("See when", `outbox audit${scopeFlags(opened)}`)] }];
}

/**
 * Suggests `ls --failing` if a search for dead letters finds none. During an outage, the messages
 * that the user is looking for are still being retried.
 */
async function failingFix(
  { status, to = [], kind = [], ...others }: Selection,
  opened: readonly OpenSource[],
): Promise<readonly Fix[]> {
  if (status?.join() !== "dead_letter" || Object.keys(others).length > 0) return [];

  const selection = {
    failing: true,
    ...(to.length > 0 && { to }),
    ...(kind.length > 0 && { kind }),
  } as const;
  const flags = [
    ...to.map((each) => flagsOf({ to: each })),
    ...kind.map((each) => flagsOf({ kind: each })),
  ];

  for (const { store } of opened) {
    const rows = await store.list({ selection, limit: 1, oldestFirst: false, after: null });
    if (rows.length > 0)
      return [
        inShell("Still being retried", `outbox ls --failing${flags.join("")}${scopeFlags(opened)}`),
      ];
  }
  return [];
}

export function printNoMessage(opened: readonly OpenSource[], io: Io): void {
  const enqueue = `outbox enqueue --kind test --to me --text hello${scopeFlags(opened)}`;
  printNotes([{ why: "No messages yet.", fixes: [inShell("Enqueue one", enqueue)] }], io);
}
