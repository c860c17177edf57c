/** Plays many stories, and shortens the first that fails. The same seed gives the same stories. */
import type { Database } from "bun:sqlite";
import fc from "fast-check";
import type { Production } from "../production.ts";
import { formatScenario } from "./format.ts";
import { empty, newDatabase } from "./database.ts";
import { play } from "./play.ts";
import { SPECIAL, stories } from "./stories.ts";
import type { Story } from "./words.ts";

export interface Worlds {
  /** How many stories were played. */
  readonly played: number;
  /** The failure; null if no story failed. */
  readonly failure: Failure | null;
}

export interface Failure {
  readonly story: Story;
  /** Names this story among those of the seed. */
  readonly path: string;
  /** The mistake that the invariant checker found, with its time. */
  readonly found: string;
  /** The story and the mistake, for people. */
  readonly text: string;
}

export interface WorldsOptions {
  readonly count: number;
  readonly seed: number;
  /** The `path` of the story to begin with; the first story by default. */
  readonly from?: string;
  /** The sort of stories; the mixed ones by default. */
  readonly special?: keyof typeof SPECIAL | undefined;
  /** Whether to shorten a story that fails. */
  readonly shorten: boolean;
}

export async function worlds(
  production: Production,
  { count, seed, from, special, shorten }: WorldsOptions,
): Promise<Worlds> {
  const one = player(production);
  let played = 0;
  const property = fc.asyncProperty(special === undefined ? stories : SPECIAL[special], (story) => {
    played += 1;
    return one(story);
  });
  const result = await fc.check(property, {
    numRuns: count,
    seed,
    endOnFailure: !shorten,
    ...(from === undefined ? {} : { path: from }),
  });
  const [story] = result.counterexample ?? [];
  if (!result.failed || story === undefined) return { played: result.numRuns, failure: null };
  const found =
    result.errorInstance instanceof Error
      ? result.errorInstance.message
      : String(result.errorInstance);
  return {
    played: Math.min(played, result.numRuns),
    failure: {
      story,
      path: result.counterexamplePath ?? "",
      found,
      text: `${formatScenario(story)}\nand then, at ${found}`,
    },
  };
}

/**
 * Returns a function that plays a story. All stories share a database, which is emptied after each,
 * and replaced after a failure.
 */
export function player(production: Production): (story: Story) => Promise<void> {
  let reusable: Database | null = null;
  return async (story) => {
    const db = reusable ?? newDatabase(production);
    reusable = null;
    await play(db, production, story);
    empty(db);
    reusable = db;
  };
}
