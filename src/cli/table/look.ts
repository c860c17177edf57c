/** `status`, `ls`, `show` and `web`: commands that show what is there. */
import { FILTERS, IDS, JSON_FLAG, NETWORK_FS } from "./flags.ts";
import type { CommandSpec } from "./spec.ts";

const GROUP = "Look";
const LIMITS = "Limits of --check";

const ls: CommandSpec = {
  name: "ls",
  group: GROUP,
  summary: "List messages, newest first",
  usage: "ls [filters] [--limit N] [--after ID] [--watch]",
  about: [
    "Of every database in the settings, unless one is named. One that does not answer is left out and told, exit 74.",
    "A filter may be given several times: any of its values matches. All filters that are given must match.",
  ],
  words: [],
  flags: {
    ...FILTERS,
    limit: { kind: "string", value: "N", about: "At most this many (50); 0 for all" },
    after: { kind: "string", value: "ID", about: "Go on after this one: the next page" },
    oldest: { kind: "boolean", about: "Oldest first" },
    watch: {
      kind: "boolean",
      about: "Draw the list anew at each change; with --json, print each message that changes",
    },
    ...JSON_FLAG,
  },
  excludes: [["after", "watch"]],
  examples: [
    { line: "outbox ls --status dead_letter --since 1d", about: "What died since yesterday" },
    { line: "outbox ls --to me --limit 0 --json | jq .id", about: "Every id for one destination" },
  ],
  exits: [1, 65, 74, 75, 77, 78, 130, 143],
  load: () => import("../commands/ls.ts"),
};

const show: CommandSpec = {
  name: "show",
  group: GROUP,
  summary: "Say why a message is where it is, with its attempts",
  usage: "show ID... [--wait delivered|acked [--timeout D]]",
  about: [
    "--wait shows them once all have come so far, exit 0, or one cannot any more, exit 1. After --timeout it is exit 75: ask again, that sends nothing.",
  ],
  words: [IDS],
  flags: {
    wait: {
      kind: "string",
      value: "delivered|acked",
      about: "First wait until its command took it (delivered), or its consumer said so (acked)",
    },
    timeout: { kind: "string", value: "D", about: "Wait no longer than this" },
    body: { kind: "boolean", about: "Print the body alone, to the letter" },
    ...JSON_FLAG,
  },
  excludes: [["body", "json"]],
  examples: [
    { line: "outbox show 417", about: "By the number that ls prints" },
    {
      line: "outbox show 417 --body | outbox enqueue --kind K --to OTHER --body-file -",
      about: "Send the same elsewhere",
    },
    { line: "outbox show 417 --wait delivered --timeout 1m", about: "Go on when it is delivered" },
  ],
  exits: [1, 65, 74, 75, 77, 78],
  load: () => import("../commands/show.ts"),
};

const FIGURES = {
  prometheus: {
    kind: "boolean",
    about: "In the text format of Prometheus, for node_exporter's textfile directory",
  },
  check: { kind: "boolean", about: "Print only problems or exceeded limits" },
  "max-age": {
    kind: "string",
    value: "D",
    about: "Nothing has been due for longer",
    group: LIMITS,
  },
  "max-dead": {
    kind: "string",
    value: "N",
    about: "No more dead letters than these",
    group: LIMITS,
  },
  "max-pending": {
    kind: "string",
    value: "N",
    about: "No more unfinished messages than these",
    group: LIMITS,
  },
} as const satisfies CommandSpec["flags"];

const FILE = {
  name: "FILE",
  about: "Where --prometheus writes, in place of stdout",
  min: 0,
  max: 1,
};

const ABOUT_FIGURES = [
  "--prometheus FILE replaces the file in one step, with the figures of all databases that can be read; outbox_source_up is 0 for the others.",
  "--check with limits prints one line for each exceeded limit and exits 1. Held messages count as due.",
];

const status: CommandSpec = {
  name: "status",
  group: GROUP,
  summary: "Say whether it works, and what to do if not",
  usage: "status [--seen | --json | --prometheus [FILE] | --check [limits]]",
  about: [
    "Of every database in the settings, unless one is named. Exit 1: somebody has to do something.",
    "With --json, one object for each database, the exit code is 0 then too, and needs_person says it. A database that cannot be read is left out and told, exit 74.",
    ...ABOUT_FIGURES,
    "--check without limits prints one line for each problem that needs attention and exits 1. The metric outbox_needs_attention has the same verdict.",
  ],
  words: [FILE],
  flags: {
    seen: {
      kind: "boolean",
      about: "Mark the current dead letters and expiries as seen",
    },
    ...JSON_FLAG,
    ...FIGURES,
    ...NETWORK_FS,
  },
  excludes: [["seen", "json", "prometheus", "check"]],
  examples: [
    { line: "outbox status", about: "The first command when something does not arrive" },
    {
      line: "outbox status --check",
      about: "For cron: silent as long as all is well",
    },
  ],
  exits: [1, 65, 74, 75, 77, 78],
  load: () => import("../commands/status.ts"),
};

const stats: CommandSpec = {
  name: "stats",
  group: "Old names",
  summary: "Print what status prints, for scripts that know this name",
  usage: "stats [--json | --prometheus [FILE] | --check [limits]]",
  about: [
    "Alone it prints what status prints, and exits 0 unless a database cannot be read.",
    ...ABOUT_FIGURES,
    "--check without limits uses --max-age 15m.",
  ],
  words: [FILE],
  flags: { ...JSON_FLAG, ...FIGURES },
  excludes: [["json", "prometheus", "check"]],
  examples: [
    {
      line: "outbox stats --json",
      about: "Depth, oldest due age, rows by status, dead letters by reason",
    },
  ],
  exits: [1, 65, 74, 75, 77, 78],
  load: () => import("../commands/stats.ts"),
};

const web: CommandSpec = {
  name: "web",
  group: GROUP,
  summary: "Watch and change messages in a browser",
  usage: "web [--port N | --socket PATH] [--origin URL] [--open] [--read-only]",
  about: [
    "Serves a page on 127.0.0.1 until Ctrl-C, and prints its address. The page can also retry, cancel, hold, resume and purge. It sends nothing: that needs a runner.",
    "The address holds a secret that is new at each start. A socket has none: whoever may open it may use the page.",
  ],
  words: [],
  flags: {
    port: { kind: "string", value: "N", about: "Listen on this port (a free one)" },
    socket: { kind: "string", value: "PATH", about: "Listen on a socket that only you can open" },
    origin: { kind: "string", value: "URL", about: "The address of the page at a reverse proxy" },
    open: { kind: "boolean", about: "Open the page in a browser" },
    "read-only": { kind: "boolean", about: "Refuse every change" },
    ...NETWORK_FS,
  },
  excludes: [["port", "socket"]],
  examples: [
    { line: "outbox web --open", about: "Look at it now" },
    {
      line: "outbox web --socket web.sock --origin https://example.org/outbox",
      about: "Behind a proxy, which decides who may come",
    },
  ],
  exits: [65, 74, 75, 77, 78],
  load: () => import("../commands/web.ts"),
};

export const LOOK: readonly CommandSpec[] = [status, ls, show, web];
/** Old names of commands, which scripts may still use. */
export const OLD_NAMES: readonly CommandSpec[] = [stats];
