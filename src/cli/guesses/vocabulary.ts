/** The words that users of other programs type, and what outbox calls the same things. */
import { PRIORITY_HINT } from "../../core/priority.ts";
import { RECIPES } from "../../settings/recipes.ts";

export interface Meaning {
  /** A command line without the program's name. Its flags decide which example a hint shows. */
  readonly line: string;
  readonly note?: string | undefined;
  /** Whether the word means just the same, so that a hint may repeat the user's arguments. */
  readonly isSame: boolean;
}

/** Each row lists its words with spaces between them. `hold+rm` stands for `hold rm`. */
type Rows = readonly (readonly [words: string, line: string, note?: string])[];

/**
 * Returns the meanings of each word. `same` has plain synonyms. For a word in `related`, a hint
 * names the command or flag without repeating the user's arguments.
 */
function table(same: Rows, related: Rows): ReadonlyMap<string, readonly Meaning[]> {
  const meanings = [same, related].flatMap((rows) =>
    rows.flatMap(([words, line, note]) =>
      words.split(" ").map((word) => ({ word, line, note, isSame: rows === same })),
    ),
  );
  return Map.groupBy(meanings, ({ word }) => (word.includes("+") ? pair(word.split("+")) : word));
}

/** Returns a key that ignores word order and plurals: `list holds` is `hold list`. */
export function pair(words: readonly string[]): string {
  const singular = words.map((word) => word.replace(/s$/, ""));
  return singular.toSorted().join("+");
}

const LOGS = "a runner logs to stderr, which cron mails and systemd keeps in the journal";
const DAEMON = "a runner stays in the foreground, and a service manager keeps it running";
const STOP = "Ctrl-C, SIGTERM or the service manager stops a runner; a hold pauses delivery";
const COPY = "copies of delivered messages are sent again, unless you add --status pending to ls";
const RESEND = "to send a delivered message again, pipe ls --export ID into enqueue --batch -";
const FLUSH = "messages that have failed wait for their backoff, which outbox retry --failing ends";
const PAUSE = "to pause a schedule, set paused: true on it with outbox config edit";
const UNPAUSE = "to resume a schedule, remove its paused: true with outbox config edit";
const MUTE = "to mute a job, use outbox jobs mute NAME --for DURATION";
const HOLDS = "outbox hold without flags lists the holds";
const RECURRING = "outbox schedules lists recurring messages; for one message, use send --at";
const NEW_SCHEDULE =
  "add a recurring message with outbox config edit, as in " +
  'schedules: { standup: { cron: "30 9 * * 1-5", text: Standup } }';
const JOB_RUNS = "that lists its runs, and outbox show REPORT prints the output of a reported one";
const PACE = "the rate limit for each destination is the setting dispatch.pace, such as 5/s";
const URGENT =
  `${PRIORITY_HINT}, which only orders the queue; ` +
  "for a louder notification, add ?priority=high to the URL of an ntfy route; " +
  "to get past the quiet hours of a destination, use another --to";
const RETRIES = "the settings max_attempts, retry_for and backoff under dispatch control retries";
const TIMEOUT = "the setting dispatch.timeout limits how long an attempt runs";
const TIME_LIMIT = "a job that reaches this limit is reported as failed, with exit code 124";
const NEEDS_KEY = "it needs --dedup-key, which on its own stays taken after the delivery";
const ONE_AT_A_TIME = "the setting dispatch.per_destination limits its simultaneous attempts";
const TUNING = "the settings control concurrency, backoff and logging";
const REQUEST = "a route in the settings describes the request";
const FILTERS = "select messages by ID, or with filters such as --to, --kind and --search";

const SERVICE_NAMES = RECIPES.map(({ name }) => name).join(" ");

