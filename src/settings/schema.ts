/**
 * Every setting with its type, the sentence that explains it, and its default as a person would
 * write it. The reference in the documentation, the file that `init` writes and the JSON Schema are
 * printed from here.
 */
import * as v from "valibot";
import { DEFAULT_BACKOFF, DEFAULT_MAX_ATTEMPTS, MAX_ATTEMPTS_LIMIT } from "../core/backoff.ts";
import { STDIN_CONTENTS } from "../core/command.ts";
import { formatDuration, MAX_DURATION_MS } from "../core/duration.ts";
import { DEFAULT_LIMITS } from "../core/request.ts";
import { named, section } from "./kinds.ts";
import { duration, exitCodes, formatSize, fraction, size, whole } from "./numbers.ts";
import { ALERT_STATUSES, LOG_FORMATS, LOG_LEVELS } from "./settings.ts";
import { template } from "./template.ts";
import { database, destination, environment, oneOf } from "./texts.ts";

const DAY_MS = 86_400_000;
const MIB = 1_048_576;

// Timers of 2^31 ms and more fire at once, so these durations stay below that.
const timer = (minMs: number) => duration({ minMs, maxMs: DAY_MS });
const wait = () => duration({ minMs: 0, maxMs: 365 * DAY_MS });
const age = () => duration({ minMs: 0, maxMs: MAX_DURATION_MS });

type Piped = v.GenericSchema & { readonly pipe: readonly unknown[] };

interface Notes {
  /** An example to show in place of the default. */
  readonly example?: string;
  /** The default in words, if the schema does not fill it in. */
  readonly unset?: string;
}

/**
 * Makes a setting that may be left out. Without `byDefault` it is then missing. The sentence goes
 * into the existing pipe, because a pipe around each pipe costs a millisecond.
 */
function setting<S extends Piped, const D extends v.Default<S, undefined> = undefined>(
  type: S,
  sentence: string,
  byDefault?: D,
  notes: Notes = {},
): v.OptionalSchema<S, D> {
  const about = [v.description(sentence), v.metadata({ ...notes })];
  return v.optional({ ...type, pipe: [...type.pipe, ...about] }, byDefault as D);
}

/** Returns the same setting with a default. */
function withDefault<S extends Piped, const D extends v.Default<S, undefined>>(
  { wrapped }: v.OptionalSchema<S, undefined>,
  byDefault: D,
): v.OptionalSchema<S, D> {
  return v.optional(wrapped, byDefault);
}

// The settings that `dispatch` and each of its routes share.
const notifyTemplate = setting(
  template(),
  "The command that delivers, and its arguments. An element that is exactly a placeholder is replaced.",
  undefined,
  { example: '[notify-seat, --, "{deliver_to}"]' },
);
const stdin = setting(
  oneOf(STDIN_CONTENTS),
  "What the command beside it reads on stdin: body, the JSON object of the message; text, the text in it. Left out: the envelope, or nothing beside {payload}, {body} or {text}.",
  undefined,
  { example: "text" },
);
const timeout = setting(
  timer(1),
  "How long the command may run before it is ended and counted as failed.",
);
const attempts = whole({ min: 1, max: MAX_ATTEMPTS_LIMIT });
const ATTEMPTS = "Sends until a dispatch is given up. Not together with retry_for.";
const retryFor = setting(
  duration({ minMs: 1, maxMs: MAX_DURATION_MS }),
  "In place of max_attempts: as many attempts as the backoff needs for this time.",
  undefined,
  { example: "3d" },
);
const base = setting(
  wait(),
  "Wait after the first failure, before doubling. After attempt n: base * 2^n, spread, at most max.",
);
const max = setting(wait(), "Longest wait between two attempts; not below base.");
const jitter = setting(
  fraction(),
  "Share by which each wait is spread at random, so that rows do not return in step.",
);
const permanentExitCodes = setting(
  exitCodes(),
  "Exit codes after which trying again is pointless: the dispatch is dead at once.",
);
const env = setting(
  environment(),
  "Added to the command's environment. PATH here finds the command. Not OUTBOX_*.",
  undefined,
  { example: "{ PATH: /usr/local/bin:/usr/bin:/bin }" },
);

const route = setting(
  section({
    notify_template: notifyTemplate,
    stdin,
    timeout,
    max_attempts: setting(attempts, ATTEMPTS),
    retry_for: retryFor,
    backoff: setting(
      section({ base, max, jitter }),
      "Waits between attempts; what is not set here comes from dispatch.backoff.",
    ),
    permanent_exit_codes: permanentExitCodes,
    env,
  }),
  "How one kind is sent; what is not set here comes from dispatch.",
).wrapped;

