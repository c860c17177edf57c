import type { MessageFilter } from "./api.js";
/** How many stored messages of a kind have each status. */
export interface KindCounts {
    readonly kind: string;
    readonly pending: number;
    /**
     * The pending messages whose due time has come, even if a hold or a limit blocks them. The other
     * pending messages are scheduled, or are waiting for a retry or an acknowledgement.
     */
    readonly due: number;
    readonly delivering: number;
    readonly delivered: number;
    readonly acked: number;
    readonly dead_letter: number;
    /** Includes the cancelled and the replaced messages. */
    readonly expired: number;
}
/** The filters of `list`, without paging and text search. */
export type CountFilter = Omit<Exclude<MessageFilter, {
    readonly all: true;
}>, "search" | "error" | "all">;
