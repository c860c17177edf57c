/** Every problem that there is, in its words: the reason, what happens next, what fixes it. */
import { describe, expect, test } from "bun:test";
import { type CommandFault, heldBy, noCommand } from "../../../src/diagnostics/causes.ts";
import {
  type Disk,
  diskProblem,
  unopenedProblem,
} from "../../../src/diagnostics/database_problems.ts";
import type { Deliverer } from "../../../src/diagnostics/deliverer.ts";
import { type About, OutboxError } from "../../../src/core/errors.ts";
import { deadLetterProblem } from "../../../src/diagnostics/losses.ts";
import {
  type ExplainContext,
  type Explainable,
  FREE,
} from "../../../src/diagnostics/explain_context.ts";
import {
  clockProblem,
  inOrder,
  merged,
  needsAttention,
  settingsProblem,
  type Problem,
} from "../../../src/diagnostics/problems.ts";
import { waitingProblems } from "../../../src/diagnostics/waiting_problems.ts";

const NOW = 1_797_492_397;
const [M, H] = [60, 3_600];
const RUNNING: Deliverer = { is: "running", host: "desk", since: NOW - H, path: "/bin" };
const NOBODY: Deliverer = { is: "none", last: null, path: null };
const PAGER = "https://pager.example.com/v2/enqueue";

const EXPLAIN_CONTEXT: ExplainContext = {
  now: NOW,
  zone: { utcOffsetS: () => 0 },
  naming: { source: null, flags: "" },
  configFlag: "",
  personOf: (actor) => (actor === "uid 1002" ? "mira" : actor),
  shown: (deliverTo) => deliverTo,
  service: "systemd",
  deliverer: RUNNING,
  canSend: true,
  isBusy: false,
  standingOf: () => "unknown",
  faultOf: () => null,
  holds: new Map(),
  firsts: new Map(),
  destinations: new Map(),
};
const ROW: Explainable = {
  ...FREE,
  seq: 2853,
  kind: "call",
  deliver_to: "nas.example.com",
  status: "pending",
  attempt: 0,
  max_attempts: 8,
  next_attempt_at: NOW - 9 * M,
  ack_required: 0,
  expires_at: null,
  reason_code: "dispatch.pending.enqueued",
  last_error: null,
  updated_at: NOW - H,
  actor: "a",
  holder: null,
};
const FAILED: Explainable = {
  ...ROW,
  attempt: 6,
  reason_code: "dispatch.pending.retry_backoff",
  next_attempt_at: NOW + 15 * M,
  last_error: "exit 1",
};

/** The tone, the facts in the reason and in the outlook, and then the suggested commands. */
type Expected = readonly (string | RegExp)[];

function expectProblem(found: Problem | null | undefined, expected: Expected): void {
  const parts = found
    ? [found.tone, found.why, found.whatNext, ...found.fixes.map(({ command }) => command)]
    : [];
  expect(parts).toEqual(
    expected.map((each) => (each instanceof RegExp ? expect.stringMatching(each) : each)),
  );
}

function waits(
  count: number,
  first: Explainable,
  explainContext: Partial<ExplainContext> = {},
): Problem | undefined {
  return waitingProblems([{ count, first }], { ...EXPLAIN_CONTEXT, ...explainContext })[0];
}

function withFault(fault: CommandFault): Partial<ExplainContext> {
  return { faultOf: () => noCommand(fault, EXPLAIN_CONTEXT) };
}

const FIRST_RUNNER = ["outbox run", "outbox service cron --install", "outbox service systemd"];