const dispatch = section({
  notify_template: notifyTemplate,
  stdin,
  timeout: withDefault(timeout, "10s"),
  // There is no default here, because `attemptsOf` must see which of the two settings the file has.
  max_attempts: setting(attempts, ATTEMPTS, undefined, { unset: String(DEFAULT_MAX_ATTEMPTS) }),
  retry_for: retryFor,
  backoff: setting(
    section({
      base: withDefault(base, formatDuration(DEFAULT_BACKOFF.baseMs)),
      max: withDefault(max, formatDuration(DEFAULT_BACKOFF.maxMs)),
      jitter: withDefault(jitter, DEFAULT_BACKOFF.jitter),
    }),
    "Waits between attempts.",
    {},
  ),
  concurrency: setting(
    whole({ min: 1, max: 1_024 }),
    "Commands that run at once, per runner, over all databases.",
    8,
  ),
  per_destination: setting(
    whole({ min: 1, max: 1_024 }),
    "Commands that run at once for one destination of one database, over all runners.",
    4,
  ),
  pace: setting(
    timer(0),
    "Least time between two starts for one destination of one database, over all runners. run --once takes as long as that needs.",
    "0s",
  ),
  permanent_exit_codes: withDefault(permanentExitCodes, []),
  on_config_error: setting(
    oneOf(["wait", "fail"]),
    "When the command is missing or cannot be executed. wait: nothing is spent; fail: a failed attempt.",
    "wait",
  ),
  circuit: setting(
    section({
      failures: setting(
        whole({ min: 0, max: 1_000_000 }),
        "Failures in a row that open a destination's circuit; 0 turns it off.",
        5,
      ),
      cooldown: setting(timer(1), "How long an open circuit lets nothing through.", "1m"),
    }),
    "Stops sending to a destination that keeps failing.",
    {},
  ),
  env: withDefault(env, {}),
  routes: setting(
    // Null stays null: the kind is left to other runners.
    named(v.nullable(route), (name) =>
      /^$|\0/.test(name) ? "is no kind; a kind is text without NUL" : null,
    ),
    "Per kind: any of notify_template with its stdin, timeout, max_attempts or retry_for, backoff, permanent_exit_codes, env. null leaves the kind to other runners.",
    {},
    {
      example:
        '{ revival_ping: { notify_template: [tmux-ping, --, "{deliver_to}"], timeout: 30s } }',
    },
  ),
});

/** The whole settings file. */
export const FILE = section({
  database: setting(
    database(),
    "A file, or postgres://USER@HOST/DB. A relative path starts beside this file.",
    undefined,
    {
      example: "~/.local/state/outbox/outbox.db",
      unset: "$XDG_STATE_HOME/outbox/outbox.db, else ~/.local/state/outbox/outbox.db",
    },
  ),
  sources: setting(
    named(
      setting(database(), "The database of this name: a file, or postgres://USER@HOST/DB.").wrapped,
      wrongSource,
    ),
    "More databases, by name. The one above is called default.",
    {},
    { example: "{ shop: /srv/shop/state.db }" },
  ),
  dispatch: setting(dispatch, "How dispatches are sent.", {}),
  run: setting(
    section({
      interval: setting(timer(10), "Longest time between two looks at the database.", "30s"),
      shutdown_grace: setting(
        timer(0),
        "How long running commands may take to finish when the runner is told to stop.",
        "10s",
      ),
    }),
    "The runner.",
    {},
  ),
  alerts: setting(
    section({
      to: setting(
        destination(),
        "Gets a message of kind dead_letter when another message has died: at most two an hour.",
        undefined,
        { example: "me" },
      ),
      on: setting(
        v.pipe(
          v.array(oneOf(ALERT_STATUSES)),
          v.metadata({
            settingType: {
              words: "a list of statuses",
              json: { type: "array", items: { enum: ALERT_STATUSES } },
            },
          }),
        ),
        "Statuses that trigger an alert: dead_letter, expired or both.",
        ["dead_letter"],
        { example: "[dead_letter, expired]" },
      ),
    }),
    "Who is told.",
    {},
  ),
  retention: setting(
    section({
      delivered: setting(
        age(),
        "Age at which delivered and acknowledged dispatches are deleted; 0 keeps for ever.",
        "7d",
      ),
      dead_letter: setting(
        age(),
        "Age at which dead and expired dispatches are deleted; 0 keeps for ever.",
        "30d",
      ),
      inbox: setting(
        age(),
        "Age at which a consumer's record of handled messages is deleted; 0 keeps for ever.",
        "30d",
      ),
    }),
    "How long finished work is kept, counted from its last move.",
    {},
  ),
  limits: setting(
    section({
      payload: setting(
        size({ min: 1, max: 256 * MIB }),
        "Largest body that is accepted.",
        formatSize(DEFAULT_LIMITS.payloadBytes),
      ),
      output: setting(
        size({ min: 0, max: 64 * MIB }),
        "How much of a command's output is kept, beginning and end together.",
        "8KiB",
      ),
    }),
    "Sizes.",
    {},
  ),
  log: setting(
    section({
      level: setting(
        oneOf(LOG_LEVELS),
        "What run tells; run --once and other commands say warnings only.",
        "info",
      ),
      format: setting(oneOf(LOG_FORMATS), "How it tells it.", "text"),
    }),
    "What the runner says on stderr.",
    {},
  ),
});

/** The settings as in the file, with defaults. Paths and routes are not resolved yet. */
export type File = v.InferOutput<typeof FILE>;
export type Route = v.InferOutput<typeof route>;

function wrongSource(name: string): string | null {
  if (name === "default") return "is the name of database itself; choose another";
  return /^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$/.test(name)
    ? null
    : "is no name for a source; use letters, digits, '_', '-' and '.', at most 64";
}
