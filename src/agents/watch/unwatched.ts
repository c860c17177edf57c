/** Raises one alert if the watcher keeps failing to read the panes, as no agent is resumed then. */
import { unwatchedAlertOf } from "../alerts.ts";
import { REVIVAL_KIND } from "../../core/revival.ts";
import { sha256 } from "../../platform/hash.ts";
import { hostName } from "../../platform/host.ts";
import { policyFor, type Settings } from "../../settings/settings.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../../app/context.ts";
import { databaseOf } from "../../app/database/databases.ts";
import { noteOptions, withStore } from "../../app/database/open.ts";
import type { Pings } from "./pings.ts";
import { STRANDED_S } from "./stranded.ts";
import { alertOptionsOf } from "./stranded_alerts.ts";

/** The looks that have failed since the last one succeeded. */
interface FailedLooks {
  /** When the first look failed. `error` is that of the latest look. */
  readonly since: number;
  readonly error: string;
}

/**
 * Watchers may share a database, so each has its own topic. It is made of the machine, user and
 * route, which determine the tmux server.
 */
function topicOf({ uid }: Context, settings: Settings): string {
  const { notify_template, env } = policyFor(settings, REVIVAL_KIND) ?? {};
  const watcher = JSON.stringify([hostName(), uid, notify_template, env]);
  return `unwatched ${sha256(watcher).slice(0, 12)}`;
}

async function noticeOf(store: Store, topic: string): Promise<FailedLooks | null> {
  const text = (await store.notices(topic)).get(topic);
  return text === undefined ? null : JSON.parse(text);
}

export async function recordFailedLook(
  context: Context,
  { store, database, settings }: Pings,
  error: string,
): Promise<void> {
  if (!settings.run.watch_errors) return;
  const topic = topicOf(context, settings);
  const now = Math.floor(context.clock.now());
  // The stored time lies ahead if the clock has been set back.
  const since = Math.min((await noticeOf(store, topic))?.since ?? now, now);
  await store.beginNotice(topic, JSON.stringify({ since, error } satisfies FailedLooks));

  const options = alertOptionsOf(settings, database);
  if (options === null || now - since < STRANDED_S) return;
  const outage = { host: hostName(), forS: STRANDED_S, error };

  // The dedup key contains the start of the outage, so further failed looks add no second alert.
  await store.enqueue([unwatchedAlertOf(outage, `${topic} ${since}`, options)]);
}

/** Returns the watcher's current outage, or null if none is recorded. */
export async function failedLooksIn(
  store: Store,
  context: Context,
  settings: Settings,
): Promise<FailedLooks | null> {
  return settings.run.watch_errors ? noticeOf(store, topicOf(context, settings)) : null;
}

/** Also returns null if the database is missing or fails, which `status` reports itself. */
export async function failedLooks(
  context: Context,
  settings: Settings,
): Promise<FailedLooks | null> {
  if (!settings.run.watch_errors) return null;
  return withStore(noteOptions(databaseOf(context, settings), context), context, (store) =>
    failedLooksIn(store, context, settings),
  ).catch(() => null);
}

export async function forgetFailedLooks(
  store: Store,
  context: Context,
  settings: Settings,
): Promise<void> {
  await store.endNotice(topicOf(context, settings));
}
