/** Raises one alert for all agents that have become stranded or stalled since the previous alert. */
import { type StrandedAgent, strandedAlertOf } from "../alerts.ts";
import { ALERT_KIND, type AlertOptions } from "../../core/alert.ts";
import { attemptLimitFor, type Settings } from "../../settings/settings.ts";
import type { Store } from "../../store/store.ts";
import { markOf } from "../screen/conversation.ts";
import type { NamedDatabase } from "../../app/database/databases.ts";
import { hasAnsweredSince } from "./limits.ts";
import { type Alerted, record } from "./pane_record.ts";
import type { Watched } from "./watch.ts";

/** The least time between two such alerts. */
const GAP_S = 300;
/** The topic of the database notice that stores the time of the last alert. */
const TOPIC = "stranded agents";
/** An alert with more agents could exceed the size of a message. The next one names the others. */
const MOST_AGENTS = 100;

export interface StrandedPane {
  readonly pane: Watched;
  readonly stranded: StrandedAgent;
}

/** Returns null unless `alerts.to` is set. */
export function alertOptionsOf(settings: Settings, { naming }: NamedDatabase): AlertOptions | null {
  const { to } = settings.alerts;
  if (to === undefined) return null;
  return { to, naming, ...attemptLimitFor(settings, ALERT_KIND) };
}

/**
 * Whether a stranded agent still needs an alert. A stall or a stuck ping is reported once. After an
 * error, no other is reported until the agent answers, restarts or is seen idle.
 */
export function isNews({ pane: { alerted, seen }, stranded }: StrandedPane): boolean {
  const { ping, stall } = stranded;
  if (stall !== undefined) return alerted?.stall !== stall.id;
  if (ping !== undefined) return alerted?.ping !== ping.id;
  const error = alerted?.error;
  if (error === undefined || seen === null) return true;
  return error.pid !== seen.agent.pid || hasAnsweredSince(error.answered, seen.conversation);
}

/** An idle agent has recovered from its error, even if its answer is no longer on the screen. */
export async function forgetPastError(pane: Watched): Promise<void> {
  const { alerted, seen } = pane;
  if (alerted?.error !== undefined && seen?.conversation.activity === "idle")
    await record(pane, "alerted", { ...alerted, error: undefined });
}

/** Does nothing if the last alert is too recent, so a later look finds the same agents again. */
export async function alertOfStranded(
  store: Store,
  news: readonly StrandedPane[],
  options: AlertOptions,
  now: number,
): Promise<void> {
  const named = news.slice(0, MOST_AGENTS);
  const [first, ...others] = named.map(({ stranded }) => stranded);
  const lastAt = Number((await store.notices(TOPIC)).get(TOPIC) ?? 0);
  if (first === undefined || Math.abs(now - lastAt) < GAP_S) return;

  // Two runners that look in the same `GAP_S` interval derive the same dedup key, so only one
  // creates the alert.
  const key = String(Math.floor(now / GAP_S));
  const [answer] = await store.enqueue([strandedAlertOf([first, ...others], key, options)]);
  if (answer?.outcome !== "created") return;

  for (const each of named) await record(each.pane, "alerted", alertedOf(each));
  await store.beginNotice(TOPIC, String(now));
}

function alertedOf({ pane: { alerted, seen }, stranded: { ping, stall } }: StrandedPane): Alerted {
  if (stall !== undefined) return { ...alerted, stall: stall.id };
  if (ping !== undefined || seen === null) return { ...alerted, ping: ping?.id };
  const error = { pid: seen.agent.pid, answered: markOf(seen.conversation.answered) };
  return { ...alerted, error };
}
