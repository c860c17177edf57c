/** The themes of random scenarios. Each makes related actions and features meet more often. */
import { attemptsFor, DEFAULT_BACKOFF } from "../../../src/core/backoff.ts";
import { parseDuration } from "../../../src/core/duration.ts";
import { skeleton } from "../../../src/settings/skeleton.ts";
import type { Act, Action, HttpStatus, Letter } from "./actions.ts";

/** A list of choices. A value that is there twice is twice as likely. */
export type Often<T> = readonly T[];

/** The percentage of scenarios, or of their routes, that use each feature. */
const FEATURES = {
  concurrency: 20,
  perDestination: 30,
  paceS: 10,
  alerts: 15,
  catchUp: 35,
  prefetch: 60,
  schedule: 10,
  isWatched: 15,
  hasCircuit: 30,
  routeLimit: 12,
  priority: 25,
  fallback: 25,
};

export interface Theme {
  readonly features: typeof FEATURES;
  readonly kinds: Often<Letter["kind"]>;
  /** A further kind of the scenario. Each needs another runner, which takes time to simulate. */
  readonly guests: Often<Letter["kind"] | null>;
  readonly acts: Often<Act["outcome"]>;
  readonly ms: Often<number>;
  /** The percentage of failures that ask for a wait, and that are HTTP responses. */
  readonly asking: number;
  readonly retryAfterMs: Often<number>;
  readonly http: number;
  readonly statuses: Often<HttpStatus>;
  /** The least number of acts in a letter. Later commands succeed at once. */
  readonly scripted: number;
  readonly max: Often<number>;
  /** The percentage of letters with an ordering key, and with each of the rarer fields. */
  readonly keyed: number;
  readonly rare: number;
  /** The percentage of letters that ask for an acknowledgement, and of acts that give it. */
  readonly acked: number;
  /** The percentage of letters that always fail, that replace another, and that are scheduled. */
  readonly bad: number;
  readonly replacing: number;
  readonly delayed?: number;
  readonly delaysS: Often<number>;
  /** The time between the letters of a series. */
  readonly everyMs: Often<number>;
  readonly to: Often<Letter["to"]>;
  /** The most steps, and the runners at the beginning. */
  readonly steps: number;
  readonly runners: Often<number>;
  readonly gapsMs: Often<number>;
  readonly pausesMs: Often<number>;
  /** By how many seconds the wall clock changes. */
  readonly clockS: Often<number>;
  /** The weight of the actions that are not in `actions`. */
  readonly usually: number;
  readonly actions: Partial<Record<Action["do"], number>>;
}

