/** Raises one alert if the looks at the agents keep failing, since then nothing resumes them. */
import { unwatchedAlertOf } from "../../core/alert.ts";
import { hostName } from "../../platform/host.ts";
import type { Context } from "../context.ts";
import type { Database } from "../database/databases.ts";
import { noteOptions, openOptions, withStore } from "../database/open.ts";
import type { Pings } from "./pings.ts";
import { STRANDED_S } from "./stranded.ts";
import { alertOptionsOf } from "./stranded_alerts.ts";

/**
 * The notice that has the time of the first look to fail since one succeeded. Several users and
 * machines may share a database, each with a tmux server of their own.
 */
const topicOf = ({ uid }: Context): string => `unwatched ${hostName()} ${uid}`;

export async function recordFailedLook(
  context: Context,
  { store, database, settings }: Pings,
  error: string,
): Promise<void> {
  const options = alertOptionsOf(settings, database);
  if (options === null) return;
  const [topic, now] = [topicOf(context), Math.floor(context.clock.now())];
  // The stored time lies ahead if the clock has been set back.
  const since = Math.min(Number((await store.notices(topic)).get(topic) ?? now), now);
  await store.beginNotice(topic, String(since));
  if (now - since < STRANDED_S) return;
  const outage = { host: hostName(), forS: STRANDED_S, error };
  await store.enqueue([unwatchedAlertOf(outage, `${topic} ${since}`, options)]);
}

/** This follows every successful look, so it usually only reads, and waits briefly. */
export async function forgetFailedLooks(context: Context, database: Database): Promise<void> {
  const topic = topicOf(context);
  const noted = await withStore(noteOptions(database, context), context, (store) =>
    store.notices(topic),
  );
  if (noted.has(topic))
    await withStore(openOptions(database, context), context, (store) => store.endNotice(topic));
}
