/** `outbox.schedule`, `unschedule` and `schedules`. */
import { OutboxError } from "../core/errors.ts";
import { type Schedule, scheduleIn } from "../core/schedule.ts";
import { definitionOf, firstOccurrence, STORED_NAME_BYTES } from "../core/stored_schedule.ts";
import type { ListedStoredSchedule } from "../core/stored_schedule.ts";
import { textProblem } from "../core/text.ts";
import type { ScheduleWrite } from "../store/stored_schedules.ts";
import type { KindBody, Kinds, ScheduleOptions } from "./api.ts";
import { bad, type Check, checkOptions, nameUpTo, wholeNumber } from "./arguments.ts";
import { type Joined, within } from "./backend.ts";
import { STORED_SCHEDULE_COUNTERPARTS } from "./counterparts.ts";
import { then, validated, withLibraryHints } from "./enqueue.ts";
import { OWNER_FILTERS, refuseUndefined } from "./filter.ts";
import { HERE } from "./handle.ts";
import { declaresHandler, kindOf } from "./kinds.ts";
import type { ClientParts } from "./parts.ts";
import { fieldsOf, SCHEDULE_OPTIONS } from "./schedules.ts";

type OrNull<Options> = { readonly [Key in keyof Options]: Options[Key] | null };

/**
 * What a stored schedule has besides its kind and body. It needs either `cron` or `every`. An
 * option that is null is unset.
 */
export interface StoredScheduleOptions extends OrNull<Omit<ScheduleOptions, "kind" | "body">> {
  /** The zone of `cron`; UTC by default. */
  readonly timezone?: string | null | undefined;
  /** The tenant of the schedule and of its messages. An edit cannot change it. */
  readonly tenant_id?: string | null | undefined;
  /** The user of the schedule and of its messages. An edit keeps it if omitted; null removes it. */
  readonly user_id?: string | null | undefined;
}

/** A body that can be empty may be omitted. */
type BodyField<Body> =
  Partial<Body> extends Body
    ? { readonly body?: Body | null | undefined }
    : { readonly body: Body };

/** A schedule for `outbox.schedule`. */
export type NewStoredSchedule<
  K extends Kinds = Kinds,
  Name extends keyof K & string = keyof K & string,
> = Name extends unknown
  ? StoredScheduleOptions & { readonly kind: Name } & BodyField<KindBody<K[Name]>>
  : never;

/** The fields of a listed schedule that are no options. */
type ReportedField = Exclude<
  keyof ListedStoredSchedule,
  keyof StoredScheduleOptions | "kind" | "body"
>;

/**
 * An entry of `outbox.schedules` for `outbox.schedule`, with or without changes. Its kind and body
 * are checked only at run time. It needs `created_at`, which tells it from a new schedule.
 */
export type EditedStoredSchedule = StoredScheduleOptions &
  Pick<ListedStoredSchedule, "kind" | "body" | "created_at"> &
  Partial<Pick<ListedStoredSchedule, ReportedField>>;

/** What `outbox.schedule` returns. */
export interface StoredScheduleAnswer {
  readonly outcome: "created" | "changed" | "unchanged";
}

/** Which schedules `outbox.schedules` returns, and how many. A list selects any of its values. */
export interface StoredScheduleFilter {
  readonly name?: string | readonly string[] | undefined;
  readonly kind?: string | readonly string[] | undefined;
  readonly tenant_id?: string | readonly string[] | undefined;
  readonly user_id?: string | readonly string[] | undefined;
  /** The most schedules to return; 50 by default. 0 means all. */
  readonly limit?: number | undefined;
  /** Continues after this name: the last one of the previous page. */
  readonly after?: string | undefined;
}

type Given = StoredScheduleOptions &
  Pick<ListedStoredSchedule, "kind" | "attempt_limit"> & { readonly body?: unknown };

/** The request checks these two. */
const OPTIONS = { ...SCHEDULE_OPTIONS, tenant_id: () => null, user_id: () => null };

const REPORTED: Readonly<Record<ReportedField, true>> = {
  name: true,
  attempt_limit: true,
  created_at: true,
  updated_at: true,
  next_at: true,
  due_at: true,
  last_at: true,
  last_message: true,
  error: true,
};

/** How far the application's clock may be ahead of the server's without costing a runner a look. */
const CLOCK_TOLERANCE_S = 60;

/** @internal */
export function storeSchedule(
  { backend, kinds }: ClientParts,
  tx: unknown,
  name: string,
  options: Given,
): StoredScheduleAnswer | Promise<StoredScheduleAnswer> {
  return within(backend.join(tx), (joined) => {
    checkName("schedule", name);
    const schedule = checkedSchedule(name, options, kinds);
    const keepsUser = options.user_id === undefined;
    const store = (to: Joined): StoredScheduleAnswer | Promise<StoredScheduleAnswer> =>
      then(
        withLibraryHints(() => to.storeSchedule(writeOf(schedule, keepsUser, kinds))),
        (outcome) => {
          if (outcome === "other tenant") throw otherTenant(name);
          if (outcome === "other kind") throw otherKind(name);
          return { outcome };
        },
      );

    // As for an enqueue, the application may roll back during an asynchronous validation.
    const valid = validated(joined, kindOf(kinds, options.kind), schedule.request);
    if (!(valid instanceof Promise)) return store(joined);
    return Promise.all([joined.pinned?.(), valid]).then(([pinned = joined]) => store(pinned));
  });
}