const MIXED: Theme = {
  features: FEATURES,
  kinds: ["ping", "ping", "ping", "ping", "ping", "strict", "strict"],
  guests: [null, null, null, null, "fax", "job"],
  bad: 4,
  replacing: 10,
  delaysS: [1, 8],
  everyMs: [0, 0, 1_500],
  steps: 26,
  runners: [0, 1, 2],
  usually: 1,
  acts: [
    "ok",
    "ok",
    "fail",
    "fail",
    "fail",
    "reject",
    "fault",
    "exhausted",
    "hang",
    "stuck",
    "never",
  ],
  ms: [0, 40, 900, 1_900],
  asking: 10,
  retryAfterMs: [0, 1_500, 20_000],
  http: 0,
  statuses: [429, 429, 429, 500, 503],
  scripted: 1,
  max: [1, 2, 3],
  keyed: 40,
  rare: 30,
  acked: 30,
  to: ["seat", "seat", "desk"],
  gapsMs: [0, 0, 3, 50, 300, 1_000, 2_500, 8_000],
  pausesMs: [0, 0, 10_000],
  clockS: [-3_600, -10, 3, 6.5, 13, 15, 60, 3_600],
  actions: {
    enqueue: 10,
    run: 4,
    now: 2,
    deliver: 2,
    kill: 2,
    crash: 3,
    freeze: 2,
    problem: 3,
    clock: 2,
    ack: 2,
    retry: 2,
  },
};
/** A destination that fails: limits, circuits and probes. */
const OUTAGE: Theme = {
  ...MIXED,
  acts: ["fail", "fail", "fail", "fail", "hang", "ok"],
  keyed: 0,
  rare: 8,
  acked: 40,
  to: ["seat"],
  gapsMs: [0, 0, 0, 3, 300, 1_000, 5_100],
  actions: {
    enqueue: 14,
    run: 3,
    now: 2,
    deliver: 1,
    kill: 2,
    crash: 2,
    hold: 1,
    resume: 1,
    purge: 0,
    cancel: 0,
    clock: 1,
    handle: 0,
    "change many": 0,
  },
};
/** A single key: ordering, and retries by an operator. */
const QUEUE: Theme = {
  ...MIXED,
  acts: ["ok", "fail", "reject", "reject", "hang", "stuck"],
  keyed: 95,
  rare: 8,
  gapsMs: [0, 3, 300, 1_000, 2_500],
  actions: {
    enqueue: 10,
    run: 3,
    retry: 6,
    ack: 2,
    kill: 2,
    crash: 2,
    freeze: 2,
    hold: 1,
    purge: 1,
    clock: 1,
  },
};
/** Long commands, whose runners lose their claims meanwhile. */
const STALE: Theme = {
  ...MIXED,
  acts: ["hang", "hang", "stuck", "ok", "fail"],
  ms: [900, 1_900],
  scripted: 3,
  max: [2, 3, 3, 3],
  keyed: 10,
  rare: 15,
  gapsMs: [0, 300, 1_000, 1_000, 4_000, 14_000],
  pausesMs: [0, 18_000],
  actions: {
    enqueue: 6,
    run: 4,
    freeze: 8,
    clock: 6,
    problem: 4,
    crash: 2,
    now: 2,
    deliver: 2,
    kill: 1,
    purge: 0,
    hold: 0,
    resume: 0,
    handle: 0,
    "change many": 0,
  },
};
/** Wall clocks that change while commands run. */
const DRIFT: Theme = {
  ...STALE,
  rare: 0,
  gapsMs: [0, 300, 700, 1_000, 2_000, 4_000],
  actions: {
    ...STALE.actions,
    clock: 10,
    freeze: 1,
    problem: 1,
    crash: 1,
    now: 3,
    deliver: 3,
    ack: 0,
    retry: 0,
    cancel: 0,
    break: 0,
  },
};
/** Settings that change while commands run. */
const MOVING: Theme = {
  ...STALE,
  guests: ["fax"],
  gapsMs: [0, 300, 1_000, 1_000, 2_500],
  actions: { ...STALE.actions, unname: 8, settings: 12, freeze: 1, clock: 1, problem: 3 },
};
/**
 * Wall clocks that jump by hours, and machines that sleep or restart, with runners that live, were
 * killed or are frozen.
 */
const HOURS: Theme = {
  ...STALE,
  scripted: 2,
  rare: 8,
  clockS: [-200_000, -7_200, -7_200, -3_600, -16, 16, 3_600, 7_200, 7_200, 200_000],
  gapsMs: [0, 300, 700, 1_000, 2_500, 4_000],
  actions: {
    ...STALE.actions,
    enqueue: 8,
    clock: 10,
    reboot: 1,
    settings: 3,
    freeze: 4,
    kill: 2,
    crash: 1,
    problem: 1,
    hold: 1,
    handle: 1,
  },
};
/** Keys whose first message fails, destinations that fail, and an operator who does not wait. */
const HASTE: Theme = {
  ...MIXED,
  acts: ["fail", "fail", "fail", "ok", "hang", "reject"],
  keyed: 50,
  rare: 15,
  gapsMs: [0, 3, 300, 1_000, 1_000, 2_500, 5_100],
  actions: {
    enqueue: 12,
    run: 3,
    "send now": 12,
    retry: 2,
    kill: 2,
    crash: 2,
    freeze: 2,
    hold: 1,
    purge: 0,
    handle: 0,
    clock: 1,
  },
};
/** Receivers that take one message at a time, and messages that die. */
const PACED: Theme = {
  ...MIXED,
  features: { ...FEATURES, paceS: 90, alerts: 90 },
  acts: ["ok", "ok", "fail", "reject", "reject", "hang"],
  max: [1, 1, 2],
  keyed: 10,
  rare: 10,
  gapsMs: [0, 0, 3, 300, 1_000, 2_500, 4_000],
  clockS: [-3_600, -10, -1, 0.5, 2, 3, 15, 3_600],
  actions: { ...MIXED.actions, enqueue: 14, clock: 4, handle: 0, break: 0 },
};
/** Operators and consumers at work. */
const OFFICE: Theme = {
  ...MIXED,
  keyed: 20,
  rare: 50,
  gapsMs: [0, 3, 300, 1_000, 2_500],
  actions: {
    enqueue: 12,
    run: 3,
    ack: 5,
    retry: 4,
    cancel: 4,
    purge: 4,
    hold: 6,
    resume: 2,
    handle: 8,
    "change many": 3,
    kill: 2,
    crash: 2,
  },
};

