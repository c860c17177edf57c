import type { MessageFilter } from "./api.js";
/** How many stored messages of a kind have each status. */
export interface KindCounts {
    readonly kind: string;
    readonly pending: number;
    /** The pending messages whose time has come. The others are scheduled or wait for a retry. */
    readonly due: number;
    readonly delivering: number;
    readonly delivered: number;
    readonly acked: number;
    readonly dead_letter: number;
    readonly expired: number;
}
/** The filters of `list`, without paging and text search. */
export type CountFilter = Omit<Exclude<MessageFilter, {
    readonly all: true;
}>, "search" | "error">;
