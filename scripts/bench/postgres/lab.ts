/** A durable server for one measurement, and rounds in which the sides take turns on it. */
import { connectTo, startServer } from "../../../test/fixtures/postgres/server.ts";
import { median, ratio, shuffled } from "../rounds.ts";

export interface Lab extends AsyncDisposable {
  /** Makes an empty database, and returns its address. */
  database(): Promise<string>;
  /** Disposes of something before the server ends. */
  keep<T extends AsyncDisposable>(resource: T): T;
}

export async function startLab(settings: Readonly<Record<string, string>> = {}): Promise<Lab> {
  const kept = new AsyncDisposableStack();
  const durable = { fsync: "on", full_page_writes: "on" };
  const { url } = kept.use(await startServer({ settings: { ...durable, ...settings } }));
  let count = 0;
  return {
    database: async () => {
      const name = `bench_${(count += 1)}`;
      await execute(`${url}/postgres`, `CREATE DATABASE ${name}`);
      return `${url}/${name}`;
    },
    keep: (resource) => kept.use(resource),
    [Symbol.asyncDispose]: () => kept.disposeAsync(),
  };
}

/** Runs statements without a deadline. */
export async function execute(address: string, text: string): Promise<void> {
  await using sql = connectTo(address);
  await sql.unsafe(text);
}

/** Messages a second, for each round. */
export type Rates = readonly number[];

/** Measures each side once a round, in a new order. A round before those warms them up. */
export async function inTurns<Side>(
  sides: readonly Side[],
  rounds: number,
  measure: (side: Side) => Promise<number>,
): Promise<(side: Side) => Rates> {
  const rates = new Map(sides.map((side) => [side, [] as number[]]));
  for (let round = 0; round <= rounds; round += 1)
    for (const side of shuffled(sides)) rates.get(side)?.push(await measure(side));
  return (side) => rates.get(side)?.slice(1) ?? [];
}

/** Returns the fields of a `Line` that compares two sides. */
export function compared(one: Rates, other: Rates) {
  const { median: value, spread } = ratio(one, other);
  const both = `${median(one).toFixed(0)} against ${median(other).toFixed(0)}`;
  return { value, unit: "x", note: `${both} a second, rounds ${spread}` } as const;
}
