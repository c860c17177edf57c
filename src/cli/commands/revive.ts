/**
 * `outbox revive`: enqueues a heartbeat for each seat, once per epoch
 * (docs/decisions.md#heartbeats).
 */
import { defineCommand } from "citty";
import { enqueue } from "../../app/enqueue.ts";
import { lenientSettings } from "../../app/settings.ts";
import { notUtf8 } from "../../app/values.ts";
import { OutboxError } from "../../core/errors.ts";
import { inheritedOrigin } from "../../core/origin.ts";
import { type CheckedRequest, checkRequest } from "../../core/request.ts";
import { DEFAULT_REVIVAL_TTL_S, revivalRequests, type RevivalTerms } from "../../core/revival.ts";
import { policyFor } from "../../settings/settings.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { ACK_FLAG, ENQUEUE_OUTPUT, NETWORK_FS } from "../args/flags.ts";
import { maxAttempts } from "../args/request.ts";
import { delayS, duration, durationS, freeText, startTime, time } from "../args/values.ts";
import { printEnqueued } from "../screens/enqueued.ts";
import type { Io } from "../terminal/io.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "revive",
    group: "Send",
    description: "Store one heartbeat for each seat",
    usage: "revive SEAT... --reset-epoch T [flags]",
    details: [
      "One revival_ping a seat, sent when its limit is lifted, once for each such time: calling it again changes nothing. Prints one id a seat, in the order given.",
      "Its origin is that of the environment: $OUTBOX_TENANT_ID, $OUTBOX_USER_ID, $OUTBOX_USER_ROLES, $OUTBOX_CORRELATION_ID.",
    ],
    excludes: [
      ["quiet", "json"],
      ["delay", "not-before"],
      ["reset-epoch", "reset-in"],
    ],
    examples: [
      {
        line: "outbox revive seat-1 seat-2 --reset-epoch 18:00",
        description: "Two seats whose limit is lifted at six",
      },
      {
        line: "outbox revive seat-1 --reset-epoch 1767225600 --text 'go on'",
        description: "The time as an agent says it, and a word for it",
      },
      {
        line: "outbox revive seat-1 --reset-in 5h --replace",
        description: "Move the seat's ping to five hours from now",
      },
    ],
    exits: [65, 74, 75, 77, 78],
  },
  args: {
    SEAT: { type: "positional", description: "Destination to keep alive", max: Infinity },
    "reset-epoch": {
      type: "string",
      valueHint: "T",
      description:
        "When the limit is lifted; 0 if not known: sent at once, but only once while it is kept",
    },
    "reset-in": {
      type: "string",
      valueHint: "D",
      description: "Time until the reset, instead of --reset-epoch",
    },
    replace: {
      type: "boolean",
      description: "Withdraw the seat's other waiting pings: its reset time has moved",
    },
    text: {
      type: "string",
      valueHint: "TEXT",
      description: "What the seat is told; one that is stored already keeps its text",
      allowEmpty: true,
    },
    ttl: {
      type: "string",
      valueHint: "D",
      description: "Do not send once this long has passed since then (1h)",
      group: "Time",
    },
    delay: {
      type: "string",
      valueHint: "D",
      description: "Send after this long, and not at the reset; 0: at once",
      group: "Time",
    },
    "not-before": {
      type: "string",
      valueHint: "T",
      description: "Send from this time on, and not at the reset",
      group: "Time",
    },
    ack: ACK_FLAG,
    "max-attempts": {
      type: "string",
      valueHint: "N",
      description: "Send at most this often",
      group: "Bounds",
    },
    ...ENQUEUE_OUTPUT,
    ...NETWORK_FS,
  },
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  if (args.words.some((seat) => seat.includes("\ufffd"))) throw notUtf8("a seat", "convert it");
  const terms = {
    resetEpoch: resetEpoch(args, io),
    ttlS: ttlS(args),
    text: freeText(args, "text", io),
    ackRequired: args.on("ack") ? true : undefined,
    maxAttempts: maxAttempts(args),
    notBefore: startTime(args, io),
  };
  checkExpiry(args, terms);
  const origin = inheritedOrigin(io.env);
  const heartbeats = revivalRequests(args.words, terms);
  const context = contextOf(args, io);
  const { settings } = await lenientSettings(context);
  const requests = heartbeats.map((heartbeat): CheckedRequest => {
    const policy = policyFor(settings, heartbeat.kind) ?? settings.dispatch.default;
    const checked = checkRequest(
      { ...heartbeat, ...origin },
      { payloadBytes: settings.limits.payloadBytes, maxAttempts: policy.maxAttempts },
    );
    return {
      ...checked,
      ...relativeTimes(args, terms),
      replaces: args.on("replace") ? "seat" : undefined,
    };
  });
  const input = { requests, allowNetworkFs: args.on("allow-network-fs") };
  return printEnqueued(await enqueue(context, settings, input), { args, io, settings });
}

/** The times that were given as durations. A database server adds them to its own clock. */
function relativeTimes(args: Args, terms: RevivalTerms): Partial<CheckedRequest> {
  const resetInS = durationS(args, "reset-in");
  return {
    delay_s: terms.notBefore === undefined ? resetInS : delayS(args),
    expires_in_s: resetInS === undefined ? undefined : resetInS + terms.ttlS,
  };
}

/** @throws OutboxError `usage` if the heartbeats would expire before their first attempt */
function checkExpiry(args: Args, { resetEpoch: reset, ttlS, notBefore }: RevivalTerms): void {
  if (notBefore === undefined || reset === 0 || reset + ttlS > notBefore) return;
  const start = args.text("delay") === undefined ? "not-before" : "delay";
  const flag = args.text("reset-in") === undefined ? "reset-epoch" : "reset-in";
  throw new OutboxError(
    "usage",
    `--${flag} and --ttl end the heartbeats before --${start} lets them begin`,
    "an expiry lies after the first attempt",
  );
}

function resetEpoch(args: Args, io: Io): number {
  const epoch = time(args, "reset-epoch", io);
  if (epoch !== undefined) return epoch;
  const inS = durationS(args, "reset-in");
  // The body and the dedup key carry whole seconds. Rounding up never wakes a seat early.
  if (inS !== undefined) return (inS === 0 ? Math.floor : Math.ceil)(io.clock.now() + inS);
  throw new OutboxError(
    "usage",
    "revive needs --reset-epoch or --reset-in",
    "see outbox revive --help",
  );
}

function ttlS(args: Args): number {
  const ttlMs = duration(args, "ttl");
  if (ttlMs === undefined) return DEFAULT_REVIVAL_TTL_S;
  if (ttlMs > 0) return ttlMs / 1_000;
  throw new OutboxError(
    "usage",
    `--ttl ${args.text("ttl")} ends the heartbeats before they begin`,
    "write more than 0, for example 1h",
  );
}
