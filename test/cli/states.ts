/** The settings and databases behind the texts in `test/fixtures/screens`. */
import { ownHolder } from "../../src/platform/host.ts";
import { Past } from "./past.ts";
import { sh, Workstation } from "../support/workstation.ts";

/** Builds the database of a screen. */
type Scene = (past: Past) => unknown;

/** The time on all expected screens: 7:26:37 on the 17th of December. */
export const NOW = 1_797_492_397;

const PAGER = "https://pager.example.com/v2/enqueue";
const ORDERS = "https://erp.example.com/orders";
const REFUSED =
  "curl: (7) Failed to connect to pager.example.com port 443 after 3 ms: Connection refused\n";
const NO_ARTICLE =
  "500 Internal Server Error: order 1042 names article 77-B, which is not in the catalogue of this year\n";
const BUILDS = "https://hooks.example.com/ci";

const WEEK = [6412, 702, 0] as const;
const DAY = [1029, 110, 0] as const;
const HOUR = [172, 3, 0] as const;

/** Messages that are not due yet. */
const later = (past: Past, count: number, seq = 2870): Past =>
  past.messages(seq, count, { to: "seat-4", ago: "2m", dueIn: "5m900ms" });

const circuit: Scene = (past) => {
  later(past, 2)
    .message(2859, { to: PAGER, ago: "1h" })
    .messages(2858, 13, { to: PAGER, ago: "50m", dueIn: "1m" })
    .fails(2859, { ago: "34m", exit: 7, output: REFUSED, againIn: "0" })
    .cutOff(PAGER, "34m", "4m9s900ms")
    .runner("2d3h")
    .happened([158, 10, 0], [1015, 117, 0], [6398, 709, 0]);
};

const key: Scene = (past) => {
  later(past, 2, 2880)
    .message(2867, { to: ORDERS, kind: "order", ago: "1h6m", key: "order-1042" })
    .fails(2867, { ago: "9m", exit: 22, output: NO_ARTICLE, againIn: "9m23s900ms" }, 6);
  for (let seq = 2868; seq < 2874; seq += 1)
    past.message(seq, { to: ORDERS, kind: "order", ago: "38m", key: "order-1042" });
  past.runner("2d3h").happened([172, 6, 0], [1029, 113, 0], [6412, 705, 0]);
};

const HOOKS_REFUSED =
  "curl: (7) Failed to connect to hooks.example.com port 443 after 3 ms: Connection refused\n";

const archive: Scene = (past) => {
  const file = (part: number): string =>
    `sending incremental file list part ${part}: photos/2026/12/IMG_4${part + 100}.jpg 100% 4.12MB/s 0:00:01 (xfr#${part}, to-chk=811/1024)\n`;
  const parts = Array.from({ length: 20 }, (_, at) => file(at + 70)).join("");
  const error =
    "rsync: [sender] write error: Broken pipe (32)\nrsync error: error in socket IO (code 10) at io.c(829) [sender=3.2.7]\n";
  past.message(2412, {
    to: "nas.example.com:/backup/weekly",
    kind: "archive",
    body: { text: "weekly archive", files: 1024 },
    ago: "1d3h12m",
    id: "01a27dbe10ac72aab40f3511a02d6082",
  });
  const tried = { tookMs: 79_000, exit: 10, output: parts + error };
  past.fails(2412, { ...tried, ago: "1d1h" }, 6).fails(2412, { ...tried, ago: "23h33m" });
  past.dies(2412, "max_attempts", { ...tried, tookMs: 81_000, ago: "23h" });
};

const mix: Scene = (past) => {
  past
    .message(2790, { to: "bank.example.com", kind: "payment", ago: "20h" })
    .hold("bank.example.com", "20h")
    .message(2797, { to: "seat-5", kind: "revival_ping", ago: "19h", ack: "t" });
  for (let at = 0; at < 8; at += 1) past.sends(2797, { ago: "18h" });
  past
    .ends(2797, "ack_timeout", "16h")
    .message(2831, { to: "seat-6", kind: "revival_ping", ago: "6h", expiresIn: "1ms" })
    .fails(2831, { ago: "5h", exit: 1 }, 3)
    .ends(2831, "deadline", "5h")
    .message(2840, { to: "seat-4", ago: "4h" })
    .ends(2840, "cancelled", "3h")
    .message(2861, { to: "+49 30 555 0100", kind: "call", ago: "2h5m" })
    .message(2866, { to: "team@example.com", kind: "status", ago: "1h8m" })
    .fails(2866, { ago: "1h8m", exit: 75 })
    .delivers(2866, { ago: "12m" })
    .message(2867, { to: ORDERS, kind: "order", ago: "1h6m", key: "order-1042" })
    .fails(2867, { ago: "9m", exit: 22, output: NO_ARTICLE, againIn: "9m23s900ms" }, 6)
    .message(2868, { to: ORDERS, kind: "order", ago: "38m", key: "order-1042" })
    .message(2871, { to: PAGER, kind: "alert", ago: "5m" })
    .message(2872, { to: "seat-4", ago: "2m", dueIn: "5m" })
    .message(2873, { to: "seat-1", kind: "revival_ping", ago: "27s", ack: "t" })
    .sends(2873, { ago: "27s", againIn: "9m33s900ms" })
    .message(2874, { to: "slow.example.com", kind: "deploy", ago: "3s" })
    .claim(2874, "3s", "desk 4711 8839201")
    .message(2700, { to: PAGER, kind: "alert", ago: "1d" })
    .fails(2700, { ago: "34m", exit: 7, output: REFUSED, againIn: "0" })
    .cutOff(PAGER, "34m", "4m9s900ms")
    .messages(2699, 35, { to: "seat-4", ago: "2d", dueIn: "5m" })
    .messages(2600, 39, { to: "seat-5", ago: "2d" });
  for (let at = 0; at < 39; at += 1) past.dies(2600 - at, "rejected", { ago: "2d" });
  past.runner("2d3h");
};

