/** Plays the scenarios that are known to find a fault. */
import type { Production } from "../production.ts";
import { type Fault, SEED } from "./faults.ts";
import { player, worlds } from "./worlds.ts";

/** Returns the first mistake in this many scenarios; null if there is none. */
export async function mistake(
  code: Production,
  fault: Fault,
  count: number,
): Promise<string | null> {
  const { scenario, theme, check: only } = fault;
  if (typeof scenario !== "string")
    return player(
      code,
      only,
    )(scenario).then(
      () => null,
      (error: Error) => error.message,
    );
  const options = { count, seed: SEED, from: scenario, theme, only, shorten: false };
  return (await worlds(code, options)).failure?.found ?? null;
}
