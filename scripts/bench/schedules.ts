/** What a hundred schedules cost (goal 15). */
import { writeFileSync } from "node:fs";
import { BINARY, type Place } from "./place.ts";
import type { Line } from "./report.ts";
import { median, ratio, rounds, type Side } from "./rounds.ts";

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

export function scheduleCosts(place: Place, count: number): readonly Line[] {
  let made = 0;
  const side = (line: string, schedules = ""): Side => {
    const name = place.file(`schedules-${(made += 1)}`);
    writeFileSync(`${name}.yaml`, `database: ${name}.db\n${DISPATCH}${schedules}`, { mode: 0o600 });
    return { name, argv: [BINARY, ...line.split(" "), "--config", `${name}.yaml`], env: place.env };
  };
  const added = (name: string, line: string, day = "*"): Line => {
    const sides = [side(line, hundred(day)), side(line)];
    rounds(sides, 2); // creates the databases
    const [one = [], other = []] = rounds(sides, count * 5).map(({ cpuMs }) => cpuMs);
    const what = `100 schedules, CPU added to ${name}`;
    const value = median(one.map((ms, at) => ms - (other[at] ?? NaN)));
    const both = `${median(one).toFixed(1)} against ${median(other).toFixed(1)} ms`;
    const note = `${both}, rounds ${ratio(one, other).spread}`;
    return { goal: 15, what, value, unit: "ms", atMost: 50, note };
  };
  return [
    added("enqueue", ENQUEUE),
    added("an idle run", "run --once"),
    // Only the parser can check an expression with `L`.
    added("a run that parses each", "run --once", "L"),
  ];
}
