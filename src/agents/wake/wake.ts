/** Wakes the agent in a tmux pane, and schedules the next ping if the agent is limited again. */
import type { Dispatch } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { inheritedOrigin } from "../../core/origin.ts";
import { checkRequest } from "../../core/request.ts";
import { REVIVAL_KIND, revivalRequests } from "../../core/revival.ts";
import { quoted } from "../../core/text.ts";
import type { Reset } from "../../core/time.ts";
import { userFile } from "../../settings/file.ts";
import { limitsFor } from "../../settings/settings.ts";
import type { AgentsOnly } from "../tmux/agents_only.ts";
import { conversationOn } from "../screen/conversation.ts";
import { latestNotice } from "../screen/notices.ts";
import { type Env, nullIfRefused } from "../tmux/client.ts";
import { Pane } from "../tmux/pane.ts";
import { checkAgentName } from "../tmux/program_names.ts";
import { Typist } from "../tmux/typist.ts";
import type { Context } from "../../app/context.ts";
import { databaseOf } from "../../app/database/databases.ts";
import { createOptions, openOptions, withStore } from "../../app/database/open.ts";
import { enqueueSettings } from "../../app/database/settings.ts";
import { handOver } from "./hand_over.ts";
import { dueAtOf, waitAfter } from "../watch/limits.ts";
import { latestIn } from "../watch/pane_record.ts";
import { bodyOf, type Pings, ttlOf } from "../watch/pings.ts";
import { REFUSAL_MS, refusalIn } from "./refusals.ts";
import { withTmuxOfInit } from "../watch/route.ts";
import { recordTaken } from "../watch/taken.ts";
import { timingFor } from "../watch/timing.ts";
import { wakeAtLimit, type Woken } from "./wake_at_limit.ts";

interface Ping {
  readonly seat: string;
  readonly text: string;
  /** Whether stdin was a ping's JSON body with a `limit`, which is known without the database. */
  readonly hasLimit: boolean;
}

/**
 * Runs `outbox wake`. Under a runner, OUTBOX_ID names the message being delivered. If its body has
 * a `limit`, the ping is conditional: it is typed only if the agent is still waiting at that limit.
 * Any other ping is unconditional.
 * @param agents the values of --agent; null without --agents-only
 * @throws OutboxError `no`
 */
export async function wake(
  context: Context,
  ping: Ping,
  agents: readonly string[] | null,
): Promise<Woken> {
  const env = await envForTmux(context);
  const rule = agents && agentsOnly(context, ping.seat, agents);
  const id = env["OUTBOX_ID"];
  const found = id === undefined ? "OUTBOX_ID is not set" : await findPing(context, id);
  const row = typeof found === "string" ? undefined : found;

  const { limit } = bodyOf(row);
  if (row !== undefined && limit !== undefined) {
    // The pane is found by its ID, which stays valid if the session is renamed.
    const attempt = { ...ping, row, limit, findPane: () => Pane.find(limit.pane, env, rule) };
    return withPings(context, openOptions, (pings) => wakeAtLimit(context, pings, attempt));
  }

  const pane = await Pane.find(ping.seat, env, rule);
  // A ping for a limit needs its row, to check that the agent still waits. A manual ping does not.
  if (
    typeof found === "string" &&
    (ping.hasLimit || (id !== undefined && (await latestIn(pane))?.id === id))
  )
    throw pane.failure(`cannot read the ping, so nothing was typed: ${found}`);
  return wakeAnyway(context, pane, ping, row);
}

/**
 * Makes the delivery of a ping use the same tmux program as the watcher. The route's script only
 * appends the tmux that `init` found to PATH, so this may move it to the front. When `wake` is run
 * from a shell, PATH stays as it is.
 */
async function envForTmux(context: Context): Promise<Env> {
  if (context.env["OUTBOX_KIND"] !== REVIVAL_KIND) return context.env;
  const quiet = { ...context, skipsSchedules: true, warn() {} };
  const read = await enqueueSettings(quiet).catch(nullIfRefused);
  return read === null ? context.env : withTmuxOfInit(context.env, read.settings);
}

/** If the ping cannot be read, returns the reason instead. */
async function findPing(context: Context, id: string): Promise<Dispatch | string> {
  try {
    const quiet = { ...context, warn() {} };
    const found = await withPings(quiet, openOptions, ({ store }) => store.find({ id }));
    return found?.row ?? "it is not in the database";
  } catch (error) {
    if (error instanceof OutboxError) return error.message;
    throw error;
  }
}

