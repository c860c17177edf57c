/** Checks the `schedules` of a worker. */
import { parseDuration } from "../core/duration.ts";
import { OutboxError } from "../core/errors.ts";
import { checkCron, checkZone } from "../core/recurrence.ts";
import { checkRequest } from "../core/request.ts";
import { BAD_NAME, conflictIn, EVERY_MS, MAX_SCHEDULES } from "../core/schedule.ts";
import { type Schedule, SCHEDULE_NAME, scheduleIn } from "../core/schedule.ts";
import type { Plan } from "../runner/plan.ts";
import type { Kinds, ScheduleOptions, WorkOptions } from "./api.ts";
import { bad, boolean, type Check, checkOptions } from "./arguments.ts";
import { kindOf, validateBody } from "./kinds.ts";
import { duration, object } from "./options.ts";

const text =
  (check?: (value: string) => unknown): Check =>
  (value) =>
    typeof value === "string" ? (check?.(value), null) : "must be a string";

const SCHEDULE_OPTIONS: Readonly<Record<keyof ScheduleOptions, Check>> = {
  cron: text(checkCron),
  every: duration(EVERY_MS.min, EVERY_MS.max),
  timezone: text(checkZone),
  kind: text(),
  body: object,
  text: text(),
  deliver_to: text(),
  to: text(),
  missed: (value) => (value === "latest" || value === "skip" ? null : 'must be "latest" or "skip"'),
  replace: boolean,
  expires_in: duration(1, 10 * EVERY_MS.max),
  ordering_key: text(),
};

/**
 * Returns a promise if the schema of a body is asynchronous.
 * @throws OutboxError `data`, with the name of the schedule
 */
export function schedulePlans(
  given: WorkOptions["schedules"],
  kinds: Kinds | undefined,
  path: string,
): Promise<Plan["schedules"]> {
  const entries = Object.entries(given ?? {});
  if (entries.length > MAX_SCHEDULES)
    throw bad(`a worker takes at most ${MAX_SCHEDULES} schedules`);
  const validations: unknown[] = [];
  const schedules = entries.map(([name, options]): Schedule => {
    if (!SCHEDULE_NAME.test(name)) throw bad(`schedule "${name}" ${BAD_NAME}`);
    const fail = (why: string, hint?: string): Error => bad(`schedule "${name}": ${why}`, hint);
    try {
      checkOptions("its options", options, SCHEDULE_OPTIONS);
      const { kind, to = kind, deliver_to = to, text: words, ordering_key } = options;
      const body = words === undefined ? options.body : { ...options.body, text: words };
      const msOf = (it?: string): number | undefined => (it ? parseDuration(it) : undefined);
      const fields = {
        ...options,
        every: msOf(options.every),
        expires_in: msOf(options.expires_in),
      };
      const conflict = conflictIn(fields);
      if (conflict !== null) throw bad(`it ${conflict}`);
      const { body: schema, max_attempts } = kindOf(kinds, kind);
      const request = checkRequest({ kind, body, deliver_to, ordering_key, max_attempts });
      const validation = schema && validateBody(kind, schema, JSON.parse(request.body), bad);
      if (validation instanceof Promise) validation.catch(() => {}); // awaited below
      validations.push(validation);
      return scheduleIn({ ...fields, name, request }, path);
    } catch (error) {
      throw error instanceof OutboxError
        ? fail(error.message, error.libraryHint ?? error.hint)
        : error;
    }
  });
  const plans = { owner: null, byPath: new Map([[path, schedules]]) };
  return Promise.all(validations).then(() => (schedules.length === 0 ? undefined : plans));
}
