/**
 * What is remembered of valid settings, so that a later typo loses or misroutes no message: their
 * `defaults`, the routes that `--to` selects, and hashes of their databases. A connection URL can
 * hold a password, so the value itself is taken from the broken file, which must still have it.
 */
import { sha256 } from "../platform/hash.ts";
import { type Entry, entriesIn, mayMean, mayNameDatabase } from "./entries.ts";
import { isNamedRoute } from "./named_routes.ts";
import type { Settings } from "./settings.ts";

export interface LastValid {
  readonly defaults: Settings["defaults"];
  readonly namedRoutes: readonly string[];
  /** The hash of `database` as it is written; null if it is not set. */
  readonly database: string | null;
  readonly sources: Readonly<Record<string, string>>;
  /** The hashes of all entries that look like a database, such as a variable in `env`. */
  readonly lookalikes: readonly string[];
}

/** @throws SyntaxError if only the `yaml` package can read the text */
export function lastValidOf(text: string, settings: Settings): LastValid {
  const { database, sources } = Object(Bun.YAML.parse(text)) as {
    database?: string | null;
    sources?: Record<string, string> | null;
  };
  return {
    defaults: settings.defaults,
    namedRoutes: [...settings.dispatch.routes.keys()].filter((name) =>
      isNamedRoute(settings, name),
    ),
    database: database == null ? null : sha256(database),
    sources: Object.fromEntries(
      Object.entries(sources ?? {}).map(([name, value]) => [name, sha256(value)]),
    ),
    lookalikes: entriesIn(text).filter(mayNameDatabase).map(hashOf),
  };
}

/**
 * Returns the remembered settings that a broken file still agrees with, as a file would have them.
 * Null if its `database` may have changed.
 */
export function stillValid(last: LastValid, entries: readonly Entry[]): object | null {
  const added = entries.filter(
    (entry) => mayNameDatabase(entry) && !last.lookalikes.includes(hashOf(entry)),
  );
  /** Returns the value with this hash, unless the key has been given another one too. */
  const valueOf = (name: string, hash: string): string | undefined => {
    const misspelled = added.filter(({ key }) => mayMean([key]) === name);
    const found = [...entries.filter(({ key }) => key === name), ...misspelled].find(
      ({ value }) => sha256(value) === hash,
    );
    const hasRival = added.some(({ key, value }) => key === name && value !== found?.value);
    return hasRival ? undefined : found?.value;
  };

  const database = last.database === null ? undefined : valueOf("database", last.database);
  const isUnchanged = last.database === null ? added.length === 0 : database !== undefined;
  if (!isUnchanged) return null;

  const sources = Object.entries(last.sources).map(([name, hash]) => [name, valueOf(name, hash)]);
  return { database, sources: Object.fromEntries(sources), defaults: last.defaults };
}

function hashOf({ key, value }: Entry): string {
  return sha256(`${key} ${value}`);
}