async function withPings<T>(
  context: Context,
  open: typeof openOptions,
  work: (pings: Pings) => Promise<T>,
): Promise<T> {
  const { settings } = await enqueueSettings({ ...context, skipsSchedules: true });
  const database = databaseOf(context, settings);
  // Under a runner, the location of the database has already been accepted.
  const allowSharedDir = context.allowSharedDir || context.env["OUTBOX_DELIVER_TO"] !== undefined;
  const options = { ...open(database, context), allowNetworkFs: true, allowSharedDir };
  return withStore(options, context, (store) => work({ store, database, settings }));
}

/** Sends an unconditional ping: one that is typed whether or not the agent is at a limit. */
async function wakeAnyway(
  context: Context,
  pane: Pane,
  ping: Ping,
  row?: Dispatch,
): Promise<Woken> {
  const { env, clock } = context;
  const { text } = ping;
  const { isTaken, screen } = await new Typist(pane, text, clock).submit(env["OUTBOX_ID"] ?? "");
  const typedAt = clock.now();
  if (isTaken) await clock.sleep(REFUSAL_MS);

  const seen = await pane.see().catch(nullIfRefused);
  if (seen) await recordTaken(pane, typedAt, conversationOn(screen, seen.agent.program), seen);

  // A ping is not taken if the agent's limit menu came back after `wake` chose to try again. No
  // text was typed then, so the notice comes from the screen with that menu.
  const notice = isTaken ? seen && refusalIn(seen, screen, text) : latestNotice(screen);
  const isAccepted = isTaken && notice === null;
  if (isAccepted) return { is: "taken" };

  const named = timingFor(context, seen?.agent ?? null).read(notice?.time);
  const ahead = named !== null && dueAtOf(named) > clock.now() ? named : null;
  // With no reset ahead, retrying a ping that was not taken is better than enqueueing another.
  if (!isTaken && !ahead) throw pane.failure("the agent is still at its limit");

  const reset = ahead ?? { epochS: Math.ceil(clock.now() + waitAfter(1, named)), slackS: 0 };
  const is = isTaken ? "limited" : "retry";
  const canRetryAtReset = !isTaken && (row?.expires_at ?? Infinity) > dueAtOf(reset);
  if (canRetryAtReset) return { is, until: dueAtOf(reset) };

  const until = await withPings(context, createOptions, async (pings) => {
    // The watcher's ping may be withdrawn, so it takes over a text only once that has been typed.
    const refused = isTaken && seen !== null ? { ...ping, row, pane, seen } : null;
    const dueAt = refused && (await handOver(context, pings, refused));
    return dueAt ?? pingAgain(context, pings, { ...ping, row }, reset);
  }).catch((error: unknown) => {
    throw pane.failure(`limited again, and no ping could be scheduled: ${errorText(error)}`);
  });
  return { is, until };
}

/**
 * Builds the rule of --agents-only, with the command that its error suggests for allowing another
 * program. Under a runner, the --agent names come from the script of `init`, so that is `init`.
 */
function agentsOnly({ env }: Context, seat: string, names: readonly string[]): AgentsOnly {
  names.forEach(checkAgentName);
  if (env["OUTBOX_DELIVER_TO"] === undefined)
    return { names, command: `outbox wake ${quoted(seat)} --agents-only` };
  const config = env["OUTBOX_CONFIG"];
  const file = config && config !== userFile(env) ? ` ${quoted(config)}` : "";
  return { names, command: `outbox init${file} --agents --add` };
}

/** Schedules a ping like the current one, and returns when it is due. */
async function pingAgain(
  context: Context,
  { store, settings }: Pings,
  { seat, text, row }: Ping & { readonly row: Dispatch | undefined },
  reset: Reset,
): Promise<number> {
  const kind = row?.kind ?? REVIVAL_KIND;
  const limits = limitsFor(settings, kind);
  // The dedup key contains the reset time. A pending ping with that key, perhaps from a script,
  // will do. A finished one would suppress ours, so the next second is tried.
  for (let resetEpoch = reset.epochS; ; resetEpoch++) {
    const how = { resetEpoch, marginS: reset.slackS, ttlS: ttlOf(row), text };
    const requests = revivalRequests([row?.deliver_to ?? seat], how).map((request) =>
      checkRequest({ ...request, ...inheritedOrigin(context.env), kind }, limits),
    );
    const [answer] = await store.enqueue(requests);
    if (answer?.status === "pending") return resetEpoch + reset.slackS;
  }
}
