/** A home whose route stands for a phone, on a machine whose clock, sleep and boot the test sets. */
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import type { Clock } from "../../../src/core/clock.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { inProcess } from "../../support/in_process.ts";
import { Workstation } from "../../support/workstation.ts";

export const HOUR = 60;
export const DAY = 24 * HOUR;

/** Notes each attempt in `tries`, and fails while the file `offline` exists. */
export const ROUTE = {
  notify_template: ["sh", "-c", "echo x >> tries; test ! -e offline && awk 1 >> phone"],
  stdin: "body",
};
export const ALERTS = { to: "me", on: ["dead_letter", "runner_error"] };

/** 2030-02-01 09:00:00 UTC. */
const START = 1_896_166_800;

export class Phone extends Workstation {
  /** The date moves only if the test moves it. */
  minute = 0;
  boot = "first";
  sleptS = 0;
  /** Makes the runner's short sleeps pass at once, so that it gives up on a database sooner. */
  isHurried = false;

  #skippedMs = 0;
  #heard = 0;
  #sound = Buffer.alloc(0);

  readonly clock: Clock = {
    now: () => START + this.minute * 60,
    monotonicMs: () => hostClock.monotonicMs() + this.minute * 60_000 + this.#skippedMs,
    machine: () => ({ boot: this.boot, s: 1_000_000 + this.minute * 60 - this.sleptS }),
    uptimeS: () => 1_000_000 + this.minute * 60,
    sleep: (ms, signal) => {
      const isRetryWait = this.isHurried && ms > 200 && ms <= 1_000;
      if (isRetryWait) this.#skippedMs += 30_000;
      return hostClock.sleep(isRetryWait ? 0 : ms, signal);
    },
  };

  constructor(settings: Record<string, unknown> = {}) {
    super();
    mkdirSync(this.file("tmp"));
    this.configure(settings);
  }

  configure(settings: Record<string, unknown> = {}): this {
    return this.settings({ dispatch: ROUTE, alerts: ALERTS, ...settings });
  }

  override env(more: Readonly<Record<string, string>> = {}): Record<string, string> {
    return super.env({ TMPDIR: this.file("tmp"), ...more });
  }

  /** Runs a line in this process, at this minute or else the present one. */
  at(minute: number | null, line: string, more: Partial<Parameters<typeof inProcess>[1]> = {}) {
    this.minute = minute ?? this.minute;
    const env = this.env(more.env);
    return inProcess(line.split(" "), { ...more, cwd: this.home, env, clock: this.clock });
  }

  /** Runs a line at each minute, and returns the minutes at which a message arrived. */
  async minutesHeard(minutes: readonly number[], line: string): Promise<number[]> {
    const heard: number[] = [];
    for (const minute of minutes) {
      await this.at(minute, line);
      heard.push(...this.news().map(() => minute));
    }
    return heard;
  }

  /** Returns the bodies that have arrived since the last call. */
  news() {
    const all = this.lines("phone").map((line) => JSON.parse(line));
    const fresh = all.slice(this.#heard);
    this.#heard = all.length;
    return fresh;
  }

  titles(): string[] {
    return this.news().map(({ title }) => title.replace(/ on \S+$/, ""));
  }

  /** Overwrites every page but the first. */
  corrupt(path = this.database): void {
    this.#sound = readFileSync(path);
    writeFileSync(path, Buffer.from(this.#sound).fill(0xa5, 4_096));
  }

  repair(path = this.database): void {
    writeFileSync(path, this.#sound);
  }

  setOffline(isOffline: boolean): void {
    if (isOffline) writeFileSync(this.file("offline"), "");
    else rmSync(this.file("offline"));
  }

  /** Returns the names in the state directory, or in a directory below it. */
  stateFiles(directory = "."): string[] {
    const path = this.file(`.local/state/outbox/${directory}`);
    return existsSync(path) ? readdirSync(path) : [];
  }
}

/** Returns the minutes from `first` to `last`. */
export function minutes(first: number, last: number, step = 1): number[] {
  const length = Math.floor((last - first) / step) + 1;
  return Array.from({ length }, (_, index) => first + index * step);
}
