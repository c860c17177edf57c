/** The words that users of other programs type, and what outbox calls the same things. */
import { PRIORITY_HINT } from "../../core/priority.ts";

/** A command line without the program's name, and what to say about it. */
export interface Meaning {
  /** The part in brackets applies only if the user selected nothing. */
  readonly line: string;
  readonly note?: string | undefined;
}

type Rows = readonly (readonly [words: string, line: string, note?: string])[];

/** Each row lists its words with spaces between them. `+` joins two words that are typed apart. */
function table(rows: Rows): ReadonlyMap<string, Meaning> {
  return new Map(
    rows.flatMap(([words, line, note]) =>
      words.split(" ").map((word) => [word.replace("+", " "), { line, note }] as const),
    ),
  );
}

const LOGS = "a runner logs to stderr, which cron mails and systemd keeps in the journal";
const DAEMON = "a runner stays in the foreground, and a service manager keeps it running";
const STOP = "Ctrl-C, SIGTERM or the service manager stops a runner; a hold pauses delivery";
export const FAILING = "for messages that are still being retried, use --failing instead";
export const COPY =
  "copies of delivered messages are sent again, unless you add --status pending to ls";
const FLUSH = "messages that have failed wait for their backoff, which outbox retry --failing ends";

export const COMMANDS = table([
  ["send add push publish pub put post create new submit produce emit notify mail", "enqueue"],
  ["remind dispatch insert lpush rpush xadd call", "enqueue"],
  ["at", "enqueue --not-before"],
  ["in delay", "enqueue --delay"],
  ["import load batch", "enqueue --batch"],
  ["list ps get queue queues jobs messages peek atq mailq lrange head", "ls"],
  ["inspect describe view cat details explain", "show"],
  ["search find grep", "ls --search"],
  ["logs log journal", "ls --watch", LOGS],
  ["tail watch follow monitor top events", "ls --watch", LOGS],
  ["export dump", "ls --export"],
  ["copy cp clone duplicate", "ls --export", COPY],
  ["history who blame", "audit"],
  ["info health healthcheck doctor diagnose debug why count llen summary ping state", "status"],
  ["service+status run+status show+status status+outbox runners workers", "status"],
  ["metrics prometheus", "status --prometheus"],
  ["dashboard ui gui serve server admin open flower", "web"],
  ["start up daemon worker work runner consume process service+start run+start", "run"],
  ["flush drain deliver once", "run --once", FLUSH],
  ["wakeup heartbeat nudge", "revive"],
  ["stop down shutdown halt service+stop run+stop", "hold [--all]", STOP],
  ["restart reload service+restart", "config check", "a runner reloads its settings on SIGHUP"],
  ["pause suspend block freeze mute disable", "hold [--all]"],
  ["unpause unhold release unblock unfreeze unmute continue hold+remove", "resume [--all]"],
  ["remove+hold rm+hold delete+hold cancel+hold clear+holds", "resume [--all]"],
  ["holds hold+list hold+ls hold+--list list+holds ls+holds get+holds show+holds", "hold"],
  ["resend replay redeliver requeue redrive rerun", "retry [--status dead_letter --dry-run]"],
  ["dlq+retry dlq+redrive dlq+replay", "retry [--status dead_letter]"],
  ["dlq+purge dlq+clear", "purge [--status dead_letter --dry-run]"],
  ["postpone snooze defer reschedule", "retry --delay 1h"],
  ["kill abort revoke unsend dequeue discard atrm", "cancel [--all --dry-run]"],
  ["delete del remove rm drop clear clean cleanup prune gc empty", "purge [--all --dry-run]"],
  ["truncate flushall flushdb", "purge [--all --dry-run]"],
  ["mv", "move"],
  ["acknowledge complete confirm", "ack"],
  ["setup configure", "init"],
  ["settings conf config+get config+list config+ls config+view config+print", "config show"],
  ["routes destinations config+cat config+dump show+config get+config", "config show"],
  [
    "validate check lint verify config+validate config+test config+lint check+config",
    "config check",
  ],
  ["edit config+set config+open edit+config", "config edit"],
  ["config+--show config+--list", "config show"],
  ["config+--check", "config check"],
  ["config+--edit", "config edit"],
  ["config+init config+create", "init"],
  ["install enable", "service [cron]"],
  ["service+install service+enable", "service [cron] --install"],
  ["uninstall service+uninstall service+disable", "service [cron] --uninstall"],
  ["cron crontab", "service cron", "for recurring messages, see outbox help schedules"],
  ["systemd systemctl service+systemctl", "service systemd"],
  ["launchd launchctl service+launchctl", "service launchd"],
  ["service+crontab", "service cron"],
  ["schedule+list schedule+ls schedules+list schedules+ls timers list-timers", "schedules"],
  ["list+schedules ls+schedules get+schedules show+schedules", "schedules"],
  [
    "schedule every beat schedules+add schedules+create",
    "help schedules",
    "to send one message later, use enqueue --delay or --not-before",
  ],
  ["webhook webhooks hook http curl slack", "help webhooks"],
  [
    "limit rate ratelimit rate-limit throttle pace",
    "help settings",
    "the rate limit for each destination is the setting dispatch.pace, such as 5/s",
  ],
  [
    "retries attempts backoff",
    "help settings",
    "the settings max_attempts, retry_for and backoff under dispatch control retries",
  ],
  ["upgrade migrate+up db+migrate db+upgrade", "migrate"],
  ["snapshot save db+backup", "backup"],
  ["restore", "help backup"],
  ["duration durations times date", "help time"],
  ["man docs usage commands ? -? -help", "help"],
  ["-v -V -version", "version"],
]);

