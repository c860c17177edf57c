/** Looks at the agents in tmux, and keeps one ping pending for each that stands at its limit. */
import type { Dispatch } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { WAKE_ACTOR } from "../../core/revival.ts";
import { standingOf } from "../../platform/host.ts";
import type { Settings } from "../../settings/settings.ts";
import { isWithdrawn } from "../../store/operations.ts";
import { conversationOn } from "../../transport/tmux/conversation.ts";
import { WATCHED } from "../../transport/tmux/program_names.ts";
import { type ListedPane, Server } from "../../transport/tmux/server.ts";
import type { Context } from "../context.ts";
import { databaseOf, type NamedDatabase, sourcesOf } from "../database/databases.ts";
import { createOptions, openOptions, withStore } from "../database/open.ts";
import {
  isOpen,
  LATEST,
  type Latest,
  namesSameTime,
  nextPing,
  parseLatest,
  progressSince,
  type Seen,
} from "./limits.ts";
import {
  bodyOf,
  checksumOf,
  enqueuePing,
  keyAfter,
  type Pings,
  type Unneeded,
  withdraw,
} from "./pings.ts";
import { routeEnv } from "./route.ts";

/** Every notice has one of these. */
const LIMIT_WORDS = /limit|quota|usage|credits|exhausted|resets|429/i;
/** How long after its due time the ping in another database keeps this one from making its own. */
const OTHER_DATABASE_S = 600;

export interface Watched extends ListedPane {
  readonly latest: Latest | null;
  /** Null if nothing in the pane concerns a limit. */
  readonly seen: Seen | null;
}

/** What to do about a pane. */
export interface Step {
  readonly withdraws?: Unneeded;
  readonly ends?: NonNullable<Latest["ended"]>;
  readonly ping?: Pick<Latest, "limit" | "dueAt">;
  /** Whether that ping is for the same limit as the last one. */
  readonly isFollowUp?: boolean;
  /** When the ping is due that another database has for this limit. */
  readonly elsewhereAt?: number;
}

/** @throws OutboxError `no` */
export async function watchedPanes(server: Server, { run }: Settings): Promise<Watched[]> {
  const all = (await server.panes(LATEST, run.watch_sessions)).map(async (pane) => {
    const latest = parseLatest(pane.option);
    const agent = pane.agent !== null && WATCHED.has(pane.agent.program) ? pane.agent : null;
    const screen = agent && (await server.capture(pane.id, isOpen(latest) ? /^/ : LIMIT_WORDS));
    const conversation = agent && screen && conversationOn(screen, agent.program);
    return {
      ...pane,
      agent,
      latest,
      seen: agent && conversation && { pane: pane.id, agent, conversation },
    };
  });
  return Promise.all(all);
}

/**
 * Passes each pane to `work` with the source that has its latest ping. The main database gets the
 * other panes, and those of a source that fails.
 */
export async function inEachDatabase(
  context: Context,
  settings: Settings,
  panes: readonly Watched[],
  work: (database: NamedDatabase, panes: readonly Watched[], isMain: boolean) => Promise<void>,
): Promise<void> {
  if (panes.length === 0) return;
  const [main, others] = [databaseOf(context, settings), sourcesOf(context, settings).slice(1)];
  const groups = Map.groupBy(panes, ({ latest }) =>
    others.find((source) => isOpen(latest) && latest.database === checksumOf(source)),
  );
  for (const [source, group] of groups) {
    const inMain = (): Promise<void> => work(main, group, true);
    await (source === undefined ? inMain() : work(source, group, false).catch(inMain));
  }
}

/**
 * @param row the latest ping, if this database has it
 * @param database the checksum of this database
 */
