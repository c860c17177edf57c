/**
 * What `outbox exec` adds to a job: its time beside an `enqueue`, its memory, and the cost of
 * relaying output against the last release. It needs Linux.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { KEPT_RUNS } from "../../src/jobs/history.ts";
import { BINARY, type Place } from "./place.ts";
import { besideRelease, LAST_RELEASE } from "./release.ts";
import type { Line } from "./report.ts";
import { median, ratio, rounds, shuffled } from "./rounds.ts";
import { IS_SMOKE } from "./smoke.ts";

/** The slow reader pauses before each part of 16 MiB. */
const PARTS = IS_SMOKE ? 1 : 64;
const BYTES = PARTS * 16 * 2 ** 20;

export function execTime(place: Place, count: number): readonly Line[] {
  const db = place.file("exec.db");
  const sides = [place.outbox("exec", "--db", db, "--name", "x", "--", "true"), place.enqueue(db)];
  rounds(sides, KEPT_RUNS); // creates the database, and fills the job's state file

  const [exec = [], enqueue = []] = rounds(sides, count).map(({ wallMs }) => wallMs);
  const { median: value, spread } = ratio(exec, enqueue);
  const note = `${median(exec).toFixed(0)} against ${median(enqueue).toFixed(0)} ms, rounds ${spread}`;
  return [
    { goal: 1, what: "exec --name x -- true: of an enqueue", value, unit: "x", atMost: 1.3, note },
  ];
}

/** The job fails, and the route of its report notes outbox's peak, which so includes the report. */
export async function execMemory(place: Place): Promise<readonly Line[]> {
  const config = place.file("peak.yaml");
  const notify_template = ["sh", "-c", "grep VmHWM /proc/$PPID/status > peak"];
  await Bun.write(config, JSON.stringify({ dispatch: { notify_template } }), { mode: 0o600 });

  const job = `yes "$(printf '\\033[32mok\\033[0m a line of output')" | head -c ${BYTES}; exit 1`;
  const readers = {
    fast: "cat",
    slow: `for _ in $(seq ${PARTS}); do sleep 0.2; head -c 16M; done`,
  };
  return Object.entries(readers).map(([name, reader]) => {
    const line = `"$0" exec --config "$1" --always --quote all -- sh -c "$2" | ${reader} | wc -c`;
    const startedMs = performance.now();
    const bytes = place.run({
      name,
      argv: ["sh", "-c", line, BINARY, config, job],
      env: place.env,
    });
    const note = `in ${((performance.now() - startedMs) / 1_000).toFixed(1)} s`;
    if (Number(bytes) !== BYTES) throw new Error(`the reader got ${bytes} bytes`);

    const value = Number(/\d+/.exec(readFileSync(place.file("peak"), "utf8"))?.[0]) / 1_024;
    return { goal: 2, what: `1 GiB to a ${name} reader`, value, unit: "MiB", atMost: 80, note };
  });
}

/** Each function returns the line with the given number. None of them reports a failure. */
const ORDINARY_LINES: Readonly<Record<string, (at: number) => string>> = {
  "file names": (at) => `photos/2026/holiday_picture_${at}.jpg`,
  "file names with error": (at) => `logs/errors/failed_error_page_${at}.html`,
  "file names with spaces": (at) => `My Documents/error-report for FAQ ${at}.pdf`,
  checksums: (at) => `photos/holiday_picture_${at}.jpg: OK`,
  "a log": (at) => `12:00:00 INFO worker: sent item ${at} cache_key=k${at} errors=0`,
  "short lines": (at) => `${at % 10} y`,
  "lines of 100 KiB": (at) => `{"id": ${at}, "error": null}, `.repeat(4_000),
};

/** The job notes the CPU time and the peak memory of outbox alone, just before it ends. */
export async function execRelay(place: Place, count: number): Promise<readonly Line[]> {
  const binaries = await besideRelease(place);
  const [part, usage] = [place.file("part"), place.file("usage")];
  const job = `for _ in $(seq ${PARTS}); do cat "$0"; done; cat /proc/$PPID/stat /proc/$PPID/status > "$1"`;

  const costOf = (binary: string): { cpuMs: number; peakMiB: number } => {
    const line = `"$0" exec -- sh -c "$1" "$2" "$3" > /dev/null`;
    place.run({ name: binary, argv: ["sh", "-c", line, binary, job, part, usage], env: place.env });
    const text = readFileSync(usage, "utf8");
    const [userTicks = 0, systemTicks = 0] = text.split(" ").slice(13, 15).map(Number);
    const peakMiB = Number(/VmHWM:\s*(\d+)/.exec(text)?.[1]) / 1_024;
    return { cpuMs: 10 * (userTicks + systemTicks), peakMiB };
  };

  return Object.entries(ORDINARY_LINES).flatMap(([shape, lineAt]) => {
    let text = "";
    for (let at = 0; text.length < BYTES / PARTS; at += 1) text += `${lineAt(at)}\n`;
    writeFileSync(part, text);

    const costs = binaries.map((): ReturnType<typeof costOf>[] => []);
    for (let round = 0; round < count; round += 1)
      for (const [at, binary] of shuffled([...binaries.entries()])) costs[at]?.push(costOf(binary));

    const compare = (what: string, field: "cpuMs" | "peakMiB", unit: string, atMost: number) => {
      const [ours = [], theirs = []] = costs.map((side) => side.map((cost) => cost[field]));
      const { median: value, spread } = ratio(ours, theirs);
      const note = `${median(ours).toFixed(0)} against ${median(theirs).toFixed(0)} ${unit}, rounds ${spread}`;
      const title = `${what} against ${LAST_RELEASE}: 1 GiB of ${shape}`;
      return { goal: 3, what: title, value, unit: "x", atMost, note };
    };
    return [compare("CPU", "cpuMs", "ms", 1.5), compare("memory", "peakMiB", "MiB", 1.1)];
  });
}