/** Few faults of the machine, so that a runner has no excuse. */
const STEADY: Theme = {
  ...MIXED,
  acts: ["ok"],
  ms: [0, 40, 900],
  kinds: ["ping", "ping", "ping", "strict"],
  max: [8],
  keyed: 0,
  rare: 0,
  acked: 0,
  bad: 0,
  replacing: 0,
  to: ["seat"],
  steps: 6,
  runners: [1, 1, 2],
  pausesMs: [10_000, 25_000],
  clockS: [15, 3_600],
  usually: 0,
};
/** Receivers that stay down, with heartbeats, dead man's switches and fallbacks. */
const DOWN: Theme = {
  ...STEADY,
  max: [2, 8, 8],
  keyed: 10,
  rare: 15,
  acked: 10,
  replacing: 40,
  everyMs: [1_500, 4_000, 4_000, 8_000],
  runners: [0, 1, 1, 1, 2],
  pausesMs: [15_000, 30_000],
  features: { ...FEATURES, fallback: 80, schedule: 25, isWatched: 50, hasCircuit: 50, paceS: 5 },
  actions: {
    down: 14,
    cron: 3,
    repeat: 6,
    enqueue: 3,
    run: 1,
    kill: 1,
    clock: 1,
    cancel: 1,
    retry: 1,
    hold: 1,
  },
};
/** Heartbeats and dead man's switches, whose receivers are down, and often their fallbacks too. */
const BEATS: Theme = {
  ...DOWN,
  kinds: ["ping"],
  guests: [null],
  replacing: 90,
  delayed: 35,
  delaysS: [2, 5],
  steps: 4,
  pausesMs: [25_000],
  features: { ...DOWN.features, fallback: 95, schedule: 70 },
  actions: { down: 10, repeat: 5, cron: 2, kill: 1, clock: 1, cancel: 1 },
};
/** Messages that always fail, among good ones. */
const POISON: Theme = {
  ...STEADY,
  bad: 50,
  pausesMs: [25_000],
  features: { ...FEATURES, catchUp: 50, schedule: 0, fallback: 10, paceS: 5 },
  actions: { repeat: 6, enqueue: 6, down: 1, cron: 1, run: 1, now: 1 },
};
/** Nothing fails. There are scheduled messages, ordering keys, acknowledgements and sleep. */
const QUIET: Theme = {
  ...STEADY,
  keyed: 50,
  rare: 20,
  acked: 40,
  replacing: 15,
  delayed: 50,
  delaysS: [8, 20, 20],
  pausesMs: [10_000],
  features: { ...FEATURES, fallback: 70, isWatched: 70, schedule: 10 },
  actions: { enqueue: 10, clock: 3, ack: 1, cron: 1, repeat: 1, run: 1, hold: 1 },
};
/** Backlogs of several kinds and destinations, which compete for the slots. */
const CROWD: Theme = {
  ...STEADY,
  acts: ["ok", "ok", "ok", "ok", "fail"],
  ms: [40, 300, 900],
  keyed: 8,
  to: ["seat", "seat", "desk", "door", "gate"],
  everyMs: [0],
  gapsMs: [0, 3, 50, 300],
  pausesMs: [5_000],
  runners: [0, 1, 1, 2],
  features: {
    ...FEATURES,
    priority: 50,
    routeLimit: 30,
    concurrency: 70,
    perDestination: 60,
    schedule: 0,
    isWatched: 0,
  },
  actions: { repeat: 12, enqueue: 4, run: 2, down: 1, hold: 1 },
};
/** Workers of the library that claim ahead, and are killed or stopped. */
const WORKERS: Theme = {
  ...CROWD,
  acts: ["ok", "ok", "ok", "ok", "fail", "hang"],
  kinds: ["job", "job", "chore"],
  guests: [null],
  max: [1, 2, 3, 3],
  rare: 25,
  to: ["seat", "seat", "desk"],
  gapsMs: [0, 50, 300, 1_000],
  steps: 9,
  runners: [0],
  features: { ...CROWD.features, prefetch: 90, routeLimit: 10 },
  actions: {
    repeat: 9,
    enqueue: 4,
    work: 3,
    kill: 2,
    stop: 2,
    freeze: 1,
    problem: 1,
    clock: 1,
    down: 1,
  },
};
/** Receivers that limit their rate, with and without `Retry-After`. */
const LIMITED: Theme = {
  ...STEADY,
  acts: ["ok", "fail"],
  ms: [40, 300, 900],
  asking: 40,
  retryAfterMs: [0, 1_000, 3_000, 7_000, 20_000],
  http: 90,
  max: [2, 8, 8],
  keyed: 10,
  rare: 10,
  acked: 10,
  replacing: 10,
  to: ["seat", "seat", "seat", "desk"],
  gapsMs: [0, 0, 0, 50, 300, 2_500],
  steps: 12,
  runners: [0, 1, 1, 1, 2],
  clockS: [-10, 15, 3_600],
  features: { ...FEATURES, fallback: 40 },
  actions: {
    refuse: 6,
    repeat: 8,
    enqueue: 16,
    now: 2,
    cron: 2,
    run: 1,
    down: 1,
    kill: 1,
    freeze: 1,
    clock: 1,
    resume: 1,
    purge: 1,
    "send now": 1,
  },
};
/** Circuits that close while messages are waiting for a `Retry-After`. */
const RECOVERY: Theme = {
  ...LIMITED,
  guests: [null],
  acts: ["fail", "fail", "ok"],
  asking: 80,
  retryAfterMs: [1_000, 1_000, 3_000, 7_000, 20_000],
  statuses: [429, 500, 500, 500, 500],
  scripted: 2,
  to: ["seat"],
  steps: 10,
  features: { ...FEATURES, catchUp: 95, perDestination: 60, hasCircuit: 15, paceS: 5 },
  actions: { enqueue: 10, repeat: 3, refuse: 2, cron: 1, now: 1 },
};
/** Seats whose resets move back and forth, while their pings wait, run or fail. */
const SEATS: Theme = {
  ...LIMITED,
  kinds: ["ping"],
  guests: [null],
  acts: ["ok", "ok", "fail", "reject", "hang"],
  http: 30,
  to: ["seat", "seat", "desk", "door"],
  gapsMs: [0, 300, 1_000, 2_500, 5_100],
  steps: 12,
  pausesMs: [0, 15_000],
  actions: {
    revive: 20,
    enqueue: 3,
    refuse: 3,
    cron: 1,
    kill: 1,
    clock: 1,
    ack: 1,
    retry: 1,
    cancel: 1,
    purge: 1,
    hold: 1,
  },
};

