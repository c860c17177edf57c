/** Stores the positions of schedules, and enqueues their messages. */
import type { StoreDeps } from "../entry.ts";
import { byName, type ForSchedules, type ScheduleRow, schedulesSql, STAMP } from "../schedules.ts";
import { enqueue } from "./enqueue.ts";
import { type Handle, statement } from "./sqlite.ts";
import type { Transactions } from "./transactions.ts";

const ROW = `FROM main.dispatch_schedules WHERE name = $name`;
const PUT = `REPLACE INTO main.dispatch_schedules VALUES ($name, $last_at, $last_id, $served)`;

export function forSchedules(
  db: Handle,
  { clock, entropy }: StoreDeps,
  { read, end }: Transactions,
): ForSchedules {
  return {
    schedules: () => read(() => byName(statement<ScheduleRow>(db, schedulesSql("main")).all({}))),
    advanceSchedules: (changes, dueBy) =>
      end(() =>
        changes.flatMap(({ name, stamp, request, ...row }) => {
          const stored = statement<{ stamp: string }>(db, `SELECT ${STAMP} AS stamp ${ROW}`).get({
            name,
          });
          if ((stored?.stamp ?? null) !== stamp) return [];
          const made = request && enqueue(db, request, clock.now(), entropy, dueBy ?? Infinity);
          if (row.served === "[]") statement(db, `DELETE ${ROW}`).run({ name });
          else statement(db, PUT).run({ ...row, name, last_id: made?.id ?? row.last_id });
          return { name, seq: made?.seq ?? null };
        }),
      ),
  };
}
