import type { ListedStoredSchedule } from "../core/stored_schedule.js";
import type { KindBody, Kinds, ScheduleOptions } from "./api.js";
type OrNull<Options> = {
    readonly [Key in keyof Options]: Options[Key] | null;
};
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
type BodyField<Body> = Partial<Body> extends Body ? {
    readonly body?: Body | null | undefined;
} : {
    readonly body: Body;
};
/** A schedule for `outbox.schedule`. */
export type NewStoredSchedule<K extends Kinds = Kinds, Name extends keyof K & string = keyof K & string> = Name extends unknown ? StoredScheduleOptions & {
    readonly kind: Name;
} & BodyField<KindBody<K[Name]>> : never;
/** The fields of a listed schedule that are no options. */
type ReportedField = Exclude<keyof ListedStoredSchedule, keyof StoredScheduleOptions | "kind" | "body">;
/**
 * An entry of `outbox.schedules` for `outbox.schedule`, with or without changes. Its kind and body
 * are checked only at run time. It needs `created_at`, which tells it from a new schedule.
 */
export type EditedStoredSchedule = StoredScheduleOptions & Pick<ListedStoredSchedule, "kind" | "body" | "created_at"> & Partial<Pick<ListedStoredSchedule, ReportedField>>;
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
export {};
