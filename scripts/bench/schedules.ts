/** What schedules cost: nothing without them, and little with many (goal 15). */
import { writeFileSync } from "node:fs";
import type { Place } from "./place.ts";
import { besideRelease } from "./release.ts";
import type { Line } from "./report.ts";
import { median, ratio, rounds, type Side } from "./rounds.ts";

const BASELINE = "a25a2cf";
const ENQUEUE = "enqueue --kind k --to t --text hello";
const ZONES = ["Europe/Berlin", "America/New_York", "Asia/Tokyo", "Australia/Sydney"];
const DISPATCH = 'dispatch: { notify_template: ["true"] }\n';

/** Each has its own expression, and none is due within months, so that every run is idle. */
function hundred(day: string): string {
  const month = ((new Date().getMonth() + 6) % 12) + 1;
  const lines = Array.from({ length: 100 }, (_, n) => {
    const when = `cron: "${n % 60} ${n % 23} ${day} ${month} mon-fri", timezone: ${ZONES[n % 4]}`;
    return `  s${n}: { ${when}, kind: k, to: t, text: hello }\n`;
  });
  return `schedules:\n${lines.join("")}`;
}

export async function scheduleCosts(place: Place, count: number): Promise<readonly Line[]> {
  const [ours = "", theirs = ""] = await besideRelease(place, BASELINE);
  let made = 0;
  const side = (binary: string, line: string, schedules = ""): Side => {
    const name = place.file(`schedules-${(made += 1)}`);
    writeFileSync(`${name}.yaml`, `database: ${name}.db\n${DISPATCH}${schedules}`, { mode: 0o600 });
    return { name, argv: [binary, ...line.split(" "), "--config", `${name}.yaml`], env: place.env };
  };
  const measure = (...sides: Side[]): (readonly number[])[] => {
    rounds(sides, 2); // creates the databases
    return rounds(sides, count * 5).map(({ cpuMs }) => cpuMs);
  };
  const noteOf = (one: readonly number[], other: readonly number[]): string =>
    `${median(one).toFixed(1)} against ${median(other).toFixed(1)} ms, rounds ${ratio(one, other).spread}`;
  const without = (name: string, line: string): Line => {
    const [one = [], other = []] = measure(side(ours, line), side(theirs, line));
    const what = `no schedules, CPU of ${name} against ${BASELINE}`;
    const value = ratio(one, other).median;
    return { goal: 15, what, value, unit: "x", atMost: 1.05, note: noteOf(one, other) };
  };
  const added = (name: string, line: string, day = "*"): Line => {
    const [one = [], other = []] = measure(side(ours, line, hundred(day)), side(ours, line));
    const what = `100 schedules, CPU added to ${name}`;
    const value = median(one.map((ms, at) => ms - (other[at] ?? NaN)));
    return { goal: 15, what, value, unit: "ms", atMost: 50, note: noteOf(one, other) };
  };
  return [
    without("enqueue", ENQUEUE),
    without("an idle run", "run --once"),
    added("enqueue", ENQUEUE),
    added("an idle run", "run --once"),
    // Only the parser can check an expression with `L`.
    added("a run that parses each", "run --once", "L"),
  ];
}