const SAME_COMMANDS: Rows = [
  ["notify mail msg say tell", "send"],
  ["add push publish pub put post create new submit produce emit", "enqueue"],
  ["dispatch insert lpush rpush xadd call", "enqueue"],
  ["list ps get queue queues job message messages peek atq mailq lrange", "ls"],
  ["list+message get+message get+job ls+message", "ls"],
  ["inspect describe view cat details explain", "show"],
  ["tail watch follow monitor events", "ls --watch", LOGS],
  ["history who blame", "audit"],
  ["list+job ls+job status+job", "jobs"],
  ["info health healthcheck doctor diagnose debug why count llen summary ping state", "status"],
  ["stats service+status run+status show+status status+outbox runners workers", "status"],
  ["metrics prometheus", "status --prometheus"],
  ["dashboard ui gui serve server admin open flower", "web"],
  ["start up daemon worker work runner consume process service+start run+start", "run"],
  ["flush drain deliver once", "run --once", FLUSH],
  ["wakeup heartbeat nudge", "revive"],
  ["pause suspend block freeze mute disable", "hold"],
  ["unpause unhold release unblock unfreeze unmute continue", "resume"],
  ["hold+remove hold+rm hold+delete hold+cancel hold+clear", "resume"],
  ["requeue redrive", "retry"],
  ["dlq+retry dlq+redrive dlq+replay", "retry --status dead_letter"],
  ["dlq+list dlq+ls", "ls --status dead_letter"],
  ["kill abort revoke unsend discard atrm", "cancel"],
  ["delete del remove rm drop", "purge"],
  ["mv", "move"],
  ["settings conf config+get config+list config+ls config+view config+print", "config show"],
  ["routes destinations config+cat config+dump config+show config+--show", "config show"],
  ["validate check lint verify config+validate config+test config+lint", "config check"],
  ["config+check config+--check", "config check"],
  ["edit config+open config+edit config+--edit", "config edit"],
  ["systemd systemctl service+systemctl", "service systemd"],
  ["launchd launchctl service+launchctl", "service launchd"],
  ["schedule+list schedule+ls schedule+get schedule+show timers list-timers", "schedules"],
  ["schedule+run schedule+trigger schedule+fire", "schedules run"],
  ["upgrade migrate+up db+migrate db+upgrade", "migrate"],
  ["man docs usage commands ? -? -help", "help"],
  ["-v -V -version", "version"],
];

