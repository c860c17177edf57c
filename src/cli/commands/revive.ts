/**
 * `outbox revive`: enqueues a heartbeat for each seat, once per epoch
 * (docs/decisions.md#heartbeats).
 */
import { OutboxError } from "../../core/errors.ts";
import { inheritedOrigin } from "../../core/origin.ts";
import { checkRequest } from "../../core/request.ts";
import { DEFAULT_REVIVAL_TTL_S, revivalRequests, type RevivalTerms } from "../../core/revival.ts";
import { policyFor } from "../../settings/settings.ts";
import type { Args } from "../args.ts";
import { lenientSettings } from "../context.ts";
import type { Io } from "../io.ts";
import { maxAttempts } from "../request.ts";
import { submit } from "../submit.ts";
import { delayS, duration, exactText, notUtf8, startTime, time } from "../values.ts";

export async function run(args: Args, io: Io): Promise<number> {
  if (args.words.some((seat) => seat.includes("\ufffd"))) throw notUtf8("a seat", "convert it");
  const terms = {
    resetEpoch: resetEpoch(args, io),
    ttlS: ttlS(args),
    text: exactText(args, "text"),
    ackRequired: args.on("ack") ? true : undefined,
    maxAttempts: maxAttempts(args),
    notBefore: startTime(args, io),
  };
  checkExpiry(args, terms);
  const origin = inheritedOrigin(io.env);
  const heartbeats = revivalRequests(args.words, terms);
  const { settings } = await lenientSettings(args, io);
  const requests = heartbeats.map((heartbeat) => {
    const policy = policyFor(settings, heartbeat.kind) ?? settings.dispatch.default;
    const checked = checkRequest(
      { ...heartbeat, ...origin },
      { payloadBytes: settings.limits.payloadBytes, maxAttempts: policy.maxAttempts },
    );
    return { ...checked, delay_s: delayS(args) };
  });
  return submit(requests, { args, io, settings });
}

/** @throws OutboxError `usage` if the heartbeats would expire before their first attempt */
function checkExpiry(args: Args, { resetEpoch: reset, ttlS, notBefore }: RevivalTerms): void {
  if (notBefore === undefined || reset === 0 || reset + ttlS > notBefore) return;
  const start = args.text("delay") === undefined ? "not-before" : "delay";
  throw new OutboxError(
    "usage",
    `--reset-epoch and --ttl end the heartbeats before --${start} lets them begin`,
    "an expiry lies after the first attempt",
  );
}

function resetEpoch(args: Args, io: Io): number {
  const epoch = time(args, "reset-epoch", io);
  if (epoch !== undefined) return epoch;
  throw new OutboxError("usage", "revive needs --reset-epoch", "see outbox revive --help");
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
