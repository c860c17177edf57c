/**
 * Prints the figures in the documents from stored results of `npm run bench` and `npm run torture`.
 */
import { bound, figure, type Line, verdict } from "./bench/report.ts";
import { table } from "./docs-sections.ts";
import onPostgres from "../test/fixtures/bench/postgres.json" with { type: "json" };
import benchmark from "../test/fixtures/bench/results.json" with { type: "json" };
import ofThePage from "../test/fixtures/bench/web.json" with { type: "json" };
import tortured from "../test/fixtures/torture/results.json" with { type: "json" };

interface Benchmark {
  readonly date: string;
  readonly machine: string;
  readonly bun: string;
  readonly rounds: number;
  readonly lines: readonly (Line & { readonly met: boolean | null })[];
}

interface Torture {
  readonly date: string;
  readonly parts: readonly Readonly<Record<string, string | number>>[];
}

/** A table of all results that have a goal. */
export function performanceTable(): string {
  const all = benchmark as Benchmark;
  return resultsTable({ ...all, lines: all.lines.filter(({ met }) => met !== null) });
}

/** A table of all results on PostgreSQL. */
export function postgresTable(): string {
  return resultsTable(withServer(onPostgres));
}

export function webTable(): string {
  return resultsTable(withServer(ofThePage), "request").replaceAll(/to=https:[^&\s]+/g, "to=URL");
}

function withServer(results: typeof onPostgres | typeof ofThePage): Benchmark {
  const { machine, load, server } = results;
  return { ...(results as Benchmark), machine: `${machine}, load ${load},\n${server}` };
}

function resultsTable(
  { date, machine, bun, rounds, lines }: Benchmark,
  note = "both sides",
): string {
  const rows = lines.map((each) => [
    each.what,
    figure(each),
    bound(each),
    verdict(each),
    each.note,
  ]);
  const where = `Measured on ${date}: ${machine}, Bun ${bun}.`;
  const how = `Medians of ${rounds} rounds. In each of them every side runs once, in a new order.`;
  return `${where}\n${how}\n\n${table(["what", "is", "goal", "", note], rows)}`;
}

/** A table of what the torture did, and how many violations it found. */
export function proofTable(): string {
  const { date, parts } = tortured as unknown as Torture;
  const rows = parts.map(({ part, violations, seconds: _, line: __, ...counts }) => [
    `${part}`,
    Object.entries(counts)
      .map(([what, count]) => `${count.toLocaleString("en-US")} ${what}`)
      .join(", "),
    `${violations}`,
  ]);
  return `On ${date}:\n\n${table(["part", "done", "violations"], rows)}`;
}