export const COMMANDS = table(SAME_COMMANDS, [
  ["remind reminder in delay later", "send --in DURATION", "--at TIME sets a time"],
  ["execute wrap supervise runitor cronitor chronic deadman overdue", "exec"],
  ["forget disarm job+rm job+remove job+delete", "jobs forget NAME"],
  ["job+log job+output job+history job+run", "jobs NAME", JOB_RUNS],
  ["silence job+pause job+snooze job+silence", "jobs mute NAME --for DURATION"],
  ["at", "send --at TIME"],
  ["import load batch", "enqueue --batch FILE"],
  ["upcoming due next today tomorrow agenda reminders", "ls --due-before TIME"],
  ["head top", "ls --limit N"],
  ["search find grep", "ls --search TEXT"],
  ["logs log journal", "ls --watch", LOGS],
  ["export dump copy cp clone duplicate migrate+--to migrate+--into", "ls --export", COPY],
  ["stop down shutdown halt service+stop run+stop", "hold", STOP],
  ["holds held paused hold+list hold+ls hold+--list hold+show hold+get", "help hold", HOLDS],
  ["restart reload service+restart", "config check", "a runner reloads its settings on SIGHUP"],
  ["resend replay redeliver rerun", "retry ID", RESEND],
  ["postpone snooze defer reschedule", "retry --delay DURATION"],
  ["uncancel undo", "retry ID"],
  ["dequeue", "cancel"],
  ["clear clean cleanup prune gc empty truncate flushall flushdb", "purge --before TIME"],
  ["dlq+purge dlq+clear", "purge --status dead_letter"],
  ["acknowledge complete confirm", "ack"],
  ["snapshot save db+backup", "backup"],
  ["setup configure config+init config+create", "init"],
  ["tmux setup+tmux add+tmux", "init --agents", "with --add, it changes existing settings"],
  ["config+set", "config edit"],
  ["install service+install service+enable", "service cron --install"],
  ["enable", "service cron --install", UNPAUSE],
  ["uninstall service+uninstall service+disable", "service cron --uninstall"],
  ["cron crontab service+crontab", "service cron", "for schedules, see outbox help schedules"],
  ["trigger fire schedule+test schedule+try schedule+send schedule+now", "schedules run NAME"],
  ["schedule+pause schedule+disable schedule+stop schedule+hold", "help schedules", PAUSE],
  ["schedule+resume schedule+enable schedule+unpause schedule+start", "help schedules", UNPAUSE],
  ["schedule every beat schedule+add schedule+create schedule+edit", "help schedules", RECURRING],
  ["schedule+delete schedule+remove schedule+rm schedule+cancel", "help schedules", PAUSE],
  ["webhook webhooks hook http curl", "help webhooks"],
  [`route connect ${SERVICE_NAMES}`, "config route"],
  ["limit rate ratelimit rate-limit throttle pace", "help settings", PACE],
  ["retries attempts backoff", "help settings", RETRIES],
  ["default defaults", "help settings", "defaults in the settings has the kind and to for enqueue"],
  ["db+restore", "help restore"],
  ["duration durations times date", "help time"],
  // Flags whose job another command or a setting does. They match anywhere in the command line, and
  // `--d` also matches `-d`.
  ["run+--d run+--daemon run+--detach run+--background", "help service", DAEMON],
  ["run+--name run+--overdue run+--grace run+--always", "exec"],
  ["run+--exec run+--command run+--cmd enqueue+--exec enqueue+--command enqueue+--cmd", "exec"],
  ["exec+--timeout exec+--time-limit exec+--max-time", "exec -- timeout DURATION CMD", TIME_LIMIT],
  ["web+--d web+--daemon", "help service", DAEMON],
  ["run+--concurrency run+--workers run+--interval run+--log-level", "help settings", TUNING],
  ["enqueue+--backoff enqueue+--retry-delay enqueue+--retry-backoff", "help settings", RETRIES],
  ["enqueue+--timeout enqueue+--expire-in-seconds", "help settings", TIMEOUT],
  ["enqueue+--priority enqueue+--prio enqueue+--urgent", "help settings", URGENT],
  ["send+--priority send+--prio send+--urgent send+--p", "help settings", URGENT],
  ["send+--cron send+--every send+--repeat send+--daily", "help schedules", NEW_SCHEDULE],
  ["send+--url send+--webhook send+--header send+--H", "help webhooks", REQUEST],
  ["enqueue+--cron enqueue+--every enqueue+--repeat", "help schedules", RECURRING],
  ["enqueue+--interval schedules+--cron schedules+--add", "help schedules", RECURRING],
  ["enqueue+--url enqueue+--webhook test+--url", "help webhooks", REQUEST],
  ["enqueue+--header enqueue+--H enqueue+--method enqueue+--X", "help webhooks", REQUEST],
  ["run+--watch run+--follow run+--forever", "run", "a runner keeps running unless it has --once"],
  ["run+--schedule test+--schedule schedules+--test schedules+--run", "schedules run NAME"],
  ["hold+--schedule schedules+--disable schedules+--pause", "help schedules", PAUSE],
  ["retry+--now", "retry ID", "without --delay, a retried message is due at once"],
  ["wake+--in wake+--at wake+--delay", "revive --reset-in DURATION", "a wake is never delayed"],
  ["ls+--count", "status"],
  ["status+--watch status+--follow status+--f status+--w", "ls --watch"],
]);

/** These words mean `exec` if a command follows them after `--`. */
export const WITH_COMMAND = table(
  [],
  [["run start enqueue notify monitor watch job cron check alert report", "exec"]],
);

/** What these commands mean instead when they get a message ID. */
export const WITH_ID = table(
  [["get peek info why status stats state debug log logs history", "show"]],
  [
    ["tail watch follow wait", "show --wait"],
    ["stop", "cancel"],
    ["hold pause", "retry --delay DURATION", "a hold cannot name one message"],
    ["resume unpause unhold release run deliver flush trigger fire", "retry ID"],
  ],
);

/** The hint for a command that gets unexpected arguments, or lacks a required one. */
export const WITH_WORDS: Readonly<Record<string, string>> = {
  hold: `a hold pauses delivery by --to, --kind or --ordering-key; ${PAUSE}; ${MUTE}`,
  resume: `${UNPAUSE}; to unmute a job, use outbox jobs unmute NAME`,
  run: "to run a command, use outbox exec -- CMD; to enqueue a schedule's message now, use outbox schedules run NAME",
  show: "outbox ls finds messages by --to, --kind, --search or --due-before",
  config: "outbox help settings lists the settings, and --config FILE names another file",
  ...Object.fromEntries(["ls", "retry", "cancel", "purge", "move"].map((name) => [name, FILTERS])),
};