function checkedSchedule(name: string, given: Given, kinds: Kinds | undefined): Schedule {
  try {
    // Without a kind, `name` may be a job's name from another queue, and the check says so.
    const options = (given?.kind === undefined ? given : optionsIn(given)) as ScheduleOptions;
    checkOptions("its options", options, OPTIONS, STORED_SCHEDULE_COUNTERPARTS);
    // Workers may be in different zones, also on SQLite.
    const { timezone = "UTC" } = options;
    return scheduleIn({ ...fieldsOf(options, kinds, given.attempt_limit), name, timezone }, "");
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    throw bad(
      `schedule ${JSON.stringify(name)}: ${error.message}`,
      error.libraryHint ?? error.hint,
    );
  }
}

/** Drops the options that are null, and what a listed schedule reports. Unknown keys stay. */
function optionsIn(given: Given): object {
  const entries = Object.entries(given).filter(([key, value]) => {
    const isUnset = value === null && Object.hasOwn(OPTIONS, key);
    return !isUnset && !Object.hasOwn(REPORTED, key);
  });
  return Object.fromEntries(entries);
}

function writeOf(schedule: Schedule, keepsUser: boolean, kinds: Kinds | undefined): ScheduleWrite {
  const { timing, request } = schedule;
  const first_after = HERE.clock.now() - ("cron" in timing ? CLOCK_TOLERANCE_S : 0);
  const assumed = request.assumes_handler ? "assumed" : null;
  return {
    ...definitionOf(schedule),
    keeps_user: keepsUser,
    id: HERE.entropy.id(),
    first_at: firstOccurrence(timing, first_after),
    first_after,
    reserves: declaresHandler(kinds, request.kind) ? "confirmed" : assumed,
  };
}

function otherTenant(name: string): OutboxError {
  return bad(
    `schedule ${JSON.stringify(name)} exists with another tenant_id`,
    "put the tenant ID in the name; to give a schedule another tenant, unschedule it first",
  );
}

function otherKind(name: string): OutboxError {
  return bad(
    `schedule ${JSON.stringify(name)} exists with another kind`,
    "put the kind in the name; to free the name, unschedule it first in the same transaction",
  );
}

/**
 * @param tenant removes only a schedule of this tenant; null stands for any
 * @internal
 */
export function removeSchedule(
  { backend }: ClientParts,
  tx: unknown,
  name: string,
  tenant: string | null,
): boolean | Promise<boolean> {
  return within(backend.join(tx), (joined) => {
    checkName("unschedule", name);
    return withLibraryHints(() => joined.removeSchedule(name, tenant));
  });
}

function checkName(call: string, name: unknown): void {
  const problem = nameUpTo(STORED_NAME_BYTES)(name);
  if (problem !== null)
    throw bad(`the name of a schedule ${problem}`, `pass it to ${call}() after the transaction`);
}

/** A driver would turn a NUL or a lone surrogate into another text. */
const text: Check = (value) =>
  typeof value === "string" ? textProblem(value, Infinity) : "must be a string";
const texts: Check = (value) => [value].flat().map(text).find(Boolean) ?? null;

const FILTERS: Readonly<Record<keyof StoredScheduleFilter, Check>> = {
  name: texts,
  kind: texts,
  tenant_id: texts,
  user_id: texts,
  limit: wholeNumber,
  after: text,
};

/** The largest limit that both engines accept. */
const ALL = 2 ** 31 - 1;

/**
 * @param tenant lists only the schedules of this tenant; null stands for all
 * @internal
 */
export async function listSchedules(
  { read, check }: ClientParts,
  filter: StoredScheduleFilter,
  tenant: string | null,
): Promise<readonly ListedStoredSchedule[]> {
  refuseUndefined("schedules", filter, tenant === null ? [...OWNER_FILTERS, "name"] : []);
  checkOptions("the filters", filter, FILTERS);
  await check?.("schedules", filter);

  const listOf = (given?: string | readonly string[]): string[] | undefined =>
    given === undefined ? undefined : [given].flat();
  const named = listOf(filter.tenant_id);
  const tenantId = tenant === null ? named : [tenant].filter((it) => named?.includes(it) ?? true);
  const lists = { tenantId, userId: listOf(filter.user_id), kind: listOf(filter.kind) };
  const selection = { ...lists, name: listOf(filter.name) };
  if (Object.values(selection).some((list) => list?.length === 0)) return [];

  const { limit = 50, after } = filter;
  const page = { ...selection, after, limit: Math.min(limit || ALL, ALL) };
  return read((store) => store.storedSchedules(page));
}