/** What these commands mean instead when they get a message ID. */
export const WITH_ID = table([
  ["get peek info why status stats state debug log logs history", "show"],
  ["tail watch follow wait", "show --wait delivered"],
  ["stop", "cancel"],
  ["hold pause", "retry --delay 1h", "a hold cannot name one message, but retry can postpone it"],
  ["resume unpause unhold release run deliver flush", "retry"],
]);

/** These may mean a delivered message, which `retry` refuses. */
export const RESENDING: ReadonlySet<string> = new Set(["resend", "replay", "redeliver", "rerun"]);

/** Words that other programs need before or after the verb: `get messages`, `job list`. */
export const NOUN = /^(?:messages?|msgs?|jobs?|tasks?|queues?)$/;

/** Things other than messages. `delete schedule` does not name a destination. */
export const OTHER_NOUN =
  /^(?:holds?|schedules?|cron|config|service|history|logs?|audit|last|latest)$/;

/** Words for a group of messages, typed as a command, a flag, a status or an argument. */
export const STATES = table([
  ["failed failures errors error", "--status dead_letter", FAILING],
  ["dead dlq dead-letter dead-letters dead_letter dead_letters deadletter", "--status dead_letter"],
  ["failing retrying stuck", "--failing"],
  ["scheduled delayed", "--scheduled"],
  ["pending waiting queued unsent", "--status pending"],
  ["delivering active running", "--status delivering"],
  ["delivered sent done completed", "--status delivered"],
  ["expired", "--status expired"],
  ["cancelled canceled", "--status cancelled"],
  ["acked", "--status acked"],
]);

/**
 * Flags, and their candidates with `|` between them. The first that the command has is meant. A
 * candidate may have a value, or be an argument such as DEST. An empty one drops the flag.
 */
export const FLAGS = table([
  ["to dest destination deliver-to recipient target channel queue seat", "to|DEST|SEAT"],
  ["t", "to|timeout|DEST"],
  ["k type topic event name route", "kind"],
  ["m message msg subject content", "text|note"],
  ["s", "status|text"],
  ["d data data-raw data-binary payload raw b", "body"],
  ["file input", "body-file|FILE"],
  ["f", "watch|wait=delivered|body-file|"],
  ["stdin", "text-file=-"],
  ["w follow tail", "watch|wait=delivered"],
  ["watch", "wait=delivered"],
  ["n", "limit|dry-run"],
  ["lines max last head", "limit"],
  ["a A all", "all|limit=0"],
  ["r reverse asc", "oldest"],
  ["key idempotency-key dedup dedupe singleton-key unique", "dedup-key|ordering-key"],
  ["id", "ID|dedup-key"],
  ["group group-id fifo partition-key order-key", "ordering-key"],
  ["retries retry attempts max-retries retry-limit tries", "max-attempts"],
  ["at when eta send-at run-at start-after time schedule", "reset-epoch|not-before|until"],
  ["in countdown", "reset-in|delay|for"],
  ["after", "delay|since"],
  ["for duration", "for|delay"],
  ["ttl expire expires expiry expire-in timeout", "expires-in|ttl|for"],
  ["deadline", "expires-at"],
  ["older-than older until keep", "before", "the age counts from the last update"],
  ["newer-than newer", "since"],
  ["from sender", "since|emitter-role"],
  ["state", "status"],
  ["grep g query contains match", "search"],
  ["reason comment why", "note"],
  ["immediate immediately sync wait", "now"],
  ["drain burst oneshot one-shot", "once"],
  ["now", "once|"],
  ["dry preview simulate noop", "dry-run"],
  ["j jsonl ndjson", "json"],
  ["o output out", "FILE"],
  ["p port", "port|listen"],
  ["bind address addr", "host|listen"],
  ["c conf settings", "config"],
  ["database database-url dsn", "db"],
  ["q silent quiet", "quiet|", "this command has no quiet mode"],
  ["y yes confirm", "", "no command asks for confirmation"],
  ["v vv verbose debug", "", "the setting log.level controls what a runner logs"],
  ["l long wide no-pager no-color", ""],
]);

/** Flags of `COMMAND --FLAG` whose work is done elsewhere. */
export const ELSEWHERE = table([
  ["run+d run+daemon run+detach run+background web+d web+daemon", "help service", DAEMON],
  [
    "run+concurrency run+workers run+interval run+log-level enqueue+backoff enqueue+retry-delay",
    "help settings",
    "the settings control concurrency, backoff and logging",
  ],
  ["enqueue+priority enqueue+prio enqueue+urgent", "help settings", PRIORITY_HINT],
  [
    "enqueue+cron enqueue+every enqueue+repeat enqueue+interval schedules+cron",
    "help schedules",
    "recurring messages are settings",
  ],
  [
    "enqueue+url enqueue+webhook enqueue+header enqueue+H enqueue+X enqueue+method test+url",
    "help webhooks",
    "a route in the settings describes the request",
  ],
  ["run+watch run+follow run+forever", "run", "a runner keeps running unless it has --once"],
  [
    "migrate+to migrate+into",
    "help ls",
    "migrate upgrades the schema; ls --export copies messages, and move transfers them",
  ],
  ["ls+count", "status"],
  ["status+watch status+follow status+f status+w", "ls --watch"],
]);

/** Flags that say the same with a duration and with a time. */
export const DURATION_AND_TIME = [
  ["delay", "not-before"],
  ["expires-in", "expires-at"],
  ["for", "until"],
  ["reset-in", "reset-epoch"],
] as const;
