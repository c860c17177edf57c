/** The screens of `status` that would take a full disk, another user or a server to be seen. */
import { expect, test } from "bun:test";
import type { DatabaseState, SourceStatus } from "../../../../src/app/status/source_status.ts";
import type { StatusReport } from "../../../../src/app/status/status.ts";
import type { Terminal } from "../../../../src/cli/terminal/io.ts";
import { problemLines } from "../../../../src/cli/screens/problem_text.ts";
import { statusScreen } from "../../../../src/cli/screens/status.ts";
import {
  cutOff,
  heldBy,
  noCommand,
  type View,
  behind,
  cause,
  type Cause,
} from "../../../../src/diagnostics/causes.ts";
import { diskProblem, unopenedProblem } from "../../../../src/diagnostics/database_problems.ts";
import type { Deliverer } from "../../../../src/diagnostics/deliverer.ts";
import { OutboxError } from "../../../../src/core/errors.ts";
import { fixForMessage } from "../../../../src/diagnostics/fixes.ts";
import { deadLetterProblem } from "../../../../src/diagnostics/losses.ts";
import {
  inOrder,
  settingsProblem,
  type Problem,
  problem,
  shareIn,
  waiting,
} from "../../../../src/diagnostics/problems.ts";
import type { Happened } from "../../../../src/store/view.ts";
import { expectScreen } from "../../../fixtures/screens.ts";

const NOW = 1_797_492_397;
const [M, H, D] = [60, 3_600, 86_400];
const VIEW: View = {
  now: NOW,
  zone: { utcOffsetS: () => 0 },
  naming: { source: null, flags: "" },
  configFlag: "",
  personOf: (actor) => actor,
  shown: (deliverTo) => deliverTo,
  service: "systemd",
};
const TERMINAL: Terminal = { stdout: true, stderr: true, columns: 80, rows: 24, color: false };
const AT_WORK: Deliverer = {
  is: "running",
  host: "desk",
  since: NOW - 2 * D - 3 * H,
  path: "/bin",
};
const GONE: Deliverer = {
  is: "none",
  last: { how: "run", endedAt: NOW - 6 * H - 12 * M },
  path: null,
};

const happened = (delivered: number, failed: number): Happened => ({
  delivered,
  failed,
  died: 0,
  expired: 0,
});

function source(name: string, content: Partial<DatabaseState> | null): SourceStatus {
  return {
    source: {
      name,
      path: `/${name}.db`,
      isDefault: false,
      password: null,
      naming: VIEW.naming,
    },
    error: null,
    problems: [],
    content: content && {
      now: NOW,
      metrics: {
        depth: 0,
        oldest_due_age: 0,
        status: { pending: 0, delivering: 0, delivered: 0, acked: 0, dead_letter: 0, expired: 0 },
        open_circuits: 0,
        holds: 0,
        dead_letters: {},
        lag: { count: 0, sum: 0, buckets: [] },
        attempts: [],
        dead_letters_total: [],
      },
      happened: { hour: happened(0, 0), day: happened(0, 0), week: happened(0, 0) },
      series: [],
      groups: [],
      deadLetters: [],
      runners: { running: [], ended: null, once: null },
      deliverer: AT_WORK,
      drainedAt: null,
      totals: totals(0),
      ...content,
    },
  };
}

function totals(count: number, nextDueAt: number | null = null): DatabaseState["totals"] {
  return { waiting: count, due: 0, held: 0, dead: 0, nextDueAt, sending: 0 };
}

function screenOf(
  problems: readonly Problem[],
  sources: readonly SourceStatus[],
  terminal: Partial<Terminal> = {},
): string {
  const facts: StatusReport = {
    view: VIEW,
    problems: inOrder(problems),
    common: [],
    sources,
    isFresh: false,
    hasSettings: true,
  };
  return statusScreen(facts, { ...TERMINAL, ...terminal }, "outbox status | less");
}

const FULL = diskProblem({ is: "full", mount: "/var" }, VIEW);
const REFUSED = new OutboxError("io", "db.example refused the connection");
const AWAY = unopenedProblem(REFUSED, { ...VIEW, path: "postgres://db.example", source: "team" });

test("a full disk", () => {
  const content = {
    totals: totals(31),
    happened: { hour: happened(98, 3), day: happened(955, 110), week: happened(6338, 702) },
  };
  expectScreen("status-disk-full.txt", screenOf([FULL], [source("default", content)]));
});

