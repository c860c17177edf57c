/** Wakes the agent in a tmux pane, and schedules the next ping if the agent is limited again. */
import { OutboxError } from "../core/errors.ts";
import { errorText } from "../core/format.ts";
import { inheritedOrigin } from "../core/origin.ts";
import { checkRequest } from "../core/request.ts";
import { withBody } from "../core/envelope.ts";
import { DEFAULT_REVIVAL_TTL_S, REVIVAL_KIND, revivalRequests } from "../core/revival.ts";
import { formatTime, type Reset } from "../core/time.ts";
import { policyFor, type Settings } from "../settings/settings.ts";
import { latestNotice, newNotice, type Notice } from "../transport/tmux/notices.ts";
import { Pane, unlessRefused } from "../transport/tmux/pane.ts";
import { Typist } from "../transport/tmux/typist.ts";
import type { Context } from "./context.ts";
import { databaseOf } from "./databases.ts";
import { createOptions, withStore } from "./open.ts";
import { lenientSettings } from "./settings.ts";
import { readReset } from "./values.ts";

/** How long an agent has to answer a ping with a limit notice. */
const WATCH_MS = 5_000;
/** When to ping again if a new notice names a time that has passed, or none. */
const AGAIN_S = { passed: 300, unknown: 900 };
/** The pane option that keeps the time of a notice, because "in 2h" changes with every reading. */
const NOTICE = "@outbox-notice";

export interface Woken {
  /** Set if the agent did not take the ping, because it is still limited. */
  readonly failure: OutboxError | null;
  /** Set if the agent is limited again: when the next ping is due, also in words. */
  readonly limit: { readonly until: number; readonly note: string } | null;
}

/** @throws OutboxError `no` */
export async function wake(context: Context, target: string, text: string): Promise<Woken> {
  const pane = new Pane(target, context.env);
  const typist = new Typist(pane, text, context.clock);
  const { isTaken, screen } = await typist.submit(context.env["OUTBOX_ID"] ?? "");
  if (isTaken) await context.clock.sleep(WATCH_MS);
  const after = unlessRefused(() => pane.capture());
  const notice = isTaken ? after && newNotice(screen, after, text) : latestNotice(screen.rows);
  const named = unlessRefused(() => resetOf(notice, context));
  const until = named && named.epochS + named.slackS > context.clock.now() ? named : null;
  // Without a later time, the retries of a ping that was not taken serve better than another ping.
  if (isTaken ? notice === null : until === null)
    return {
      failure: isTaken ? null : pane.failure("the agent is still at its limit"),
      limit: null,
    };
  const waitS = named === null ? AGAIN_S.unknown : AGAIN_S.passed;
  const reset = until ?? { epochS: Math.ceil(context.clock.now() + waitS), slackS: 0 };
  const due = reset.epochS + reset.slackS;
  const scheduled = await pingAgain(context, { target, text, reset, isTaken }).catch(
    (error: unknown) => {
      throw pane.failure(
        `the agent is limited again, and no ping could be scheduled: ${errorText(error)}`,
      );
    },
  );
  remember(pane, notice, scheduled ?? reset);
  const note = `the agent is limited again; ${scheduled ? "another ping is" : "the ping is"} due at ${formatTime(due, context.zone)}`;
  return { failure: isTaken ? null : pane.failure(note), limit: { until: due, note } };
}

/** Returns the reset of the scheduled ping; null if the current one can wait for the time itself. */
async function pingAgain(
  context: Context,
  {
    target,
    text,
    reset,
    isTaken,
  }: { target: string; text: string; reset: Reset; isTaken: boolean },
): Promise<Reset | null> {
  const { settings } = await lenientSettings({ ...context, skipsSchedules: true });
  const options = createOptions(databaseOf(context, settings), context, true);
  return withStore(options, context, async (store) => {
    const id = context.env["OUTBOX_ID"];
    const row = id === undefined ? undefined : (await store.find({ id }))?.row;
    const expiry = row?.expires_at ?? Infinity;
    if (!isTaken && expiry > reset.epochS + reset.slackS) return null;
    const { reset_epoch: was } = Object(row && withBody(row).body) as { reset_epoch?: number };
    const ttlS = Math.max(DEFAULT_REVIVAL_TTL_S, expiry < Infinity && was ? expiry - was : 0);
    const kind = row?.kind ?? REVIVAL_KIND;
    const { maxAttempts } = policyFor(settings, kind) ?? settings.dispatch.default;
    // A hook may have scheduled this time already. If that ping is over, its key would suppress ours.
    for (let resetEpoch = reset.epochS; ; resetEpoch++) {
      const ping = { resetEpoch, marginS: reset.slackS, ttlS, text };
      const requests = revivalRequests([row?.deliver_to ?? target], ping).map((request) =>
        checkRequest(
          { ...request, ...inheritedOrigin(context.env), kind },
          { payloadBytes: settings.limits.payloadBytes, maxAttempts },
        ),
      );
      const [answer] = await store.enqueue(requests);
      if (answer?.status === "pending") return { ...reset, epochS: resetEpoch };
    }
  });
}

/**
 * Returns the reset time in the latest notice of a seat's pane, the same one at every call.
 * @throws OutboxError `no`, `usage`
 */
export function resetInPane(
  context: Context,
  settings: Settings,
  seat: string,
  lateS: number,
): Reset {
  const pane = new Pane(seat, { ...context.env, ...policyFor(settings, REVIVAL_KIND)?.env });
  const notice = latestNotice(pane.capture().rows);
  const [mark, epochS, slackS] = pane.format(`#{${NOTICE}}`).split(" ");
  if (notice?.mark === mark) return { epochS: Number(epochS), slackS: Number(slackS) };
  const reset = resetOf(notice, context, lateS);
  remember(pane, notice, reset);
  if (reset !== null) return reset;
  const what =
    notice === null ? "shows no rate limit notice" : "has a rate limit notice without a time";
  throw new OutboxError("no", `tmux ${seat}: the pane ${what}`, "use --reset-in or --reset-epoch");
}

function resetOf(notice: Notice | null, reader: Context, lateS?: number): Reset | null {
  if (notice === null || notice.time === null) return null;
  const how = { name: "the notice", reader, past: false, after: undefined, lateS };
  const { epochS, slackS } = readReset(notice.time, how);
  return { epochS: Math.ceil(epochS), slackS };
}

function remember(pane: Pane, notice: Notice | null, reset: Reset | null): void {
  pane.set(NOTICE, notice && reset && `${notice.mark} ${reset.epochS} ${reset.slackS}`);
}
