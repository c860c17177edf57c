/**
 * Finds the text of a search in destinations, kinds and errors. These matches are offered as links
 * and stay out of the list, so that `search` selects the same messages as in the CLI.
 */
import type { OpenSource } from "../../app/database/open.ts";
import { shownError } from "../../app/messages/secrets.ts";
import { refOf } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import type { Selection } from "../../store/view.ts";
import type { Suggestion } from "../shapes.ts";

/** The most destinations, kinds and errors that are offered. */
const MOST_OF_EACH = 5;
/** How many of the newest messages of each selection are read for their errors. */
const MOST_READ = 200;
const WITH_ERRORS: readonly Selection[] = [
  { reason: ["retry_backoff", "released", "config_fault"] },
  { status: ["dead_letter"] },
  { reason: ["deadline"] },
];

/** Ignores case. An ellipsis stands for any text, because the tables shorten URLs with it. */
function contains(shown: string, search: string): boolean {
  const text = shown.normalize().toLowerCase();
  const parts = search.normalize().toLowerCase().split("…");
  return parts.every((part) => text.includes(part));
}

/** Returns the matching errors of one source. It searches their redacted text, never a secret. */
export async function matchingErrors(
  { store, naming }: OpenSource,
  search: string,
): Promise<readonly Suggestion[]> {
  const searcher = await store.searcher();
  const found: Suggestion[] = [];
  for (const selection of WITH_ERRORS) {
    const { rows } = await searcher.search({ selection, limit: MOST_READ, after: null });
    for (const row of rows) {
      const id = refOf(row.seq, naming);
      const text = shownError(row.last_error, row.id);
      if (text === null || !contains(text, search)) continue;
      found.push({ label: `Error of message ${id}`, text, look: { id } });
      if (found.length === MOST_OF_EACH) return found;
    }
  }
  return found;
}

export interface Candidates {
  readonly destinations: readonly string[];
  readonly kinds: readonly string[];
  readonly errors: readonly Suggestion[];
}

/** Merges the candidates of all sources. The shortest names come first, as the closest matches. */
export function suggestionsOf(search: string, found: readonly Candidates[]): readonly Suggestion[] {
  const named = (label: string, flag: string, of: "destinations" | "kinds"): Suggestion[] =>
    [...new Set(found.flatMap((each) => each[of]))]
      .map((value) => ({ label, text: escapeControls(value), look: { [flag]: value } }))
      .filter(({ text }) => contains(text, search))
      .toSorted((one, other) => one.text.length - other.text.length)
      .slice(0, MOST_OF_EACH);
  return [
    ...named("Destination", "to", "destinations"),
    ...named("Kind", "kind", "kinds"),
    ...found.flatMap(({ errors }) => errors).slice(0, MOST_OF_EACH),
  ];
}
