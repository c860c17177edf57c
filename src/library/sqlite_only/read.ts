/** Reads messages in the program's open transaction. */
import { matchOf, splitSearch } from "../../app/messages/search.ts";
import { withBody } from "../../core/envelope.ts";
import { hasTextFilter } from "../../core/filters.ts";
import { hostClock } from "../../platform/host.ts";
import { byRef, list as listRows } from "../../store/sqlite/read.ts";
import type { Handle } from "../../store/sqlite/sqlite.ts";
import { countPending as depth } from "../../store/sqlite/stats.ts";
import { listMatching } from "../../store/sqlite/text_search.ts";
import type { Listed, PageQuery } from "../../store/view.ts";
import type { StoredMessage } from "../api.ts";
import { type Id, refOf } from "../arguments.ts";
import type { Database } from "../database.ts";
import { type ListFilter, pageOf } from "../filter.ts";
import { reading } from "../handle.ts";

/**
 * SQLite only. Returns one message with its envelope (`payload`, JSON text), its parsed `body` and
 * its tokens; null if there is none.
 * @throws OutboxError `no` if the tables are missing
 * @example get(db, 417)?.status
 */
export function get(db: Database, id: Id): StoredMessage | null {
  const ref = refOf(id);
  const row = reading(db, (db) => (ref === null ? null : byRef(db, ref)));
  return row && withBody(row);
}

/**
 * SQLite only. Lists messages in the order of their commits, newest first by default. Rows have no
 * payload and no tokens.
 * @throws OutboxError `data` if a filter is unknown, invalid or an empty list, `no` if the tables
 *   are missing
 * @example list(db, { status: "dead_letter", limit: 10 })
 */
export function list(db: Database, filter: ListFilter = {}): Listed[] {
  const wanted = pageOf(filter);
  return reading(db, (handle) => listBy(handle, wanted));
}

/**
 * SQLite only. Counts the messages that are pending or claimed
 * (docs/internals/decisions.md#counters). It reads a counter, so it takes microseconds for any
 * number of rows. Inside a transaction, it includes that transaction's changes.
 * @throws OutboxError `no` if the tables are missing
 * @example if (countPending(db) > 1_000) throw new Error("nobody drains the outbox");
 */
export function countPending(db: Database): number {
  return reading(db, (db) => depth(db));
}

/** @internal Lists a page in the caller's transaction, with or without text filters. */
export function listBy(db: Handle, page: PageQuery): Listed[] {
  if (!hasTextFilter(page.selection)) return listRows(db, page, hostClock.now());
  const search = splitSearch(page.selection);
  return listMatching(
    db,
    { ...page, ...search },
    hostClock.now(),
    (content) => matchOf(content, search) !== null,
  );
}
