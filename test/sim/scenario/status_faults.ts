/** Faults in each part of the rule for "All is well". */
import type { Action, Scenario } from "./actions.ts";
import type { Fault } from "./faults.ts";

const STATUS = "diagnostics/status.ts";
const BEAT = { kind: "ping", to: "seat", max: 8, ack: true, replaces: true } as const;
const CALM = { theme: "watched", check: "false calm" } as const;
const ALARM = { theme: "watched", check: "false alarm" } as const;
const SILENT = { theme: "watched", check: "silent status" } as const;
const BEATS = watched(
  10_000,
  { do: "repeat", letter: BEAT, times: 6, everyMs: 1_500 },
  { do: "clock", seconds: 295 },
);

/** One runner, and a second between the actions. */
function watched(pauseMs: number, ...actions: readonly Action[]): Scenario {
  const steps = actions.map((action, at) => ({ afterMs: at === 0 ? 0 : 1_000, action }));
  return { rules: { isWatched: true }, runners: 1, steps, pauseMs, ending: "forever" };
}

export const STATUS_FAULTS: readonly Fault[] = [
  {
    name: "status ignores dead letters",
    edits: [[STATUS, "...(dead === null ? [] : [dead]),", ""]],
    ...CALM,
    scenario: "7",
  },
  {
    name: "status forgets a loss that needs no attention",
    edits: [[STATUS, "groups: lost }", "groups: lost.filter((it) => it.isUrgent) }"]],
    ...CALM,
    scenario: "8",
  },
  {
    name: "status ignores a dead runner",
    edits: [
      [
        "diagnostics/deliverer.ts",
        "standing: standingOf(runner.holder, boot)",
        'standing: "alive"',
      ],
    ],
    ...CALM,
    scenario: "31",
  },
  {
    name: "status ignores late messages",
    edits: [[STATUS, "lateProblems(facts.late,", "lateProblems([],"]],
    ...CALM,
    scenario: BEATS,
  },
  {
    name: "a replacement does not inherit lateness",
    edits: [["store/sqlite/schema/dedup.sql", "min(coalesce(first_due_at, since), since)", "NULL"]],
    ...CALM,
    scenario: BEATS,
  },
  {
    name: "status takes a scheduled message for late",
    edits: [["store/sqlite/claim.ts", "coalesce(first_due_at, next_attempt_at)", "created_at"]],
    ...ALARM,
    scenario: watched(
      10_000,
      { do: "enqueue", letter: { ...BEAT, max: 3, delayS: 20 }, mishap: "none" },
      { do: "clock", seconds: 295 },
    ),
  },
  {
    name: "no delivery makes up for a loss",
    edits: [["store/search/missed.ts", "[laneOf(loss)] : newsOf(loss)", "[laneOf(loss)] : []"]],
    ...ALARM,
    scenario: "148",
  },
  {
    name: "a delivery of no schedule makes up for the loss of an occurrence",
    edits: [["store/search/missed.ts", "[`schedule ${schedule}`]", "[laneOf(message)]"]],
    ...CALM,
    scenario: {
      ...watched(
        10_000,
        { do: "down", kinds: ["ping"], to: "seat", how: "fail", ms: 6_000 },
        { do: "enqueue", letter: { kind: "ping", to: "seat", max: 8, delayS: 5 }, mishap: "none" },
      ),
      rules: { isWatched: true, schedule: { everyS: 4, replace: true, expiresS: 2 } },
    },
  },
  {
    name: "a loss returns when retention deletes what made up for it",
    edits: [
      [
        "store/unseen.ts",
        "if (!(await store.isMadeUpStale(",
        "if (1 || !(await store.isMadeUpStale(",
      ],
    ],
    ...ALARM,
    scenario: watched(
      70_000,
      { do: "enqueue", letter: { ...BEAT, ack: false, expiresS: 0 }, mishap: "none" },
      { do: "enqueue", letter: { ...BEAT, ack: false }, mishap: "none" },
      { do: "clock", seconds: 30 },
    ),
  },
  {
    name: "many holds crowd out a failing message",
    edits: [
      [
        "store/groups.ts",
        "return is_pressing + name.slice(0, name.indexOf(SUBJECT));",
        'return "";',
      ],
    ],
    ...SILENT,
    scenario: "24",
  },
  {
    name: "the messages of unread holds are not counted",
    edits: [
      [
        "diagnostics/waiting_problems.ts",
        "if (unread.length === 0) return [read];",
        "return [read];",
      ],
    ],
    ...SILENT,
    scenario: "18",
  },
  {
    name: "a runner gives only one sign of life",
    edits: [["runner/tasks/reports.ts", "!isNews && this.ageS() < SIGN_EVERY_S", "!isNews"]],
    ...ALARM,
    scenario: "7",
  },
];
