/**
 * What the runs of one runner remember of its outage, and when that is worth an alert. Cron starts
 * a new process for each run, so all of it is kept in marks.
 */
import { uptimeOf } from "../../core/clock.ts";
import { sha256 } from "../../platform/hash.ts";
import { hostName } from "../../platform/host.ts";
import { privateMachineId } from "../../platform/machine_id.ts";
import { orNull } from "../../platform/system.ts";
import type { Context } from "../context.ts";
import { namedDatabase } from "../database/databases.ts";
import { Marks } from "../state/marks.ts";
import { type DirectMark, hasPassed, HOUR_S } from "./limits.ts";
import { settingsPath } from "./settings_copy.ts";

/** Restarts of a server, locks and edits are shorter than this. */
const GRACE_S = 300;
const LONGEST_WAIT_S = 24 * HOUR_S;
/** The uptime may be rounded to seconds, so a smaller change is no sleep. */
const LEAST_SLEEP_S = 5;

type OutageMark =
  /** When the first failure since the runner last worked was seen. */
  | "began"
  /** When the grace period began, which a reboot or a sleep restarts. */
  | "grace"
  /** The boot at that time, as a number, and for how many seconds it had slept. */
  | "boot"
  | "slept"
  /** How many alerts have arrived during this outage. */
  | "alerts";

export class RunnerOutage {
  readonly marks: Marks<OutageMark | DirectMark>;
  private readonly context: Context;

  /** Runners with other settings or databases, or on another host of this home, have their own. */
  constructor(context: Context) {
    // A laptop's name can change with the very network that has cut it off from its server.
    const host = privateMachineId() ?? hostName();
    const database = orNull(() => namedDatabase(context));
    const runner = ["runner", host, settingsPath(context), database, context.source];
    this.marks = new Marks(runner, context);
    this.context = context;
  }

  /** Undefined if there is no outage. */
  get beganAt(): number | undefined {
    return this.marks.get("began");
  }

  get alertCount(): number {
    return this.marks.get("alerts") ?? 0;
  }

  /** The time from the last alert to the next one, which may belong to a later outage. */
  get waitS(): number {
    return Math.min(HOUR_S * 2 ** Math.max(0, this.alertCount - 1), LONGEST_WAIT_S);
  }

  /** Notes that the runner cannot work. Returns whether that has outlasted the grace period. */
  noteFailure(): boolean {
    const { marks } = this;
    const { clock } = this.context;
    const now = clock.now();
    if ((this.beganAt ?? Infinity) > now) marks.set("began", now);

    const uptime = uptimeOf(clock);
    const boot = uptime === null ? 0 : Number.parseInt(sha256(uptime.boot).slice(0, 7), 16);
    const sleptS = Math.round(uptime?.sleptS ?? 0);
    const hasRebooted = boot !== (marks.get("boot") ?? 0);
    const hasSlept = Math.abs(sleptS - (marks.get("slept") ?? 0)) >= LEAST_SLEEP_S;

    const graceBeganAt = marks.get("grace") ?? Infinity;
    const isGraceRunning = graceBeganAt <= now && !hasRebooted && !hasSlept;
    if (isGraceRunning) return hasPassed(GRACE_S, graceBeganAt, now);

    marks.set("grace", now);
    marks.set("boot", boot);
    marks.set("slept", sleptS);
    return false;
  }

  noteAlert(): void {
    this.marks.set("alerts", this.alertCount + 1);
  }

  /** The times of the last attempt and alert stay, so that a flapping runner cannot flood. */
  end(): void {
    this.marks.clear("alerts", "grace", "boot", "slept", "began");
  }
}
