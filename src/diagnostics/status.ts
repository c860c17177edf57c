/** Turns the facts about one source into its problems. Pure. */
import type { OutboxError } from "../core/errors.ts";
import {
  type DatabaseView,
  type Disk,
  diskProblem,
  type ServerHealth,
  serverProblems,
  unopenedProblem,
  unwritableProblem,
} from "./database_problems.ts";
import type { RegisteredRunners } from "./deliverer.ts";
import type { Around } from "./waiting_cause.ts";
import { overdueProblems } from "./overdue.ts";
import { migrationProblem } from "./pending_migration.ts";
import {
  clockProblem,
  type DeadLetterGroup,
  deadLetterProblem,
  type Group,
  idleHold,
  type Missed,
  missedProblems,
  type Problem,
  waitingProblems,
} from "./problems.ts";
import { scheduleProblems, type ScheduleState } from "./schedules.ts";
import { taskProblems } from "./tasks.ts";
import { unattendedProblems, type Uptime } from "./unattended.ts";

export interface SourceFacts {
  readonly view: DatabaseView;
  readonly disk: Disk | null;
  readonly hasWrongSettings: boolean;
  /** Why a database that can be read fails every write. */
  readonly denied: OutboxError | null;
  readonly found: DatabaseFacts | Unopened;
}

interface Unopened extends Pick<DatabaseFacts, "schedules"> {
  readonly error: OutboxError;
}

export interface DatabaseFacts {
  readonly around: Around;
  readonly groups: readonly Group[];
  readonly once: RegisteredRunners["once"];
  readonly uptime: Uptime | null;
  readonly setBackS: number;
  /** When somebody last ran `status --seen`; null if not in the last day. */
  readonly seenAt: number | null;
  readonly newDeadLetters: readonly DeadLetterGroup[];
  readonly missed: readonly Missed[];
  /** The notices of overdue handlers and of failing tasks, by topic. */
  readonly overdue: ReadonlyMap<string, string>;
  readonly tasks: ReadonlyMap<string, string>;
  readonly schedules: readonly ScheduleState[];
  readonly health: ServerHealth | null;
}

/** Leaves out that no runner is sending if another problem is the reason for that. */
export function sourceProblems(facts: SourceFacts): readonly Problem[] {
  const { view, disk, denied, found } = facts;
  const isUnwritable = disk?.is === "full" || disk?.is === "read-only";
  const read = "error" in found ? null : found;
  const own = "error" in found ? whyUnread(found, isUnwritable, view) : problemsIn(found, view);
  // Little space matters only if it can explain why nothing is sent.
  const isHarmless =
    disk?.is === "almost full" && read !== null && !own.some(({ isSymptom }) => isSymptom);
  const isExplained =
    isUnwritable ||
    denied !== null ||
    read?.health?.missingStandbys != null ||
    (facts.hasWrongSettings && read?.around.deliverer.is !== "running");
  return [
    ...(disk === null || isHarmless ? [] : [diskProblem(disk, view)]),
    ...(denied === null ? [] : [unwritableProblem(denied, view)]),
    ...own.filter(({ isSymptom }) => !(isExplained && isSymptom === true)),
  ];
}

function whyUnread(found: Unopened, isUnwritable: boolean, view: DatabaseView): Problem[] {
  // SQLite cannot even read on a full disk. Then the disk is the only problem.
  if (isUnwritable && found.error.kind === "io") return [];
  if (found.schedules.length === 0) return [unopenedProblem(found.error, view)];
  const deliverer = { is: "none", last: null, path: null } as const;
  return scheduleProblems(found.schedules, { ...view, deliverer });
}

/** Smaller corrections of a clock are normal. */
const MOST_SKEW_S = 60;

function problemsIn(facts: DatabaseFacts, view: DatabaseView): Problem[] {
  const { around, groups, setBackS, health } = facts;
  const isOnly = view.source === null;
  const delays = waitingProblems(groups, around);
  const isNoticed = delays.some(({ cause }) => cause?.is === "no runner");
  const dead = deadLetterProblem(facts.newDeadLetters, facts.seenAt, isOnly, around);
  const keeping = new Set(groups.map(({ first }) => first.held_by));
  const idle = [...around.holds]
    .filter(([id, { moving_to }]) => !keeping.has(id) && moving_to === null)
    .filter(([, { ends_at }]) => ends_at === null || ends_at > around.now);
  const timeCommand = view.service === "launchd" ? "sudo sntp -sS time.apple.com" : "timedatectl";
  const migration = health?.pendingMigration;
  return [
    ...(isNoticed ? [] : unattendedProblems(groups, facts.once, facts.uptime, around)),
    ...(setBackS > MOST_SKEW_S ? [clockProblem(setBackS, timeCommand)] : []),
    ...(dead === null ? [] : [dead]),
    ...missedProblems(facts.missed, isOnly, around),
    ...overdueProblems(facts.overdue.values(), around),
    ...delays,
    ...taskProblems(facts.tasks),
    ...scheduleProblems(facts.schedules, around),
    ...idle.map(([, hold]) => idleHold(hold, around)),
    ...(health === null ? [] : serverProblems(health, view)),
    ...(migration ? [migrationProblem(migration, view, view.source)] : []),
  ];
}
