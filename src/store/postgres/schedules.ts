/** Stores the positions of schedules, and enqueues their messages. See schema/schedules.sql. */
import type { StoreDeps } from "../entry.ts";
import { byName, type ForSchedules, schedulesSql } from "../schedules.ts";
import type { Client } from "./connection/client.ts";
import { prepareOwn } from "./enqueue.ts";
import { jsonOf } from "./queries.ts";
import { hasRevision } from "./version.ts";

export function forSchedules(client: Client, { entropy }: StoreDeps): ForSchedules {
  return {
    schedules: async () =>
      (await hasRevision(client, "schedules"))
        ? byName(await client.all(schedulesSql("outbox")))
        : null,
    advanceSchedules: (changes, dueBy) =>
      client.value(`SELECT outbox.advance_schedules($changes::jsonb, $dueBy::float8)`, {
        changes: jsonOf(
          changes.map((it) => ({
            ...it,
            request: it.request && prepareOwn(it.request, entropy),
          })),
        ),
        dueBy,
      }),
  };
}