/** Flags with which people try to give `send` a file. */
export const FILE_FLAGS = ["f", "file", "text-file", "input", "stdin", "attach", "attachment"];

/** `--text|--note` means the first of these flags that the command has. */
const SAME_FLAGS: Rows = [
  ["to dest destination deliver-to recipient", "--to"],
  ["k type topic event", "--kind"],
  ["m message msg", "--text|--note"],
  ["d data data-raw data-binary payload", "--body"],
  ["f w follow tail", "--watch"],
  ["n", "--limit|--dry-run"],
  ["lines max", "--limit"],
  ["r reverse asc", "--oldest"],
  ["idempotency-key dedup dedupe", "--dedup-key"],
  ["dedup-for dedupe-for dedupe-window", "--dedup-window"],
  ["ok-exit ok-exits ok-exit-code ok-exit-codes ok-code ok-codes", "--ok"],
  ["group-id partition-key order-key", "--ordering-key"],
  ["attempts tries", "--max-attempts"],
  ["at when eta send-at run-at start-after not-before", "--reset-epoch|--not-before|--at"],
  ["in countdown delay", "--reset-in|--delay|--in"],
  ["ttl expire expires expiry expire-in", "--expires-in|--ttl|--for"],
  ["deadline", "--expires-at"],
  ["older-than older", "--before", "the age counts from the last update"],
  ["newer-than newer", "--since"],
  ["state", "--status"],
  ["grep g query contains match", "--search"],
  ["last-error", "--error"],
  ["reason comment why", "--note"],
  ["immediate immediately sync", "--now"],
  ["drain burst oneshot one-shot", "--once"],
  ["dry preview simulate noop", "--dry-run"],
  ["j jsonl ndjson", "--json"],
  ["c conf settings", "--config"],
  ["database database-url dsn", "--db"],
  ["q silent", "--quiet"],
];

/**
 * For a related word, the hint names each listed flag that the command has. A row that lists no
 * flags fits every command, and gives only its note.
 */
export const FLAGS = table(SAME_FLAGS, [
  ["t", "--to|--title|--into|--timeout"],
  ["target channel queue seat", "--to|--into|--timeout"],
  ["name route via", "--kind"],
  ["s b raw content", "--text|--body|--status"],
  ["s", "--title"],
  ["subject", "--title|--text"],
  ["f file input stdin", "--text-file|--body-file|--batch"],
  ["f w follow tail watch wait", "--wait|--now"],
  ["last latest head", "--limit|--since"],
  ["a A all", "--all|--limit 0"],
  ["key id unique fifo", "--dedup-key|--ordering-key"],
  ["job-key job-key-mode", "--on-duplicate replace", NEEDS_KEY],
  ["singleton-key", "--on-duplicate replace|--on-duplicate keep_while_unfinished", NEEDS_KEY],
  ["singleton exclusive", "--on-duplicate keep_while_unfinished", NEEDS_KEY],
  ["singleton-seconds throttle cooldown", "--dedup-window"],
  ["group queue-name", "--to", ONE_AT_A_TIME],
  ["retries retry max-retries", "--max-attempts|--retry-for"],
  ["retry-limit", "--max-attempts", "add 1 for the first attempt"],
  ["at time schedule for in duration", "--delay|--not-before|--in|--at|--for|--until"],
  ["after", "--delay|--not-before|--in|--at|--since"],
  ["timeout", "--expires-in|--ttl|--for"],
  ["due due-by due-in due-at upcoming next today tomorrow", "--due-before"],
  ["until by keep", "--due-before|--before|--expires-at"],
  ["from sender", "--since|--emitter-role"],
  ["now", "--once"],
  ["o output format fmt", "--json|--prometheus"],
  ["p port bind address addr", "--port|--host|--listen"],
  ["append merge update", "--add"],
  ["q silent quiet", "", "this command has no quiet mode"],
  ["tz", "", "the environment variable TZ sets the time zone"],
  ["y yes confirm", "", "no command asks for confirmation"],
  ["v vv verbose debug", "", "the setting log.level controls what a runner logs"],
]);
