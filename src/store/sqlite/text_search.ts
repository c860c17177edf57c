/** Searches text synchronously, because the library may be in the caller's transaction. */
import { mayContain } from "../search/content.ts";
import type { SearchableMessage, ScanOptions } from "../search/search.ts";
import type { Listed, PageQuery } from "../view.ts";
import { byRef, listWhere } from "./read.ts";
import { whereOf } from "./dialect.ts";
import type { Handle } from "./sqlite.ts";

const CHUNK = 500;

/** Lists the messages of a page that match. Payloads can be large, so it reads one at a time. */
export function listMatching(
  db: Handle,
  page: PageQuery & ScanOptions,
  now: number,
  isMatch: (content: SearchableMessage) => boolean,
): Listed[] {
  const filter = whereOf(page.selection, now);
  // The caller's connection may have made LIKE case-sensitive.
  const text = mayContain(page.words, (column) => `lower(${column})`);
  const where = `${filter.where} AND (${text.where})`;
  const params = { ...filter.params, ...text.params };

  const rows: Listed[] = [];
  for (let { after } = page; ;) {
    const candidates = listWhere(db, { ...page, after, limit: CHUNK }, { where, params });
    for (const row of candidates) {
      const content = byRef(db, { seq: row.seq });
      if (content !== null && isMatch(content)) rows.push(row);
      if (page.limit > 0 && rows.length === page.limit) return rows;
      after = row.seq;
    }
    if (candidates.length < CHUNK) return rows;
  }
}