test("the database of another user", () => {
  const about = { is: "of another user", name: "mira", sudo: "mira", takeBack: null } as const;
  const error = new OutboxError("permission", "database /srv/shop/outbox.db belongs to mira", "", {
    about,
  });
  const own = unopenedProblem(error, { ...VIEW, path: "/srv/shop/outbox.db", source: null });
  expectScreen("status-other-user.txt", screenOf([own], [source("default", null)]));
});

test("an unreachable source beside two others", () => {
  const [next, later] = [NOW + 5 * M, NOW + 7 * M];
  const day = (delivered: number, failed: number): DatabaseState["happened"] => ({
    hour: happened(0, 0),
    day: happened(delivered, failed),
    week: happened(0, 0),
  });
  const sources = [
    source("default", { totals: totals(4, later), happened: day(1029, 110) }),
    source("shop", { totals: totals(5, next), happened: day(212, 3) }),
    source("team", null),
  ];
  expectScreen("status-sources.txt", screenOf([AWAY], sources));
});

function messages(count: number, why: Cause, more: Partial<Problem> = {}): Problem {
  return problem({
    weight: "messages",
    ...why,
    why: `${waiting(count)}: ${why.whyForSeveral}`,
    count,
    cause: why,
    ...more,
  });
}

/** Everything at once: more than a window of 24 lines has room for. */
function everything(): readonly Problem[] {
  const pager = {
    deliver_to: "https://pager.example.com/v2/enqueue",
    failing_since: NOW - 34 * M,
    last_error: "curl: (7) refused",
  };
  const missing = {
    is: "missing",
    reason: "no command notify-phone in PATH",
    looked: null,
  } as const;
  const locked = {
    is: "locked",
    reason: "/opt/notify is not executable",
    file: "/opt/notify",
  } as const;
  const failing = cause({
    is: "failing",
    tone: "blocked",
    why: "attempt 6/8 failed",
    fixes: [fixForMessage("Retry now", "retry", 2867, VIEW.naming)],
  });
  const hold = {
    deliver_to: "bank.example.com",
    kind: null,
    ordering_key: null,
    created_at: NOW - 20 * H,
    ends_at: null,
    actor: "mira",
    note: null,
    moving_to: null,
  };
  const died = deadLetterProblem(
    [{ reason: "ack_timeout", deliver_to: "seat-5", count: 2 }],
    null,
    true,
    VIEW,
  );
  return [
    messages(9, heldBy(hold, VIEW), { weight: "kept" }),
    messages(1, failing),
    messages(2, noCommand(locked, VIEW)),
    messages(6, behind(2867, failing, VIEW)),
    messages(12, noCommand(missing, VIEW)),
    messages(14, cutOff(2859, NOW + 4 * M, pager, VIEW)),
    AWAY,
    ...(died === null ? [] : [died]),
    FULL,
    settingsProblem("line 7 has time_out, not timeout", "none", VIEW),
  ];
}

test.each([
  ["status-everything.txt", false],
  ["status-everything.colour.txt", true],
])("everything at once, as in %s", (name, color) => {
  const content = {
    deliverer: GONE,
    totals: totals(2871),
    deadLetters: [{ reason: "ack_timeout", count: 2, newest: NOW }],
  };
  const text = screenOf(everything(), [source("default", content)], { color });
  expectScreen(name, text);
});

test("stored text cannot move the cursor", () => {
  const evil = "\u001b[2J\r\u202e";
  const destination = { deliver_to: evil, failing_since: null, last_error: evil };
  const problems = [messages(2, cutOff(1, NOW, destination, VIEW))];
  const text = screenOf(problems, [source(evil, null), source("b", null)]);
  expect(text).toContain("\\x1b[2J");
  expect(text).not.toMatch(/[\u0000-\u0009\u000b-\u001f\u202e]/);
});

test.each([
  [false, "    Largest: 9 to a"],
  [true, "    Example: to a"],
])("a brief problem ranks its shares unless it is sampled (%p)", (isSampled, line) => {
  const one = problem({ weight: "messages", why: "to a", count: 9, isSampled });
  const all = { ...one, shares: [shareIn(one), shareIn(one)] };
  expect(problemLines([all], TERMINAL, { errorOrNote: true, detailed: 0 })[1]).toBe(line);
});
