/** What `outbox send` costs beside `enqueue --now`, and its memory for a long log. It needs Linux. */
import { readFileSync, writeFileSync } from "node:fs";
import { BINARY, type Place } from "./place.ts";
import type { Line } from "./report.ts";
import { median, ratio, rounds } from "./rounds.ts";
import { IS_SMOKE } from "./smoke.ts";

function settingsWith(place: Place, name: string, command: readonly string[]): string {
  const file = place.file(`${name}.yaml`);
  const settings = {
    database: `${name}.db`,
    dispatch: { notify_template: command, stdin: "text" },
  };
  writeFileSync(file, JSON.stringify(settings), { mode: 0o600 });
  return file;
}

export function sendTime(place: Place, count: number): readonly Line[] {
  const flags = ["--config", settingsWith(place, "send", ["true"]), "--kind", "k", "--to", "me"];
  const sides = [
    place.outbox("send", ...flags, "hello"),
    place.outbox("enqueue", ...flags, "--now", "--quiet", "--text", "hello"),
  ];
  rounds(sides, 3); // creates the database

  const [send = [], enqueue = []] = rounds(sides, count).map(({ wallMs }) => wallMs);
  const { median: value, spread } = ratio(send, enqueue);
  const note = `${median(send).toFixed(0)} against ${median(enqueue).toFixed(0)} ms, rounds ${spread}`;
  return [{ goal: 1, what: "send: of enqueue --now", value, unit: "x", atMost: 1.05, note }];
}

/** The route notes outbox's peak, which so includes the whole input. */
export function sendMemory(place: Place): readonly Line[] {
  const config = settingsWith(place, "peak", ["sh", "-c", "grep VmHWM /proc/$PPID/status > peak"]);
  const peakMiB = (size: string): number => {
    const line = `yes 'a line of a log' | head -c ${size} | "$0" send --config "$1"`;
    place.run({ name: size, argv: ["sh", "-c", line, BINARY, config], env: place.env });
    return Number(/\d+/.exec(readFileSync(place.file("peak"), "utf8"))?.[0]) / 1_024;
  };

  const short = peakMiB("1M");
  const long = peakMiB(IS_SMOKE ? "2M" : "1G");
  const note = `${long.toFixed(0)} against ${short.toFixed(0)} MiB`;
  return [
    {
      goal: 2,
      what: "memory for 1 GiB: of 1 MiB",
      value: long / short,
      unit: "x",
      atMost: 1.2,
      note,
    },
  ];
}