export const COMMAND = { notify_template: ["/bin/true"] };
const CALLS = { ...COMMAND, routes: { call: { notify_template: ["notify-phone"] } } };
export const TYPO = `# Settings of outbox
dispatch:
  notify_template:
    - /bin/true
  # How long a command may take.
  # It is stopped then.
  time_out: 10s
`;

export interface State {
  readonly scene: Scene | null;
  /** Without it, the settings have a command that works. Null if there is no file. */
  readonly settings?: Readonly<Record<string, unknown>> | string | null;
}

export const STATES: Readonly<Record<string, State>> = {
  "status-well-runner": {
    scene: (past) => later(past, 2).runner("2d3h").happened(HOUR, DAY, WEEK),
  },
  "status-well-cron": {
    scene: (past) => later(past, 2).cron("34m", "24m", "14m", "4m").happened(HOUR, DAY, WEEK),
  },
  "status-fresh": { scene: null, settings: null },
  "status-no-runner": {
    scene: (past) =>
      later(past, 6)
        .message(2800, { to: "me", ago: "6h10m" })
        .messages(2799, 37, { to: "me", ago: "6h" })
        .runner("2d", "6h12m")
        .happened([0, 0, 0], [677, 52, 0], [6060, 644, 0]),
  },
  "status-no-command": {
    scene: (past) =>
      later(past, 2)
        .messages(2860, 12, { to: "+49 30 555 0100", kind: "call", ago: "2h" })
        .runner("2d3h")
        .happened(HOUR, DAY, WEEK),
    settings: { dispatch: CALLS },
  },
  "status-circuit": { scene: circuit },
  "status-circuit-160": { scene: circuit },
  "status-key": { scene: key },
  "status-key-160": { scene: key },
  "status-held": {
    scene: (past) =>
      later(past, 2)
        .messages(2800, 9, { to: "bank.example.com", ago: "20h" })
        .hold("bank.example.com", "20h", "bank holiday, until the 18th")
        .runner("2d3h")
        .happened(HOUR, DAY, WEEK),
  },
  "status-dead": {
    scene: (past) => {
      const dead = [
        [18, "max_attempts", "1d2h"],
        [12, "rejected", "1d3h"],
        [3, "unresolvable", "2d6h"],
      ] as const;
      later(past, 2);
      let seq = 100;
      for (const [count, reason, ago] of dead)
        for (let at = 0; at < count; at += 1, seq += 1)
          past.message(seq, { to: "me", ago: "3d" }).dies(seq, reason, { ago });
      for (let at = 0; at < 7; at += 1, seq += 1)
        past
          .message(seq, { to: "seat-5", ago: "3d", ack: "t" })
          .sends(seq, { ago: "2d" })
          .ends(seq, "ack_timeout", at < 2 ? "16h" : "1d5h");
      past.runner("2d3h").happened(HOUR, [1029, 110, 2], [6412, 702, 40]);
    },
  },
  "status-typo": {
    scene: (past) => later(past, 2).runner("2d3h").happened(HOUR, DAY, WEEK),
    settings: TYPO,
  },
  "status-typo-no-runner": {
    scene: (past) =>
      past
        .messages(2800, 38, { to: "me", ago: "6h10m" })
        .runner("2d", "6h12m")
        .happened([0, 0, 0], [677, 52, 0], [6060, 644, 0]),
    settings: TYPO,
  },
  "ls-mix": { scene: mix, settings: { dispatch: CALLS } },
  "ls-mix-160": { scene: mix, settings: { dispatch: CALLS } },
  "ls-empty": { scene: () => undefined },
  "ls-no-match": { scene: (past) => past.message(1, { to: "seat-5", ago: "1m" }) },
  "ls-no-runner": {
    scene: (past) =>
      past
        .message(1, { to: "seat-4", ago: "1m" })
        .message(2, { to: "seat-1", ago: "1m" })
        .message(3, { to: "me", ago: "1m" }),
  },
  "show-circuit": {
    scene: (past) =>
      past
        .message(2871, {
          to: PAGER,
          kind: "alert",
          text: "disk 91 % on db2",
          ago: "5m25s",
          expiresIn: "6h54m35s",
          id: "01a282f4c1d07a3e9b5f0c62d8e41a97",
        })
        .cutOff(PAGER, "34m", "4m9s900ms")
        .runner("2d3h"),
  },
  "show-unacknowledged": {
    scene: (past) =>
      past
        .message(2873, {
          to: "seat-1",
          kind: "revival_ping",
          body: { reset_epoch: 1_797_492_000 },
          ago: "27s",
          ack: "695e7c80ca8c87220651806abb7fcce9",
          id: "01a282f95b1c7d02a6e4938bf07d215c",
        })
        .sends(2873, { ago: "26s", tookMs: 214, output: "woke seat-1\n", againIn: "9m33s900ms" })
        .runner("2d3h"),
  },
  "show-dead": { scene: archive },
  "show-dead-160": { scene: archive },
  "show-killed": {
    scene: (past) =>
      past
        .message(2870, {
          to: BUILDS,
          kind: "build",
          text: "build 418 is green",
          ago: "7m",
          id: "01a282f35c9e71b0932cd14be8a6f075",
        })
        .fails(2870, { ago: "6m57s", exit: 7, output: HOOKS_REFUSED })
        .claim(2870, "5m53s", ownHolder().replace(/[0-9]+$/, "1")),
  },
  "show-delivered": {
    scene: (past) =>
      past
        .message(2866, {
          to: "team@example.com",
          kind: "status",
          text: "backup done, 412 GB",
          ago: "1h8m6s",
          id: "01a282bb40f7752c8d19e6a35b70c4de",
        })
        .fails(2866, { ago: "1h8m5s", exit: 75, output: "mail: queue is busy\n" })
        .delivers(2866, { ago: "12m", tookMs: 814 }),
  },
  "run-start": { scene: (past) => later(past, 2) },
  "run-outcomes": {
    scene: (past) => {
      later(past, 30)
        .message(2876, { to: "team@example.com", ago: "30s" })
        .message(2877, { to: BUILDS, kind: "build", ago: "20s" })
        .message(2875, { to: "seat-1", ago: "10s" })
        .messages(2700, 9, { to: "bank.example.com", ago: "1h" })
        .hold("bank.example.com", "1h")
        .message(2798, { to: "seat-5", ago: "1d", ack: "t" });
      for (let at = 0; at < 8; at += 1) past.sends(2798, { ago: "18h", againIn: "1500ms" });
    },
    settings: {
      dispatch: {
        ...COMMAND,
        concurrency: 1,
        backoff: { base: "30500ms", jitter: 0 },
        routes: { build: { notify_template: sh(`echo '${HOOKS_REFUSED.trim()}' >&2; exit 7`) } },
      },
    },
  },
  "run-once-nothing-due": { scene: (past) => later(past, 2) },
  "run-once-left": {
    scene: (past) => past.message(1, { to: "me", kind: "call", ago: "1m" }),
    settings: { dispatch: CALLS },
  },
  "run-once-left-held": {
    scene: (past) =>
      past
        .messages(20, 2, { to: "me", ago: "1m" })
        .messages(9, 9, { to: "bank.example.com", ago: "20h" })
        .hold("bank.example.com", "20h"),
  },
  "run-once-sent": {
    scene: (past) => {
      past
        .messages(2880, 3, { to: "me", ago: "1m" })
        .message(2870, { to: "busy", kind: "fails", ago: "1m" });
      past
        .message(2869, { to: "gone", kind: "fails", ago: "1h" })
        .fails(2869, { ago: "5m", exit: 22 }, 7);
    },
    settings: {
      dispatch: {
        ...COMMAND,
        backoff: { base: "30500ms", jitter: 0 },
        routes: {
          fails: {
            notify_template: sh(
              "echo 'curl: (22) The requested URL returned error: 404' >&2; exit 22",
            ),
          },
        },
      },
    },
  },
  "enqueue-no-command": { scene: null, settings: null },
  "enqueue-no-runner": { scene: null },
  "enqueue-duplicate-dead": {
    scene: (past) =>
      past
        .message(2803, {
          to: "team@example.com",
          kind: "backup",
          text: "done",
          ago: "1d",
          dedupKey: "backup:2026-12-16",
          id: "01a27fb1a3e8749c8f50d2b7c6149e3a",
        })
        .dies(2803, "max_attempts", { ago: "16h" }),
  },
  "retry-kept": { scene: key },
};

export async function build(state: State | undefined, now: number): Promise<Workstation> {
  const { scene, settings = { dispatch: COMMAND } } = state ?? { scene: null };
  const place = new Workstation();
  if (typeof settings === "string") place.settingsText(settings);
  else if (settings !== null) place.settings(settings);
  if (scene !== null) {
    using past = await Past.at(place.database, now);
    scene(past);
  }
  return place;
}
