/** Reads the report of one `bun test` run. `steps.ts` adds up the counts and lists the failures. */

export interface Tally {
  readonly passed: number;
  readonly failed: number;
}

/** The results of a test run. */
export interface TestRun {
  readonly exitCode: number;
  /** Its JUnit report. Null if there is none, for example because a test ended the process. */
  readonly report: string | null;
  /** The test files of the run, relative to the root, as in the report. */
  readonly files: readonly string[];
}

/**
 * Counts the tests in the report, and adds failures that the report leaves out. A file without an
 * entry did not load, so it counts as a failure. A run also fails if it exited non-zero without a
 * failed test, or ran no test.
 */
export function tally({ exitCode, report, files }: TestRun): Tally {
  const head = /<testsuites\b[^>]*>/.exec(report ?? "")?.[0];
  if (report === null || head === undefined)
    return { passed: 0, failed: Math.max(1, files.length) };
  const count = (name: string): number =>
    Number(new RegExp(`\\s${name}="(\\d+)"`).exec(head)?.[1] ?? 0);
  const passed = count("tests") - count("failures") - count("skipped");
  const failed =
    count("failures") + files.filter((file) => !report.includes(` file="${file}"`)).length;
  const silent = failed === 0 && (exitCode !== 0 || passed === 0);
  return { passed, failed: silent ? 1 : failed };
}

/** Returns a line for each failed test: its file, its name and the start of its error. */
export function failuresIn(report: string): string[] {
  const failures = report.match(/<testcase [^>]*>\s*<failure [^>]*>/g) ?? [];
  return failures.map((tags) =>
    ["file", "name", "message"].map((attribute) => firstLineOf(attribute, tags)).join(": "),
  );
}

/** Returns the lines of a run's output that say how a worker died, which its report leaves out. */
export function crashesIn(output: string): string[] {
  return output.match(/(?<=^✗ ).* \(worker (?:crashed|killed): .*|^panic\b.*/gm) ?? [];
}

const ENTITIES: Readonly<Record<string, string>> = {
  "&lt;": "<",
  "&gt;": ">",
  "&amp;": "&",
  "&quot;": '"',
  "&apos;": "'",
};

function firstLineOf(attribute: string, tags: string): string {
  const value = new RegExp(` ${attribute}="(.*?)(?:"|&#10;)`).exec(tags)?.[1] ?? "";
  return value.replace(/&\w+;/g, (entity) => ENTITIES[entity] ?? entity);
}

export function sum(tallies: readonly Tally[]): Tally {
  return tallies.reduce((a, b) => ({ passed: a.passed + b.passed, failed: a.failed + b.failed }), {
    passed: 0,
    failed: 0,
  });
}
