/** Scenarios that failed once. Each name says what must hold in the scenario. */
import type { Letter, Scenario } from "./actions.ts";

const PING: Letter = { kind: "ping", to: "seat", max: 1 };
const STUCK: Letter = { ...PING, acts: [{ outcome: "stuck", ms: 0 }] };
const BAD_JOB: Letter = { kind: "job", to: "seat", max: 8, isBad: true };

export const KEPT: Readonly<Record<string, Scenario>> = {
  "a runner that waits for a clock that was set back lets other rows go first": {
    runners: 0,
    steps: [
      {
        afterMs: 0,
        action: {
          do: "enqueue",
          letter: { kind: "ping", to: "seat", max: 1, acts: [{ outcome: "never", ms: 0 }] },
          mishap: "none",
        },
      },
      { afterMs: 0, action: { do: "run", mode: "forever" } },
      { afterMs: 50, action: { do: "clock", seconds: -3600 } },
      {
        afterMs: 1_000,
        action: { do: "enqueue", letter: { kind: "ping", to: "seat", max: 1 }, mishap: "none" },
      },
    ],
    pauseMs: 0,
    ending: "once",
  },
  "a runner that stood still with a new claim asks for it, also if the clock was set back by as much":
    {
      runners: 1,
      steps: [
        { afterMs: 1_000, action: { do: "problem", who: 0, mishaps: ["late"] } },
        {
          afterMs: 0,
          action: { do: "enqueue", letter: { kind: "ping", to: "seat", max: 2 }, mishap: "none" },
        },
        { afterMs: 4_000, action: { do: "clock", seconds: -16 } },
      ],
      pauseMs: 20_000,
      ending: "once",
    },
  "a runner renews the leases of its commands as soon as its disk works again": {
    runners: 0,
    steps: [
      {
        afterMs: 0,
        action: {
          do: "now",
          letter: {
            kind: "ping",
            to: "seat",
            max: 2,
            ack: true,
            expiresS: -1,
            acts: [
              { outcome: "hang", ms: 900 },
              { outcome: "hang", ms: 900 },
              { outcome: "hang", ms: 900 },
            ],
          },
        },
      },
      { afterMs: 0, action: { do: "run", mode: "forever" } },
      { afterMs: 0, action: { do: "settings", who: 3, house: "branch" } },
      { afterMs: 0, action: { do: "run", mode: "forever" } },
      {
        afterMs: 300,
        action: {
          do: "enqueue",
          letter: {
            kind: "ping",
            to: "seat",
            max: 2,
            acts: [
              { outcome: "hang", ms: 900 },
              { outcome: "hang", ms: 900 },
              { outcome: "hang", ms: 900 },
            ],
          },
          mishap: "none",
        },
      },
      { afterMs: 300, action: { do: "unname", who: 0, ms: 0 } },
      {
        afterMs: 0,
        action: {
          do: "problem",
          who: 0,
          mishaps: ["lost", "lost", "lost", "lost", "lost", "lost", "lost"],
        },
      },
      { afterMs: 1000, action: { do: "retry", row: 0, expiresS: 20 } },
      { afterMs: 300, action: { do: "unname", who: 0, ms: 0 } },
      { afterMs: 0, action: { do: "freeze", who: 1, ms: 8000 } },
      { afterMs: 0, action: { do: "clock", seconds: 6.5 } },
      { afterMs: 0, action: { do: "retry", row: 0, expiresS: null } },
    ],
    pauseMs: 18000,
    ending: "once",
  },
  "a sweep may forget the failures of an idle destination after a day": {
    runners: 0,
    steps: [
      {
        afterMs: 0,
        action: { do: "now", letter: { ...PING, acts: [{ outcome: "fail", ms: 0 }] } },
      },
      { afterMs: 1_000, action: { do: "clock", seconds: 200_000 } },
      { afterMs: 0, action: { do: "run", mode: "once" } },
      { afterMs: 1_000, action: { do: "enqueue", letter: PING, mishap: "none" } },
    ],
    pauseMs: 0,
    ending: "once",
  },
  "the metrics may forget what ended more than a week ago": {
    runners: 0,
    steps: [
      { afterMs: 0, action: { do: "now", letter: PING } },
      { afterMs: 1_000, action: { do: "clock", seconds: 700_000 } },
      { afterMs: 0, action: { do: "now", letter: PING } },
    ],
    pauseMs: 0,
    ending: "once",
  },
  "a runner ends its registration although it has not claimed since it reopened the database": {
    runners: 1,
    steps: [
      { afterMs: 0, action: { do: "enqueue", letter: STUCK, mishap: "none" } },
      { afterMs: 500, action: { do: "unname", who: 0, ms: 100_000 } },
      { afterMs: 0, action: { do: "problem", who: 0, mishaps: ["lost"] } },
      { afterMs: 50_000, action: { do: "stop", who: 0, twice: false } },
    ],
    pauseMs: 0,
    ending: "once",
  },
  "a runner ends its registration although an error closed the database just before it left": {
    runners: 1,
    steps: [
      { afterMs: 0, action: { do: "problem", who: 0, mishaps: ["lost"] } },
      { afterMs: 0, action: { do: "enqueue", letter: PING, mishap: "none" } },
      { afterMs: 50, action: { do: "unname", who: 0, ms: 20_000 } },
      { afterMs: 10_000, action: { do: "stop", who: 0, twice: false } },
    ],
    pauseMs: 1_000,
    ending: "once",
  },
  "a runner whose slots are all held by stuck commands is not idle": {
    runners: 0,
    steps: [
      {
        afterMs: 0,
        action: {
          do: "enqueue",
          letter: {
            kind: "fax",
            to: "seat",
            max: 2,
            acts: [
              { outcome: "hang", ms: 900 },
              { outcome: "stuck", ms: 900 },
              { outcome: "hang", ms: 900 },
            ],
          },
          mishap: "kept",
        },
      },
      {
        afterMs: 4000,
        action: {
          do: "enqueue",
          letter: {
            kind: "fax",
            to: "seat",
            max: 2,
            ack: true,
            acts: [
              { outcome: "ok", ms: 900 },
              { outcome: "hang", ms: 900 },
              { outcome: "hang", ms: 900, acks: true },
            ],
          },
          mishap: "none",
        },
      },
      { afterMs: 2000, action: { do: "run", mode: "forever" } },
      { afterMs: 1000, action: { do: "clock", seconds: -3600 } },
      {
        afterMs: 0,
        action: {
          do: "enqueue",
          letter: {
            kind: "fax",
            to: "seat",
            max: 3,
            ack: true,
            acts: [
              { outcome: "ok", ms: 900 },
              { outcome: "ok", ms: 900, retryAfterMs: 0 },
              { outcome: "stuck", ms: 900, retryAfterMs: 0 },
            ],
          },
          mishap: "none",
        },
      },
      {
        afterMs: 0,
        action: { do: "enqueue", letter: { kind: "ping", to: "seat", max: 2 }, mishap: "none" },
      },
    ],
    pauseMs: 18000,
    ending: "once",
  },
  "a runner may look for work whenever a program renews a short lease": {
    runners: 0,
    steps: [
      {
        afterMs: 0,
        action: {
          do: "enqueue",
          letter: {
            kind: "fax",
            to: "seat",
            max: 2,
            acts: [
              { outcome: "stuck", ms: 900, retryAfterMs: 0, acks: true },
              { outcome: "hang", ms: 900 },
              { outcome: "hang", ms: 900, acks: true },
            ],
          },
          mishap: "none",
        },
      },
      { afterMs: 1000, action: { do: "settings", who: 0, house: "office" } },
      {
        afterMs: 1000,
        action: {
          do: "enqueue",
          letter: {
            kind: "ping",
            to: "seat",
            max: 2,
            expiresS: -1,
            acts: [
              { outcome: "hang", ms: 900, acks: true },
              { outcome: "hang", ms: 900, acks: true },
              { outcome: "hang", ms: 900 },
            ],
          },
          mishap: "none",
        },
      },
      {
        afterMs: 2500,
        action: {
          do: "enqueue",
          letter: {
            kind: "ping",
            to: "seat",
            max: 2,
            acts: [
              { outcome: "hang", ms: 900, acks: true },
              { outcome: "hang", ms: 900 },
              { outcome: "hang", ms: 900, acks: true },
            ],
          },
          mishap: "none",
        },
      },
      { afterMs: 2500, action: { do: "settings", who: 0, house: "office" } },
      {
        afterMs: 2500,
        action: {
          do: "now",
          letter: {
            kind: "ping",
            to: "seat",
            max: 2,
            acts: [
              { outcome: "fail", ms: 900 },
              { outcome: "hang", ms: 900 },
              { outcome: "hang", ms: 900 },
            ],
          },
        },
      },
      { afterMs: 1000, action: { do: "cancel", row: 0 } },
      {
        afterMs: 0,
        action: {
          do: "deliver",
          letter: {
            kind: "job",
            to: "seat",
            max: 2,
            key: "k",
            acts: [
              { outcome: "stuck", ms: 900 },
              { outcome: "hang", ms: 900, retryAfterMs: 0, acks: true },
              { outcome: "hang", ms: 900 },
            ],
          },
          leaseS: 1,
          rollback: false,
        },
      },
    ],
    pauseMs: 0,
    ending: "once",
  },
  "a short lease may run out while another process holds the write lock": {
    runners: 1,
    steps: [
      { afterMs: 0, action: { do: "freeze", who: 0, ms: 3_000 } },
      { afterMs: 0, action: { do: "problem", who: 0, mishaps: ["slow"] } },
      {
        afterMs: 1_400,
        action: {
          do: "deliver",
          letter: { ...STUCK, kind: "job", max: 2 },
          leaseS: 1,
          rollback: false,
        },
      },
    ],
    pauseMs: 5_000,
    ending: "once",
  },
  "a delivery makes up for a loss of its schedule, also if one is a copy of another kind": {
    rules: {
      schedule: { everyS: 4, replace: true, expiresS: 2 },
      routes: { ping: { hasCircuit: true, fallback: { afterS: 6, to: null } } },
      isWatched: true,
    },
    runners: 1,
    steps: [
      {
        afterMs: 1_000,
        action: { do: "down", kinds: ["ping"], to: "seat", how: "fail", ms: 8_000 },
      },
      { afterMs: 0, action: { do: "enqueue", letter: { ...PING, max: 8 }, mishap: "none" } },
    ],
    pauseMs: 25_000,
    ending: "once",
  },
  "a message that was claimed ahead and given back is untried, so newer ones may probe first": {
    rules: { prefetch: 1 },
    runners: 0,
    steps: [
      { afterMs: 300, action: { do: "repeat", letter: BAD_JOB, times: 4, everyMs: 0 } },
      { afterMs: 50, action: { do: "repeat", letter: BAD_JOB, times: 8, everyMs: 1_500 } },
    ],
    pauseMs: 25_000,
    ending: "once",
  },
};
