/** The results of a benchmark, and how they are printed and stored. */

/** One result. `goal` is the number by which `npm run bench -- --only` selects it. */
export interface Line {
  readonly goal: number;
  readonly what: string;
  /** The measured value. Null if it could not be measured here; `note` then says why. */
  readonly value: number | null;
  readonly unit: "x" | "" | "ms" | "MiB" | "/s" | "%";
  /** The goal. Without `atMost` and `atLeast`, the line only informs. */
  readonly atMost?: number;
  readonly atLeast?: number;
  /** Both sides of a ratio, the spread, or what is missing. */
  readonly note: string;
}

/** Where and when a benchmark ran. */
export interface Conditions {
  readonly date: string;
  readonly machine: string;
  readonly bun: string;
  readonly server?: string;
  readonly load?: number | undefined;
  readonly rounds: number;
}

export interface Results extends Conditions {
  readonly lines: readonly Line[];
  readonly growth?: unknown;
  /** The goals that were measured in later runs than the rest. */
  readonly updates?: readonly (Conditions & { readonly goals: readonly number[] })[];
}

/** Replaces the goals that `fresh` measured. Every goal keeps the conditions of its own run. */
export function updated(stored: Results, fresh: Results): Results {
  const { lines, growth, ...conditions } = fresh;
  const goals = [...new Set(lines.map(({ goal }) => goal))];
  const isKept = (goal: number): boolean => !goals.includes(goal);
  const kept = stored.lines.filter(({ goal }) => isKept(goal));
  if (kept.length === 0) return fresh;
  return {
    ...stored,
    lines: [...kept, ...lines].toSorted((one, other) => one.goal - other.goal),
    ...(growth !== undefined && { growth }),
    updates: [
      ...(stored.updates ?? []).map((update) => ({
        ...update,
        goals: update.goals.filter(isKept),
      })),
      { goals, ...conditions },
    ].filter((update) => update.goals.length > 0),
  };
}

/**
 * Returns the conditions that all runs share.
 * @throws Error if they differ, because their figures could not be compared
 */
export function sharedConditions(
  results: readonly Omit<Results, "lines">[],
): Record<"date" | "machine" | "bun" | "server", string> {
  const runs = results.flatMap((run): Conditions[] => [run, ...(run.updates ?? [])]);
  const shared = (key: "date" | "machine" | "bun" | "server"): string => {
    const values = [...new Set(runs.flatMap((run) => run[key] ?? []))];
    if (values.length > 1)
      throw new Error(
        `the stored benchmarks differ in their ${key} (${values.join("; ")}); ` +
          "measure all of them again, on one machine and one day",
      );
    return values.join();
  };
  return {
    date: shared("date"),
    machine: shared("machine"),
    bun: shared("bun"),
    server: shared("server"),
  };
}

export function isMet({ value, atMost, atLeast }: Line): boolean | null {
  if (atMost === undefined && atLeast === undefined) return null;
  if (value === null) return false;
  return (atMost === undefined || value <= atMost) && (atLeast === undefined || value >= atLeast);
}

/** Formats the results as a table. */
export function table(lines: readonly Line[]): string {
  const rows = lines.map((line) => [
    String(line.goal),
    line.what,
    figure(line),
    bound(line),
    verdict(line),
    line.note,
  ]);
  const head = ["", "what", "is", "goal", "", "measured"];
  const widths = head.map((name, at) =>
    at === head.length - 1
      ? 0
      : Math.max(name.length, ...rows.map((row) => (row[at] ?? "").length)),
  );
  return [head, ...rows]
    .map((row) =>
      row
        .map((cell, at) => cell.padEnd(widths[at] ?? 0))
        .join("  ")
        .trimEnd(),
    )
    .join("\n");
}

export function figure({ value, unit }: Line): string {
  if (value === null) return "-";
  const digits =
    value >= 100 ? 0 : unit === "" && Number.isInteger(value) ? 0 : value >= 10 ? 1 : 2;
  return `${value.toFixed(digits)}${unit === "x" || unit === "%" || unit === "" ? unit : ` ${unit}`}`;
}

export function bound({ atMost, atLeast, unit }: Line): string {
  const parts = [
    atLeast === undefined ? "" : `>= ${atLeast}`,
    atMost === undefined ? "" : `<= ${atMost}`,
  ].filter((part) => part !== "");
  return parts.length === 0 ? "" : `${parts.join(", ")}${unit === "x" || unit === "%" ? unit : ""}`;
}

export function verdict(line: Line): string {
  const met = isMet(line);
  return met === null ? "" : met ? "met" : "MISSED";
}