describe("messages wait", () => {
  test.each<[string, Expected, Problem | undefined]>([
    [
      "for a runner",
      ["lost", /^38 message.*no runner/, /due for 6h10m/, ...FIRST_RUNNER],
      waits(38, { ...ROW, next_attempt_at: NOW - 6 * H - 10 * M }, { deliverer: NOBODY }),
    ],
    [
      "for a command that is missing",
      [
        "blocked",
        /^12 message.*no command notify-phone in PATH/,
        /runner.* \/usr\/local\/bin:\/usr\/bin:\/bin/,
        "outbox config edit",
      ],
      waits(
        12,
        ROW,
        withFault({
          is: "missing",
          reason: "no command notify-phone in PATH",
          looked: { by: "The runner", path: "/usr/local/bin:/usr/bin:/bin" },
        }),
      ),
    ],
    [
      "for a command that may not be executed",
      ["blocked", /^12 message.*\/opt\/notify is not executable/, "", "chmod +x /opt/notify"],
      waits(
        12,
        ROW,
        withFault({ is: "locked", reason: "/opt/notify is not executable", file: "/opt/notify" }),
      ),
    ],
    [
      "for somebody to say what delivers their kind",
      ["blocked", /^3 message.*no command .* fax/, "", "outbox config edit"],
      waits(3, ROW, withFault({ is: "unset", kind: "fax", hasFile: true })),
    ],
    [
      "for somebody to say what delivers at all",
      ["lost", /^3 message.*no command/, "", "outbox init"],
      waits(3, ROW, {
        ...withFault({ is: "unset", kind: null, hasFile: false }),
        canSend: false,
      }),
    ],
    [
      "for a destination to which nothing gets through",
      [
        "blocked",
        new RegExp(`^14 message.*circuit breaker.* ${PAGER}`),
        /for 34m.* in 4m9s/,
        "outbox retry --failing --to https://pager.example.com/v2/enqueue",
        "outbox retry 2853",
      ],
      waits(
        14,
        { ...ROW, deliver_to: PAGER, open_until: NOW + 249 },
        {
          destinations: new Map([
            [PAGER, { deliver_to: PAGER, failing_since: NOW - 34 * M, last_error: "curl: (7)" }],
          ]),
        },
      ),
    ],
    [
      "for the first one of their key",
      [
        "blocked",
        /^6 message.*message 2867.*ordering key/,
        /2867.* 6\/8 .* in 15m/,
        "outbox retry 2867",
        "outbox cancel 2867",
      ],
      waits(
        6,
        { ...ROW, waits_for: 2867 },
        { firsts: new Map([[2867, { ...FAILED, seq: 2867 }]]) },
      ),
    ],
    [
      "for their next attempt, after many",
      [
        "blocked",
        /^1 message.*6\/8 failed.* nas.example.com/,
        /in 15m/,
        "outbox retry 2853",
        "outbox retry --failing --to nas.example.com",
      ],
      waits(1, FAILED),
    ],
    [
      "for their next attempts, after many each",
      [
        "blocked",
        /^5 message.*4 or more.* nas.example.com/,
        /in 15m/,
        "outbox retry --failing --to nas.example.com",
        "outbox retry 2853",
      ],
      waits(5, FAILED),
    ],
    [
      "for their next attempt, which asks for nobody",
      [
        "waits",
        /^5 message.*the last attempt failed/,
        /in 15m/,
        "outbox retry --failing",
        "outbox retry 2853",
      ],
      waits(5, { ...FAILED, attempt: 3 }),
    ],
    [
      "for more time, after a timeout",
      [
        "waits",
        /^1 message.*1\/8 failed.* nas.example.com/,
        /in 15m/,
        "outbox config edit",
        "outbox retry 2853",
        "outbox retry --failing",
      ],
      waits(1, { ...FAILED, attempt: 1, last_error: "timed out after 10s" }),
    ],
    [
      "for a program that the command does not find",
      [
        "waits",
        /^1 message.*1\/8 failed.* nas.example.com/,
        /in 15m/,
        "outbox config edit",
        "outbox retry 2853",
        "outbox retry --failing",
      ],
      waits(1, { ...FAILED, attempt: 1, last_error: "sh: 1: /opt/notify: not found" }),
    ],
    [
      "for a runner, although their time is over",
      ["lost", /^2 message.*no runner/, /due for 9m/, ...FIRST_RUNNER],
      waits(
        2,
        { ...ROW, next_attempt_at: NOW - 9 * M, expires_at: NOW - M },
        { deliverer: NOBODY },
      ),
    ],
    [
      "although they are due",
      ["blocked", /^1 message.*due for 9m.*no runner/, "", "outbox run --once"],
      waits(1, ROW),
    ],
    ["for their turn beside others", [], waits(1, ROW, { isBusy: true })],
    [
      "for somebody who holds them",
      [
        "waits",
        /^9 message.*on hold since 2026-12-16 11:26.*mira.* bank.example.com/,
        "",
        "outbox resume --to bank.example.com",
      ],
      waits(
        9,
        { ...ROW, held_by: 1 },
        {
          holds: new Map([
            [
              1,
              {
                deliver_to: "bank.example.com",
                kind: null,
                ordering_key: null,
                created_at: NOW - 20 * H,
                ends_at: null,
                actor: "uid 1002",
                note: "bank holiday",
                moving_to: null,
              },
            ],
          ]),
        },
      ),
    ],
    [
      "for a runner that vanished",
      ["blocked", /^2 message.*runner exited/, /may have been delivered.*will retry/],
      waits(2, { ...ROW, status: "delivering", holder: "desk 1 1" }, { standingOf: () => "gone" }),
    ],
  ])("%s", (_, words, problem) => {
    expectProblem(problem, words);
  });

  test("a message that blocks others of its key is reported only with them", () => {
    const head = { ...FAILED, seq: 2867 };
    const explainContext = { ...EXPLAIN_CONTEXT, firsts: new Map([[2867, head]]) };
    const groups = [
      { count: 6, first: { ...ROW, waits_for: 2867 } },
      { count: 1, first: head },
    ];
    expect(waitingProblems(groups, explainContext).map(({ count }) => count)).toEqual([6]);
  });
});