export function stepFor(
  context: Context,
  { latest, seen }: Watched,
  row: Dispatch | undefined,
  database: string,
): Step {
  const now = context.clock.now();
  const notice = seen?.conversation.notice;
  const first = (): Step => (seen && notice ? { ping: nextPing(context, seen, null, 0) } : {});
  if (!isOpen(latest)) return first();
  if (row?.status === "delivering") return {};
  const { limit } = latest;
  const isGone = seen === null && standingOf(limit.process) === "gone";
  const progress = seen ? progressSince(limit, seen, now) : isGone ? "replaced" : "unclear";
  if (progress === "answered" || progress === "replaced")
    return { withdraws: progress, ends: "over", ...first() };
  const isElsewhere = row === undefined && latest.database !== database;
  if (isElsewhere && now < latest.dueAt + OTHER_DATABASE_S) return { elsewhereAt: latest.dueAt };

  const hasMoved = seen && notice?.time != null && !namesSameTime(limit, seen.conversation);
  const isByUser = row && isWithdrawn(shortReason(row.reason_code)) && row.actor !== WAKE_ACTOR;
  if (isByUser || (row === undefined && latest.ended === "cancelled"))
    return hasMoved ? first() : { ends: "cancelled" };
  // The work may yet end in a refusal, so the limit is not over.
  if (progress === "working" && (row?.next_attempt_at ?? 0) <= now) return { withdraws: progress };
  if (seen === null || notice === undefined) return {};
  const again = (refusals: number): Step => ({
    ping: nextPing(context, seen, limit, refusals),
    isFollowUp: true,
  });
  if (row?.status !== "pending") return again(limit.refusals + Math.min(row?.attempt ?? 0, 1));
  const hasOverslept = row.attempt === 0 && (row.expires_at ?? Infinity) <= now;
  const isStale = (hasMoved || hasOverslept) && bodyOf(row).limit !== undefined;
  return isStale ? { withdraws: "renewed", ...again(limit.refusals) } : {};
}

/**
 * Looks once. The runner itself reports a database that fails.
 * @returns a problem to log, at most once an hour
 */
export async function watchAgents(context: Context, settings: Settings): Promise<string | null> {
  const server = new Server(routeEnv(context.env, settings));
  const main = databaseOf(context, settings);
  const options = { ...createOptions(main, context), checkFileSystem: true };
  try {
    const panes = (await watchedPanes(server, settings)).filter(
      ({ latest, seen }) => isOpen(latest) || seen?.conversation.notice !== undefined,
    );
    await inEachDatabase(context, settings, panes, (database, group, isMain) =>
      withStore(isMain ? options : openOptions(database, context), context, async (store) => {
        for (const pane of group) {
          const latest = await takeStep(context, { store, database, settings }, pane);
          if (latest !== null) await server.set(pane.id, LATEST, JSON.stringify(latest));
        }
      }),
    );
    return null;
  } catch (error) {
    if (error instanceof OutboxError && error.kind === "busy") return null;
    const text = `cannot watch the agents: ${errorText(error)}`;
    const noted = withStore(options, context, (store) => store.beginNotice("watch", text));
    return (await noted.catch(() => "quiet")) === "report" ? text : null;
  }
}

/** Returns what the pane has to remember, if that has changed. */
async function takeStep(context: Context, pings: Pings, pane: Watched): Promise<Latest | null> {
  const { store, database } = pings;
  const { latest } = pane;
  const row = latest === null ? undefined : (await store.find({ id: latest.id }))?.row;
  const { withdraws, ends, ping, isFollowUp } = stepFor(context, pane, row, checksumOf(database));
  // `--from-pane` may have found a ping by hand for the same reset, which stays unconditional.
  const own = bodyOf(row).limit && row;
  if (withdraws && own?.status === "pending" && !(await withdraw(store, own.id, withdraws)))
    return null;
  if (ping === undefined)
    return latest && ends && ends !== latest.ended ? { ...latest, ended: ends } : null;
  const [seat, key] = [`${pane.session}:.${pane.id}`, keyAfter(latest?.id, ping.limit)];
  return enqueuePing(pings, { ...ping, seat, key }, isFollowUp ? own : undefined);
}
