/** Faults in each part of the rule for "All is well". */
import type { Fault } from "./faults.ts";

const STATUS = "diagnostics/status.ts";
const BEAT = { kind: "ping", to: "seat", max: 8, ack: true, replaces: true } as const;
const CALM = { theme: "watched", check: "false calm" } as const;
const ALARM = { theme: "watched", check: "false alarm" } as const;

export const STATUS_FAULTS: readonly Fault[] = [
  {
    name: "status ignores dead letters",
    edits: [[STATUS, "...(dead === null ? [] : [dead]),", ""]],
    ...CALM,
    scenario: "3",
  },
  {
    name: "status forgets a loss that needs no attention",
    edits: [[STATUS, "groups: lost }", "groups: lost.filter((it) => it.isUrgent) }"]],
    ...CALM,
    scenario: "7",
  },
  {
    name: "status ignores a dead runner",
    edits: [
      ["diagnostics/deliverer.ts", "standing: standingOf(runner.holder)", 'standing: "alive"'],
    ],
    ...CALM,
    scenario: "31",
  },
  {
    name: "status ignores late messages",
    edits: [[STATUS, "lateProblems(facts.late,", "lateProblems([],"]],
    ...CALM,
    scenario: "30",
  },
  {
    name: "a replacement does not inherit lateness",
    edits: [["store/sqlite/schema/dedup.sql", "min(coalesce(first_due_at, since), since)", "NULL"]],
    ...CALM,
    scenario: {
      rules: { isWatched: true },
      runners: 1,
      steps: [
        { afterMs: 0, action: { do: "repeat", letter: BEAT, times: 6, everyMs: 1_500 } },
        { afterMs: 1_000, action: { do: "clock", seconds: 295 } },
      ],
      pauseMs: 10_000,
      ending: "forever",
    },
  },
  {
    name: "status takes a scheduled message for late",
    edits: [["store/sqlite/claim.ts", "coalesce(first_due_at, next_attempt_at)", "created_at"]],
    ...ALARM,
    scenario: "139",
  },
  {
    name: "no delivery makes up for a loss",
    edits: [["store/search/missed.ts", "[laneOf(loss)] : newsOf(loss)", "[laneOf(loss)] : []"]],
    ...ALARM,
    scenario: "113",
  },
  {
    name: "a runner gives only one sign of life",
    edits: [["runner/reports.ts", "!isNews && this.ageS() < SIGN_EVERY_S", "!isNews"]],
    ...ALARM,
    scenario: "0",
  },
];
