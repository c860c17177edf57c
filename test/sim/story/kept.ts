/** Stories that failed once. Each name says what must hold in the story. */
import type { Story } from "./words.ts";

export const KEPT: Readonly<Record<string, Story>> = {
  "a runner that waits for a clock that was set back lets other rows go first": {
    runners: 0,
    steps: [
      {
        afterMs: 0,
        deed: {
          do: "enqueue",
          letter: { kind: "ping", to: "seat", max: 1, acts: [{ outcome: "never", ms: 0 }] },
          mishap: "none",
        },
      },
      { afterMs: 0, deed: { do: "run", mode: "forever" } },
      { afterMs: 50, deed: { do: "clock", seconds: -3600 } },
      {
        afterMs: 1_000,
        deed: { do: "enqueue", letter: { kind: "ping", to: "seat", max: 1 }, mishap: "none" },
      },
    ],
    pauseMs: 0,
    ending: "once",
  },
  "a runner that stood still with a new claim asks for it, also if the clock was set back by as much":
    {
      runners: 1,
      steps: [
        { afterMs: 1_000, deed: { do: "problem", who: 0, mishaps: ["late"] } },
        {
          afterMs: 0,
          deed: { do: "enqueue", letter: { kind: "ping", to: "seat", max: 2 }, mishap: "none" },
        },
        { afterMs: 4_000, deed: { do: "clock", seconds: -16 } },
      ],
      pauseMs: 20_000,
      ending: "once",
    },
  "a runner renews the leases of its commands as soon as its disk works again": {
    runners: 0,
    steps: [
      {
        afterMs: 0,
        deed: {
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
      { afterMs: 0, deed: { do: "run", mode: "forever" } },
      { afterMs: 0, deed: { do: "settings", who: 3, house: "branch" } },
      { afterMs: 0, deed: { do: "run", mode: "forever" } },
      {
        afterMs: 300,
        deed: {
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
      { afterMs: 300, deed: { do: "unname", who: 0, ms: 0 } },
      {
        afterMs: 0,
        deed: {
          do: "problem",
          who: 0,
          mishaps: ["lost", "lost", "lost", "lost", "lost", "lost", "lost"],
        },
      },
      { afterMs: 1000, deed: { do: "retry", row: 0, expiresS: 20 } },
      { afterMs: 300, deed: { do: "unname", who: 0, ms: 0 } },
      { afterMs: 0, deed: { do: "freeze", who: 1, ms: 8000 } },
      { afterMs: 0, deed: { do: "clock", seconds: 6.5 } },
      { afterMs: 0, deed: { do: "retry", row: 0, expiresS: null } },
    ],
    pauseMs: 18000,
    ending: "once",
  },
};
