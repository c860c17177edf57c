/** Enqueues and withdraws the pings that belong to a limit. */
import { limitAlertOf } from "../alerts.ts";
import { ALERT_KIND } from "../../core/alert.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { withBody } from "../../core/envelope.ts";
import { invariant } from "../../core/errors.ts";
import { type MessageOrigin, ORIGIN_FIELDS } from "../../core/origin.ts";
import { checkRequest } from "../../core/request.ts";
import {
  DEFAULT_REVIVAL_TTL_S,
  isLimit,
  type AgentStop,
  LIMIT_TOPIC,
  REFUSALS_TO_REPORT,
  REVIVAL_KIND,
  WAKE_ACTOR,
} from "../../core/revival.ts";
import { sha256 } from "../../platform/hash.ts";
import { hostName } from "../../platform/host.ts";
import { attemptLimitFor, limitsFor, type Settings } from "../../settings/settings.ts";
import type { Store } from "../../store/store.ts";
import { agentNamed } from "../screen/agents.ts";
import { nullIfRefused, type Tmux } from "../tmux/client.ts";
import { type ListedPane, listPanes } from "../tmux/pane_list.ts";
import type { NamedDatabase } from "../../app/database/databases.ts";
import { asOfToday } from "./limits.ts";
import type { LatestPing } from "./pane_record.ts";

/** A ping for a limit does no harm if it is late, so it outlasts a machine's sleep overnight. */
const TTL_S = 24 * 3_600;

/** Why outbox withdraws a ping, with the text that goes into the message's history. */
const UNNEEDED = {
  answered: "the agent has answered since its limit",
  working: "the agent is working again",
  replaced: "the agent has ended or been replaced",
  cleared: "you have cleared the agent's conversation",
  renewed: "the agent is still waiting, and gets a newer ping",
  declined: "you have cancelled the agent's automatic continue",
};
export type Unneeded = keyof typeof UNNEEDED;

/** An open database for pings. */
export interface Pings {
  readonly store: Store;
  readonly database: NamedDatabase;
  readonly settings: Settings;
}

interface Body {
  readonly reset_epoch?: number;
  readonly text?: string;
  readonly limit?: AgentStop;
}

/** Parses a ping's body. Without a row, or if the ping is unconditional, there is no `limit`. */
export function bodyOf(row: Pick<Dispatch, "payload"> | undefined): Body {
  const body: Body = Object(row && withBody(row).body);
  const { limit, ...rest } = body;
  return isLimit(limit) ? { ...rest, limit: asOfToday(limit) } : rest;
}

/**
 * Returns the TTL that a ping's follow-up inherits: how long the ping stays valid after its reset
 * and slack, but at least the default TTL.
 */
export function ttlOf(row: Dispatch | undefined): number {
  const { reset_epoch: reset, limit } = bodyOf(row);
  const ttlS = row?.expires_at && reset ? row.expires_at - reset - (limit?.slack ?? 0) : 0;
  return Math.max(DEFAULT_REVIVAL_TTL_S, ttlS);
}

export function checksumOf({ path }: Pick<NamedDatabase, "path">): string {
  return sha256(path).slice(0, 12);
}

/**
 * Returns the dedup key of a ping's successor. Every runner and `wake` derive the same key, so only
 * one successor is enqueued, without a lock.
 */
export function keyAfter(previousId: string | undefined, { process }: AgentStop): string {
  return `revival:${sha256(`${process} ${previousId}`).slice(0, 24)}`;
}

interface NewPing extends Pick<LatestPing, "key" | "limit" | "dueAt"> {
  readonly seat: string;
  /** The server that has the agent's pane. */
  readonly tmux: Tmux;
}

interface Content {
  readonly text: string | undefined;
  readonly origin: Partial<MessageOrigin> | undefined;
}

/**
 * Enqueues a ping, and returns the record for its pane. Once `REFUSALS_TO_REPORT` pings have not
 * helped, it also stores a database notice for `status`, and with `alerts.to` raises one alert.
 * @param previous the last ping for the same limit, whose text and origin stay by default
 */
export async function enqueuePing(
  { store, database, settings }: Pings,
  { seat, tmux, key, limit, dueAt }: NewPing,
  previous: Dispatch | undefined,
  { text, origin }: Content = { text: bodyOf(previous).text, origin: previous },
): Promise<LatestPing> {
  const isLasting = limit.refusals >= REFUSALS_TO_REPORT;
  const agentLabel = isLasting ? await agentLabelOf(tmux, limit.pane, settings) : undefined;
  const labelledLimit = { ...limit, agentLabel };

  const ping = {
    ...Object.fromEntries(ORIGIN_FIELDS.map((field) => [field, origin?.[field]])),
    kind: REVIVAL_KIND,
    deliver_to: seat,
    body: { reset_epoch: dueAt - limit.slack, text, limit: labelledLimit },
    dedup_key: key,
    not_before: dueAt,
    expires_at: dueAt + (previous === undefined ? TTL_S : ttlOf(previous)),
  };
  const requests = [checkRequest(ping, limitsFor(settings, REVIVAL_KIND))];

  const { to } = settings.alerts;
  const isNews = isLasting && (bodyOf(previous).limit?.refusals ?? 0) < REFUSALS_TO_REPORT;
  if (isNews && previous !== undefined && to !== undefined) {
    const options = { to, naming: database.naming, ...attemptLimitFor(settings, ALERT_KIND) };
    requests.push(limitAlertOf(previous, labelledLimit, options));
  }

  const [answer] = await store.enqueue(requests);
  invariant(answer !== undefined, "each request has an answer");
  if (isLasting) await store.beginNotice(`${LIMIT_TOPIC}${hostName()} ${limit.pane}`, answer.id);
  return { id: answer.id, key, database: checksumOf(database), dueAt, limit };
}

/**
 * Names a pane's agent as the watcher's other alerts do. Grouped sessions give a pane several
 * names, so a watched session comes first. A failure of tmux must not prevent the ping.
 */
async function agentLabelOf(
  tmux: Tmux,
  id: string,
  { run }: Settings,
): Promise<string | undefined> {
  const findIn = async (sessions?: readonly string[]): Promise<ListedPane | undefined> =>
    (await listPanes(tmux, [], sessions).catch(nullIfRefused))?.find((pane) => pane.id === id);

  const pane = (await findIn(run.watch_sessions)) ?? (await findIn());
  return pane && `${agentNamed(pane.agent?.program)?.name ?? "The agent"} in ${pane.label}`;
}

/**
 * Ends a ping as cancelled, which raises no alert. Returns why, or null if it could not be ended.
 * @param isOwn whether the caller is the running attempt of this ping
 */
export async function withdraw(
  store: Store,
  id: string,
  why: Unneeded,
  isOwn = false,
): Promise<string | null> {
  const options = { actor: WAKE_ACTOR, summary: UNNEEDED[why], force: isOwn, dryRun: false };
  return (await store.cancel({ id }, options)).outcome === "changed" ? UNNEEDED[why] : null;
}