const died = (count: number, reason: string, to: string) => ({ count, reason, deliver_to: to });

describe("messages were dead-lettered", () => {
  const commands = (since: string): readonly string[] => [
    `outbox retry --status dead_letter --since ${since}`,
    `outbox ls --status dead_letter --since ${since}`,
    "outbox status --seen",
  ];
  test.each<[string, ReturnType<typeof died>[], number | null]>([
    ["last day.*never acknowledged.*seat-5", [died(2, "ack_timeout", "seat-5")], null],
    ["last day.*attempts failed.*erp", [died(2, "max_attempts", "erp")], null],
    ["last day.*rejected$", [died(1, "rejected", "a"), died(1, "rejected", "b")], null],
    [
      "last day.*rejected.*1.*failed.*1",
      [died(1, "rejected", "a"), died(1, "max_attempts", "a")],
      null,
    ],
    // Those that are known already are not sent again with them.
    ["since 06:26:38.*rejected.*to a", [died(2, "rejected", "a")], NOW - H + 0.4],
  ])("%s", (why, deadLetters, seenAt) => {
    const since = seenAt === null ? "1d" : "1797488797.4";
    const words = ["lost", new RegExp(`^2 dead letters.*${why}`), "", ...commands(since)];
    expectProblem(deadLetterProblem(deadLetters, seenAt, true, EXPLAIN_CONTEXT), words);
  });

  test("and the suggested commands affect no other source", () => {
    const died = deadLetterProblem(
      [{ reason: "rejected", deliver_to: "a", count: 1 }],
      null,
      false,
      EXPLAIN_CONTEXT,
    );
    expect(died?.fixes.map(({ command }) => command)).toEqual([
      "outbox retry --status dead_letter --since 1d",
      "outbox ls --status dead_letter --since 1d --source default",
      "outbox status --seen --source default",
    ]);
  });

  test("and nothing is reported if there are none", () => {
    expect(deadLetterProblem([], null, true, EXPLAIN_CONTEXT)).toBeNull();
  });
});

test.each<["at work" | "none" | "unknown", Expected]>([
  [
    "none",
    ["lost", /settings: line 7/, /cannot start.*still stored/, "outbox config edit", "outbox run"],
  ],
  [
    "unknown",
    ["lost", /settings: line 7/, /cannot be enqueued.*cannot start/, "outbox config edit"],
  ],
  ["at work", ["blocked", /settings: line 7/, /previous settings/, "outbox config edit"]],
])("wrong settings, and a runner is %s", (runner, words) => {
  const what = "line 7 has time_out, not timeout";
  expectProblem(settingsProblem(what, runner, EXPLAIN_CONTEXT), words);
});

const PATH = "/srv/shop/outbox.db";

