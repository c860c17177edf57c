/** Input at a limit of docs/reference/limits.md passes, and one more does not. */
import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inProcess } from "../support/in_process.ts";
import { scratch } from "../support/basics.ts";
import { textOf } from "./pages.ts";

const UNITS: Readonly<Record<string, number>> = { KiB: 1_024, MiB: 1_048_576 };

/** Returns the limit in the row with this subject. Sizes are in bytes. */
function documented(what: string): number {
  const row = textOf("docs/reference/limits.md")
    .split("\n")
    .map((line) => line.split("|").map((cell) => cell.trim()))
    .find((cells) => cells[1]?.startsWith(what));
  const [figure = "", unit = ""] = row?.[2]?.split(" ") ?? [];
  return Number(figure.replaceAll(",", "")) * (UNITS[unit] ?? 1);
}

interface Input {
  readonly args?: readonly string[];
  readonly settings?: unknown;
}

const x = (length: number): string => "x".repeat(length);
const enqueue = (flags: Readonly<Record<string, string>>, ...more: string[]): Input => ({
  args: [
    "enqueue",
    ...Object.entries({ kind: "k", to: "d", ...flags }).map(([flag, is]) => `--${flag}=${is}`),
    ...more,
  ],
});
const COMMAND = { notify_template: ["/bin/sh"] };
const dispatch = (more: object): Input => ({ settings: { dispatch: { ...COMMAND, ...more } } });
const schedules = (names: readonly string[], when: object = { every: "1h" }): Input => ({
  settings: {
    dispatch: COMMAND,
    schedules: Object.fromEntries(names.map((name) => [name, { ...when, kind: "k" }])),
  },
});

const INPUTS: readonly (readonly [what: string, input: (size: number) => Input])[] = [
  ["Body", (n) => enqueue({ body: `{"a":"${x(n - 8)}"}` })],
  ["Nesting of the body", (n) => enqueue({ body: `${'{"a":'.repeat(n)}1${"}".repeat(n)}` })],
  ["Kind", (n) => enqueue({ kind: x(n) })],
  ["Destination", (n) => enqueue({ to: x(n) })],
  ["Dedup key", (n) => enqueue({ "dedup-key": x(n) })],
  ["Dedup key with several", (n) => enqueue({ "dedup-key": x(n) }, "--to=other")],
  ["Ordering key", (n) => enqueue({ "ordering-key": x(n) })],
  ["Tenant, user", (n) => enqueue({ "tenant-id": "é".repeat(n) })],
  ["Session ID", (n) => enqueue({ "session-id": x(n) })],
  ["Seat", (n) => ({ args: ["revive", x(n), "--reset-in=1h"] })],
  ["Attempts", (n) => enqueue({ "max-attempts": `${n}` })],
  ["Duration", (n) => enqueue({ delay: `${n * 365}d` })],
  [
    "Rate limit notice",
    (n) => ({ args: ["revive", "s", `--reset-epoch=${"resets 3pm".padStart(n, "x ")}`] }),
  ],
  ["Text of `--search` or `--error`", (n) => ({ args: ["ls", `--search=${x(n)}`] })],
  [
    "Size of the file",
    (n) => ({ settings: "dispatch: { notify_template: [/bin/sh] }\n".padEnd(n, "#") }),
  ],
  ["`timeout`", (n) => dispatch({ timeout: `${n}d` })],
  ["`timeout`", (n) => dispatch({ pace: `${n}d` })],
  ["`backoff.base`", (n) => dispatch({ backoff: { max: `${n}d` } })],
  ["`concurrency`", (n) => dispatch({ concurrency: n })],
  ["Schedules in", (n) => schedules(Array.from({ length: n }, (_, at) => `s${at}`))],
  ["Name of a schedule", (n) => schedules([x(n)])],
  ["Cron expression", (n) => schedules(["s"], { cron: `0${" ".repeat(n - 8)}9 * * *` })],
];

async function accepts({ args = ["config", "check"], settings }: Input): Promise<boolean> {
  using home = scratch();
  if (settings !== undefined) {
    mkdirSync(join(home.path, ".config/outbox"), { recursive: true, mode: 0o700 });
    const text = typeof settings === "string" ? settings : JSON.stringify(settings);
    writeFileSync(join(home.path, ".config/outbox/settings.yaml"), text, { mode: 0o600 });
  }
  const place = { cwd: home.path, env: { HOME: home.path } };
  if (args[0] === "ls") await inProcess(["enqueue", "--kind=k", "--to=d"], place);
  return (await inProcess(args, place)).code === 0;
}

test.each(INPUTS)("the limit of %s is as documented", async (what, input) => {
  const limit = documented(what);
  expect([await accepts(input(limit)), await accepts(input(limit + 1))]).toEqual([true, false]);
});
