/** Wakes the agent in a tmux pane, and schedules the next ping if the agent is limited again. */
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { inheritedOrigin } from "../../core/origin.ts";
import { checkRequest } from "../../core/request.ts";
import { withBody } from "../../core/envelope.ts";
import { DEFAULT_REVIVAL_TTL_S, REVIVAL_KIND, revivalRequests } from "../../core/revival.ts";
import { quoted } from "../../core/text.ts";
import type { Reset } from "../../core/time.ts";
import { userFile } from "../../settings/file.ts";
import { limitsFor, policyFor, type Settings } from "../../settings/settings.ts";
import type { AgentsOnly } from "../../transport/tmux/agents_only.ts";
import {
  latestNotice,
  newNotice,
  type Notice,
  standingNotice,
} from "../../transport/tmux/notices.ts";
import { Pane, unlessRefused } from "../../transport/tmux/pane.ts";
import { checkAgentName } from "../../transport/tmux/program_names.ts";
import { Typist } from "../../transport/tmux/typist.ts";
import type { Context } from "../context.ts";
import { databaseOf } from "../database/databases.ts";
import { createOptions, withStore } from "../database/open.ts";
import { enqueueSettings } from "../database/settings.ts";
import { readReset } from "../values.ts";

/** How long an agent has to answer a ping with a limit notice. */
const WATCH_MS = 5_000;
/** When to ping again if a new notice names a time that has passed, or none. */
const AGAIN_S = { passed: 300, unknown: 900 };
/** The pane option that keeps the time of a notice, because "in 2h" changes with every reading. */
const NOTICE = "@outbox-notice";

/** An agent that answered with a limit notice. */
export interface Limited {
  /** Whether the agent took the ping first. */
  readonly isTaken: boolean;
  /** When the next ping or attempt is due, in epoch seconds. */
  readonly until: number;
}

interface Ping {
  readonly seat: string;
  readonly text: string;
  readonly isTaken: boolean;
}

/**
 * Returns null if the agent took the ping and is not limited.
 * @param agents the values of --agent; null without --agents-only
 * @throws OutboxError `no`
 */
export async function wake(
  context: Context,
  seat: string,
  text: string,
  agents: readonly string[] | null,
): Promise<Limited | null> {
  const { env, clock } = context;
  const pane = new Pane(seat, env, agents && agentsOnly(context, seat, agents));
  const { isTaken, screen } = await new Typist(pane, text, clock).submit(env["OUTBOX_ID"] ?? "");
  if (isTaken) await clock.sleep(WATCH_MS);
  const notice = unlessRefused(() =>
    isTaken ? newNotice(screen, pane.capture(), text) : latestNotice(screen),
  );
  if (isTaken && notice === null) return null;
  const named = unlessRefused(() => resetOf(notice, context));
  const isAhead = (it: Reset | null): boolean => it !== null && dueAt(it) > clock.now();
  const ahead = [unlessRefused(() => recall(pane, notice)), named].find(isAhead);
  // Without a later time, the retries of a ping that was not taken serve better than another ping.
  if (!isTaken && !ahead) throw pane.failure("the agent is still at its limit");
  const waitS = named === null ? AGAIN_S.unknown : AGAIN_S.passed;
  const wanted = ahead ?? { epochS: Math.ceil(clock.now() + waitS), slackS: 0 };
  const reset = await pingAgain(context, { seat, text, isTaken }, wanted).catch(
    (error: unknown) => {
      throw pane.failure(`limited again, and no ping could be scheduled: ${errorText(error)}`);
    },
  );
  remember(pane, notice, reset);
  return { isTaken, until: dueAt(reset) };
}

/** Under a runner, the names are in the script that `init` wrote. */
function agentsOnly({ env }: Context, seat: string, names: readonly string[]): AgentsOnly {
  names.forEach(checkAgentName);
  if (env["OUTBOX_DELIVER_TO"] === undefined)
    return { names, command: `outbox wake ${quoted(seat)} --agents-only` };
  const config = env["OUTBOX_CONFIG"];
  const file = config && config !== userFile(env) ? ` ${quoted(config)}` : "";
  return { names, command: `outbox init${file} --agents --add` };
}

/** Schedules a ping like the current one, unless that was not taken and can wait for the reset. */
async function pingAgain(context: Context, ping: Ping, reset: Reset): Promise<Reset> {
  const { settings } = await enqueueSettings({ ...context, skipsSchedules: true });
  const options = createOptions(databaseOf(context, settings), context);
  return withStore({ ...options, allowNetworkFs: true }, context, async (store) => {
    const id = context.env["OUTBOX_ID"];
    const row = id === undefined ? undefined : (await store.find({ id }))?.row;
    const expiry = row?.expires_at ?? Infinity;
    if (!ping.isTaken && expiry > dueAt(reset)) return reset;
    const { reset_epoch: was } = Object(row && withBody(row).body) as { reset_epoch?: number };
    const ttlS = Math.max(DEFAULT_REVIVAL_TTL_S, expiry < Infinity && was ? expiry - was : 0);
    const kind = row?.kind ?? REVIVAL_KIND;
    const limits = limitsFor(settings, kind);
    // A hook may have scheduled this time already, but a ping that is over must not suppress ours.
    for (let resetEpoch = reset.epochS; ; resetEpoch++) {
      const how = { resetEpoch, marginS: reset.slackS, ttlS, text: ping.text };
      const requests = revivalRequests([row?.deliver_to ?? ping.seat], how).map((request) =>
        checkRequest({ ...request, ...inheritedOrigin(context.env), kind }, limits),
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
  const notice = standingNotice(pane.capture());
  const reset = recall(pane, notice) ?? resetOf(notice, context, lateS);
  remember(pane, notice, reset);
  if (reset !== null) return reset;
  const what =
    notice === null
      ? "shows no rate limit notice after its last answer"
      : "has a rate limit notice without a time";
  throw new OutboxError("no", `tmux ${seat}: the pane ${what}`, "use --reset-in or --reset-epoch");
}

function resetOf(notice: Notice | null, reader: Context, lateS?: number): Reset | null {
  if (notice === null || notice.time === null) return null;
  const how = { name: "the notice", reader, past: false, after: undefined, lateS };
  const { epochS, slackS } = readReset(notice.time, how);
  return { epochS: Math.ceil(epochS), slackS };
}

function dueAt({ epochS, slackS }: Reset): number {
  return epochS + slackS;
}

function recall(pane: Pane, notice: Notice | null): Reset | null {
  const [mark, epochS, slackS] = pane.format(`#{${NOTICE}}`).split(" ");
  return notice?.mark === mark ? { epochS: Number(epochS), slackS: Number(slackS) } : null;
}

function remember(pane: Pane, notice: Notice | null, reset: Reset | null): void {
  pane.set(NOTICE, notice && reset && `${notice.mark} ${reset.epochS} ${reset.slackS}`);
}