test.each<[About, Expected]>([
  [
    { is: "of another user", name: "mira", sudo: "mira", takeBack: null },
    [/read .*owned by mira/, PATH, `sudo -u mira outbox status --db ${PATH}`],
  ],
  [
    { is: "of another user", name: "root", sudo: "root", takeBack: `sudo chown mira ${PATH}` },
    [/read .*owned by root/, PATH, `sudo chown mira ${PATH}`],
  ],
  [
    { is: "open to others", path: "/srv/shop", remedy: "chmod go-w /srv/shop" },
    [/store .*\/srv\/shop is writable/, "", "chmod go-w /srv/shop"],
  ],
  [{ is: "newer" }, [/deliver .*newer/, /Upgrade/, "outbox version"]],
])("a database that is %j", (about, words) => {
  const error = new OutboxError("permission", "", "", { about });
  const view = { ...EXPLAIN_CONTEXT, path: PATH, source: null };
  expectProblem(unopenedProblem(error, view), ["lost", ...words]);
});

test("an older schema stops delivery, and gets the command of its error", () => {
  const fix = { label: "Migrate", command: "outbox migrate --source team" };
  const error = new OutboxError("settings", "", "", { about: { is: "older" }, fix });
  const view = { ...EXPLAIN_CONTEXT, path: PATH, source: null };
  expectProblem(unopenedProblem(error, view), ["lost", /deliver .*older/, "", fix.command]);
});

test("a directory that others need to write gets an alternative fix", () => {
  const about: About = { is: "open to others", path: "/tmp", remedy: null };
  const error = new OutboxError("permission", "", "name a database elsewhere", { about });
  expectProblem(unopenedProblem(error, { ...EXPLAIN_CONTEXT, path: PATH, source: null }), [
    "lost",
    /store .*\/tmp is writable/,
    "Name a database elsewhere.",
    `outbox status --db ${PATH}`,
  ]);
});

test("an unreachable source is reported as keeping its messages", () => {
  const error = new OutboxError("io", `database ${PATH}: it is corrupt`);
  const view = { ...EXPLAIN_CONTEXT, path: PATH, source: "shop" };
  expectProblem(unopenedProblem(error, view), [
    "blocked",
    /shop [^:]*: it is corrupt$/,
    /resumes/,
    "outbox status --source shop",
  ]);
});

test.each<[Disk["is"], RegExp]>([
  ["full", /store .*the disk is full at \/var/],
  ["read-only", /store .*the disk is read-only at \/var/],
  ["network", /lost.*network/],
])("a disk that is %s", (is, why) => {
  expect(diskProblem({ is, mount: "/var" }, EXPLAIN_CONTEXT).why).toMatch(why);
});

test("a clock that was set back", () => {
  expectProblem(clockProblem(2 * H, "timedatectl"), [
    "blocked",
    /clock.*back by 2h/,
    /up to 2h/,
    "timedatectl",
  ]);
});

test("problems are ordered: delivery stopped, messages lost, then by the number of waiting messages", () => {
  const all = [
    waits(1, ROW),
    waits(14, FAILED),
    deadLetterProblem([died(1, "rejected", "a")], null, true, EXPLAIN_CONTEXT),
    waits(2, ROW, { deliverer: NOBODY }),
  ].flatMap((each) => each ?? []);
  expect(inOrder(all).map(({ count }) => count)).toEqual([2, 1, 14, 1]);
  expect(all.every(needsAttention)).toBeTrue();
});

test("a problem that several databases share is reported once", () => {
  const one = waits(2, ROW, { deliverer: NOBODY });
  expect(merged([one, one].flatMap((each) => each ?? [])).map(({ why }) => why)).toEqual([
    expect.stringMatching(/^4 message.*no runner/),
  ]);
});

test("the only fix for a message that is being moved is to finish the move", () => {
  const what = { deliver_to: "", kind: "", ordering_key: "", created_at: 0, actor: "mira" };
  const hold = { ...what, ends_at: null, note: "shop", moving_to: "/srv/shop.db" };
  const view = { ...EXPLAIN_CONTEXT, now: 60, naming: { source: "blog", flags: "" } };
  expect(heldBy(hold, view)).toMatchObject({
    why: expect.stringMatching(/move.*shop.*1m/),
    fixes: [{ command: "outbox move --into shop --source blog" }],
  });
});
