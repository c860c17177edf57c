/** Finds what a word after `ls` means, if it is no ID. */
import type { Parameter } from "../core/filters.ts";
import { hidePasswords } from "../core/text.ts";
import type { Context } from "./context.ts";
import { sourcesToLookAt } from "./databases.ts";
import { exactGuesses, type Guess, guessesFor, meant, UnknownValue } from "./filter_guesses.ts";
import { openSources } from "./open.ts";
import { lenientSettings } from "./settings.ts";

/** Returns the error that names the flags for these words. */
export async function notAnId(words: readonly string[], context: Context): Promise<UnknownValue> {
  const names = await namesIn(context);
  const named = (word: string): readonly Guess[] => [
    ...names.filter(([, name]) => name === word).map((filter) => meant(filter)),
    ...exactGuesses(word),
    ...(word === "all" ? [meant(["limit", "0"])] : []),
  ];
  const text = words.join(" ");
  // Several words may be one name, as in `dead letters`, or several filters, as in `failed erp`.
  const [first = [], ...others] = words.map(named);
  const rest = others.flatMap(([guess]) => guess?.filters ?? []);
  const combined = others.every((each) => each.length > 0)
    ? first.map((guess) => ({ ...guess, filters: [...guess.filters, ...rest] }))
    : [];
  const search =
    text.trim() === "" || hidePasswords(text) !== text
      ? []
      : [{ ...meant(["search", text]), label: "Search for it" }];
  const guesses = [named(text), combined].find((each) => each.length > 0) ?? [
    ...guessesFor(text),
    ...search,
  ];
  const why = /^[\da-f]{8,}$/i.test(text) ? ", which has 32 hex digits" : "";
  return new UnknownValue(`"${text}" is not a message ID${why}`, "use a number from outbox ls", {
    given: words.map((word) => [null, word]),
    guesses,
  });
}

/** Returns the sources, destinations and kinds, each with the flag that selects it. */
async function namesIn(context: Context): Promise<readonly Parameter[]> {
  const { settings } = await lenientSettings(context);
  const sources = sourcesToLookAt(context, settings);
  const names = {
    source: new Set(sources.length > 1 ? sources.map(({ name }) => name) : []),
    to: new Set<string>(),
    kind: new Set<string>(),
  };
  const { opened } = await openSources(sources, context);
  await using closing = new AsyncDisposableStack();
  for (const { store } of opened) closing.defer(() => store.close());
  for (const { store } of opened) {
    for (const name of await store.names("deliver_to")) names.to.add(name);
    for (const name of await store.names("kind")) names.kind.add(name);
  }
  return Object.entries(names).flatMap(([flag, all]) =>
    [...all].map((name) => [flag, name] as const),
  );
}
