import type { KindBody, Kinds, ScheduleOptions } from "./api.js";
/** What a stored schedule has besides its kind and body. It needs either `cron` or `every`. */
export interface StoredScheduleOptions extends Omit<ScheduleOptions, "kind" | "body"> {
    /** The zone of `cron`; UTC by default. */
    readonly timezone?: string | undefined;
    /** The tenant of the schedule and of its messages. An edit cannot change it. */
    readonly tenant_id?: string | null | undefined;
    /** The user of the schedule and of its messages. An edit keeps it if omitted; null removes it. */
    readonly user_id?: string | null | undefined;
}
/** A body that can be empty may be omitted. */
type BodyField<Body> = Partial<Body> extends Body ? {
    readonly body?: Body | undefined;
} : {
    readonly body: Body;
};
/** A schedule for `outbox.schedule`. */
export type NewStoredSchedule<K extends Kinds = Kinds, Name extends keyof K & string = keyof K & string> = Name extends unknown ? StoredScheduleOptions & {
    readonly kind: Name;
} & BodyField<KindBody<K[Name]>> : never;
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