/**
 * Somebody keeps running `status`, while minutes pass, runners die, messages are lost, and
 * retention deletes deliveries before the losses that they made up for.
 */
const WATCHED: Theme = {
  ...QUIET,
  acts: ["ok", "ok", "ok", "ok", "reject"],
  keyed: 20,
  replacing: 50,
  delayed: 30,
  delaysS: [8, 20],
  clockS: [65, 65, 200, 295, 400, 100_000],
  pausesMs: [10_000, 10_000, 70_000],
  features: { ...FEATURES, fallback: 20, isWatched: 100, schedule: 10 },
  actions: {
    enqueue: 18,
    repeat: 9,
    clock: 15,
    kill: 3,
    run: 3,
    cron: 3,
    retry: 3,
    ack: 3,
    throng: 1,
  },
};

const { dispatch: OF_INIT } = Bun.YAML.parse(skeleton()) as {
  dispatch: { retry_for: string; catch_up: boolean };
};

/** The attempts and the catch-up that `outbox init` sets, and a message that kills its runners. */
const INIT: Theme = {
  ...CROWD,
  max: [attemptsFor(parseDuration(OF_INIT.retry_for), DEFAULT_BACKOFF)],
  kinds: ["ping"],
  guests: [null, "job"],
  steps: 8,
  runners: [1, 1, 2],
  pausesMs: [90_000],
  features: { ...FEATURES, catchUp: OF_INIT.catch_up ? 100 : 0, schedule: 0 },
  actions: { fatal: 5, repeat: 4, enqueue: 4, down: 1, kill: 1 },
};

export const THEMES = {
  mixed: MIXED,
  outage: OUTAGE,
  queue: QUEUE,
  stale: STALE,
  drift: DRIFT,
  settings: MOVING,
  hours: HOURS,
  haste: HASTE,
  paced: PACED,
  office: OFFICE,
  down: DOWN,
  beats: BEATS,
  poison: POISON,
  quiet: QUIET,
  crowd: CROWD,
  workers: WORKERS,
  limited: LIMITED,
  recovery: RECOVERY,
  seats: SEATS,
  watched: WATCHED,
  init: INIT,
} as const;

export type ThemeName = keyof typeof THEMES;
