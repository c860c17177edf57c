/** Every trouble that there is, in its words: the reason, what happens next, what mends it. */
import { describe, expect, test } from "bun:test";
import { type CommandFault, heldBy, noCommand } from "../../../src/diagnostics/causes.ts";
import {
  type Disk,
  diskTrouble,
  unopenedTrouble,
} from "../../../src/diagnostics/database_problems.ts";
import type { Deliverer } from "../../../src/diagnostics/deliverer.ts";
import { type About, OutboxError } from "../../../src/core/errors.ts";
import { type Around, type Explainable, FREE } from "../../../src/diagnostics/explain.ts";
import {
  clockTrouble,
  diedTrouble,
  inOrder,
  merged,
  needsPerson,
  settingsTrouble,
  type Trouble,
  waitingTroubles,
} from "../../../src/diagnostics/problems.ts";

const NOW = 1_797_492_397;
const [M, H] = [60, 3_600];
const RUNNING: Deliverer = { is: "running", host: "desk", since: NOW - H, path: "/bin" };
const NOBODY: Deliverer = { is: "none", last: null, path: null };
const PAGER = "https://pager.example.com/v2/enqueue";

const AROUND: Around = {
  now: NOW,
  zone: { utcOffsetS: () => 0 },
  naming: { source: null, flags: "" },
  configFlag: "",
  personOf: (actor) => actor,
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

/** As a screen has it: the sentence, what follows, the commands with their labels. */
function told(trouble: Trouble | null | undefined): readonly string[] {
  if (trouble == null) return [];
  const { tone, why, then, remedies } = trouble;
  return [tone, why, then, ...remedies.map(({ label, command }) => `${label}: ${command}`)];
}

function waits(
  count: number,
  first: Explainable,
  around: Partial<Around> = {},
): Trouble | undefined {
  return waitingTroubles([{ count, first }], { ...AROUND, ...around })[0];
}

function withFault(fault: CommandFault): Partial<Around> {
  return { faultOf: () => noCommand(fault, AROUND) };
}

describe("messages wait", () => {
  test.each<[string, readonly string[], Trouble | undefined]>([
    [
      "for a runner",
      [
        "lost",
        "38 messages wait: no runner is at work",
        "The oldest has been due for 6h10m.",
        "Deliver now: outbox run",
        "Deliver always: outbox service systemd",
      ],
      waits(38, { ...ROW, next_attempt_at: NOW - 6 * H - 10 * M }, { deliverer: NOBODY }),
    ],
    [
      "for a command that is missing",
      [
        "blocked",
        "12 messages wait: no command notify-phone in PATH",
        "The runner looked in /usr/local/bin:/usr/bin:/bin.",
        "Correct it: outbox config edit",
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
      [
        "blocked",
        "12 messages wait: /opt/notify is not executable",
        "",
        "Allow it: chmod +x /opt/notify",
      ],
      waits(
        12,
        ROW,
        withFault({ is: "locked", reason: "/opt/notify is not executable", file: "/opt/notify" }),
      ),
    ],
    [
      "for somebody to say what delivers their kind",
      [
        "blocked",
        "3 messages wait: no command is set for kind fax",
        "",
        "Correct it: outbox config edit",
      ],
      waits(3, ROW, withFault({ is: "unset", kind: "fax", hasFile: true })),
    ],
    [
      "for somebody to say what delivers at all",
      ["lost", "3 messages wait: no command is set", "", "Say what delivers: outbox init"],
      waits(3, ROW, {
        ...withFault({ is: "unset", kind: null, hasFile: false }),
        canSend: false,
      }),
    ],
    [
      "for a destination to which nothing gets through",
      [
        "blocked",
        `14 messages wait: nothing gets through to ${PAGER}`,
        "Failing for 34m. One is sent in 4m9s; when it arrives, the others follow.",
        "Send one now: outbox retry 2853",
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
        "6 messages wait: message 2867 of the same key goes first",
        "Message 2867 failed 6 of 8 times; again in 15m.",
        "Send it now: outbox retry 2867",
        "Cancel it: outbox cancel 2867",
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
        "1 message waits: failed 6 of 8 times, to nas.example.com",
        "Again in 15m.",
        "Send it now: outbox retry 2853",
      ],
      waits(1, FAILED),
    ],
    [
      "for their next attempts, after many each",
      [
        "blocked",
        "5 messages wait: failed 4 times or more, to nas.example.com",
        "One is sent again in 15m.",
        "Send it now: outbox retry 2853",
      ],
      waits(5, FAILED),
    ],
    [
      "for their next attempt, which asks for nobody",
      [
        "waits",
        "5 messages wait: the last attempt failed",
        "One is sent again in 15m.",
        "Send it now: outbox retry 2853",
      ],
      waits(5, { ...FAILED, attempt: 3 }),
    ],
    [
      "for more time, after a timeout",
      [
        "waits",
        "1 message waits: failed 1 of 8 times, to nas.example.com",
        "Again in 15m.",
        "Allow more than dispatch.timeout: outbox config edit",
        "Send it now: outbox retry 2853",
      ],
      waits(1, { ...FAILED, attempt: 1, last_error: "timed out after 10s" }),
    ],
    [
      "for a program that the command does not find",
      [
        "waits",
        "1 message waits: failed 1 of 8 times, to nas.example.com",
        "Again in 15m.",
        "Correct the command: outbox config edit",
        "Send it now: outbox retry 2853",
      ],
      waits(1, { ...FAILED, attempt: 1, last_error: "sh: 1: /opt/notify: not found" }),
    ],
    [
      "for a runner, although their time is over",
      [
        "lost",
        "2 messages wait: no runner is at work",
        "The oldest has been due for 9m.",
        "Deliver now: outbox run",
        "Deliver always: outbox service systemd",
      ],
      waits(
        2,
        { ...ROW, next_attempt_at: NOW - 9 * M, expires_at: NOW - M },
        { deliverer: NOBODY },
      ),
    ],
    [
      "although they are due",
      [
        "blocked",
        "1 message waits: due for 9m, and the runner has not taken it",
        "",
        "Send it now: outbox run --once",
      ],
      waits(1, ROW),
    ],
    ["for their turn beside others", [], waits(1, ROW, { isBusy: true })],
    [
      "for somebody who holds them",
      [
        "waits",
        "9 messages wait: held by mira for 20h, to bank.example.com",
        "",
        "Resume: outbox resume --to bank.example.com",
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
                actor: "mira",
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
      [
        "blocked",
        "2 messages wait: a runner vanished while the command ran",
        "It may have arrived. The next runner sends it again.",
      ],
      waits(2, { ...ROW, status: "delivering", holder: "desk 1 1" }, { standingOf: () => "gone" }),
    ],
  ])("%s", (_, words, trouble) => {
    expect(told(trouble)).toEqual(words);
  });

  test("a message that keeps others of its key is told with them alone", () => {
    const head = { ...FAILED, seq: 2867 };
    const around = { ...AROUND, firsts: new Map([[2867, head]]) };
    const groups = [
      { count: 6, first: { ...ROW, waits_for: 2867 } },
      { count: 1, first: head },
    ];
    expect(waitingTroubles(groups, around).map(({ count }) => count)).toEqual([6]);
  });
});

const died = (count: number, reason: string, to: string) => ({ count, reason, deliver_to: to });

describe("messages died", () => {
  const commands = (since: string): readonly string[] => [
    `Send them again: outbox retry --status dead_letter --since ${since}`,
    `Look at them: outbox ls --status dead_letter --since ${since}`,
    "Leave them dead: outbox status --seen",
  ];
  test.each<[string, ReturnType<typeof died>[], number | null]>([
    ["in the last day: never acknowledged by seat-5", [died(2, "ack_timeout", "seat-5")], null],
    ["in the last day: every attempt failed, to erp", [died(2, "max_attempts", "erp")], null],
    [
      "in the last day: refused for good",
      [died(1, "rejected", "a"), died(1, "rejected", "b")],
      null,
    ],
    [
      "in the last day: refused for good (1), every attempt failed (1)",
      [died(1, "rejected", "a"), died(1, "max_attempts", "a")],
      null,
    ],
    // Those that are known already are not sent again with them.
    ["since 06:26:38: refused for good, to a", [died(2, "rejected", "a")], NOW - H + 0.4],
  ])("%s", (why, deaths, seenAt) => {
    const since = seenAt === null ? "1d" : "1797488797.4";
    const words = ["lost", `2 messages died ${why}`, "", ...commands(since)];
    expect(told(diedTrouble(deaths, seenAt, true, AROUND))).toEqual(words);
  });

  test("and the commands take no other source", () => {
    const died = diedTrouble(
      [{ reason: "rejected", deliver_to: "a", count: 1 }],
      null,
      false,
      AROUND,
    );
    expect(died?.remedies.map(({ command }) => command)).toEqual([
      "outbox retry --status dead_letter --since 1d",
      "outbox ls --status dead_letter --since 1d --source default",
      "outbox status --seen --source default",
    ]);
  });

  test("and nobody is told of none", () => {
    expect(diedTrouble([], null, true, AROUND)).toBeNull();
  });
});

test.each<["at work" | "none" | "unknown", readonly string[]]>([
  [
    "none",
    [
      "lost",
      "The settings are wrong: line 7 has time_out, not timeout",
      "No runner starts before this is corrected. New messages are still stored.",
      "Correct it: outbox config edit",
      "Then deliver: outbox run",
    ],
  ],
  [
    "unknown",
    [
      "lost",
      "The settings are wrong: line 7 has time_out, not timeout",
      "No message is stored and no runner starts before this is corrected.",
      "Correct it: outbox config edit",
    ],
  ],
  [
    "at work",
    [
      "blocked",
      "The settings are wrong: line 7 has time_out, not timeout",
      "The runner goes on with the settings from before.",
      "Correct it: outbox config edit",
    ],
  ],
])("wrong settings, and a runner is %s", (runner, words) => {
  const what = "line 7 has time_out, not timeout";
  expect(told(settingsTrouble(what, runner, AROUND))).toEqual(words);
});

const PATH = "/srv/shop/outbox.db";

test.each<[About, readonly string[]]>([
  [
    { is: "of another user", name: "mira", sudo: "mira", takeBack: null },
    [
      "Nothing can be read: the database belongs to mira",
      PATH,
      `Ask as mira: sudo -u mira outbox status --db ${PATH}`,
    ],
  ],
  [
    { is: "of another user", name: "root", sudo: "root", takeBack: `sudo chown mira ${PATH}` },
    [
      "Nothing can be read: the database belongs to root",
      PATH,
      `Take it back: sudo chown mira ${PATH}`,
    ],
  ],
  [
    { is: "open to others", path: "/srv/shop", remedy: "chmod go-w /srv/shop" },
    ["Nothing can be stored: others may write to /srv/shop", "", "Close it: chmod go-w /srv/shop"],
  ],
  [
    { is: "older" },
    [
      "Nothing can be read: the database is older than this outbox",
      "",
      `Bring it up to date: outbox migrate --db ${PATH}`,
    ],
  ],
  [
    { is: "newer" },
    [
      "Nothing can be sent: the database is newer than this outbox",
      "Install a newer outbox.",
      "See this one: outbox version",
    ],
  ],
])("a database that is %j", (about, words) => {
  const error = new OutboxError("permission", "", "", { about });
  const view = { ...AROUND, path: PATH, source: null };
  expect(told(unopenedTrouble(error, view))).toEqual(["lost", ...words]);
});

test("a directory that others need as it is: what else to do", () => {
  const about: About = { is: "open to others", path: "/tmp", remedy: null };
  const error = new OutboxError("permission", "", "name a database elsewhere", { about });
  expect(told(unopenedTrouble(error, { ...AROUND, path: PATH, source: null }))).toEqual([
    "lost",
    "Nothing can be stored: others may write to /tmp",
    "Name a database elsewhere.",
    `Ask again: outbox status --db ${PATH}`,
  ]);
});

test("a source that does not answer keeps its messages", () => {
  const error = new OutboxError("io", `database ${PATH}: it is corrupt`);
  const view = { ...AROUND, path: PATH, source: "shop" };
  expect(told(unopenedTrouble(error, view))).toEqual([
    "blocked",
    "Source shop does not answer: it is corrupt",
    "Its messages are safe, and go out when it answers.",
    "Ask again: outbox status --source shop",
  ]);
});

test.each<[Disk["is"], string]>([
  ["full", "Nothing can be stored: the disk is full at /var"],
  ["read-only", "Nothing can be stored: the disk is read-only at /var"],
  ["network", "Messages may be lost: the database is on a network disk"],
])("a disk that is %s", (is, why) => {
  expect(diskTrouble({ is, mount: "/var" }, AROUND).why).toBe(why);
});

test("a clock that was set back", () => {
  expect(told(clockTrouble(2 * H, "timedatectl"))).toEqual([
    "blocked",
    "Messages are late: the clock was set back by 2h",
    "They go out up to 2h late.",
    "Check the clock: timedatectl",
  ]);
});

test("what stops everything comes first, then what was lost, then what most messages wait for", () => {
  const all = [
    waits(1, ROW),
    waits(14, FAILED),
    diedTrouble([died(1, "rejected", "a")], null, true, AROUND),
    waits(2, ROW, { deliverer: NOBODY }),
  ].flatMap((each) => each ?? []);
  expect(inOrder(all).map(({ count }) => count)).toEqual([2, 1, 14, 1]);
  expect(all.every(needsPerson)).toBeTrue();
});

test("what several databases have alike is told once", () => {
  const one = waits(2, ROW, { deliverer: NOBODY });
  expect(merged([one, one].flatMap((each) => each ?? [])).map(({ why }) => why)).toEqual([
    "4 messages wait: no runner is at work",
  ]);
});

test("what is on its way to another source is ended by the move alone", () => {
  const what = { deliver_to: "", kind: "", ordering_key: "", created_at: 0, actor: "mira" };
  const hold = { ...what, ends_at: null, note: "shop", moving_to: "/srv/shop.db" };
  const view = { ...AROUND, now: 60, naming: { source: "blog", flags: "" } };
  expect(heldBy(hold, view)).toMatchObject({
    why: "on its way to source shop for 1m",
    remedies: [{ label: "Go on", command: "outbox move --into shop --source blog" }],
  });
});
