/** Cuts the lists of several sources into pages, in the order of `ls`. */
import type { Source } from "../../app/database/databases.ts";
import { type Listing, mergeLists } from "../../app/messages/messages.ts";
import { OutboxError } from "../../core/errors.ts";
import { shortened } from "../../core/format.ts";
import { readRef, refOf } from "../../core/ref.ts";
import type { ListRow } from "../shapes.ts";

export const PAGE_ROWS = 50;

export interface PageEntry extends Listing {
  /** Null for the first message that a search did not reach. A page must end before it. */
  readonly shown: ListRow | null;
}

/**
 * Takes the newest entries of all lists, and advances the cursor `after` past them.
 * @param lists one for each source, with more entries than a page, or all that its search found
 */
export async function pageOf(
  lists: readonly (readonly PageEntry[])[],
  after: Cursor,
): Promise<{ readonly rows: readonly ListRow[]; readonly next: string | null }> {
  const rows: ListRow[] = [];
  for await (const entry of mergeLists(
    lists.map((list) => list.values()),
    { oldestFirst: false },
  )) {
    if (entry.shown === null || rows.length === PAGE_ROWS) {
      after.set(entry, entry.row.seq + 1);
      return { rows, next: after.toString() };
    }
    rows.push(entry.shown);
    after.set(entry, entry.row.seq);
  }
  return { rows, next: null };
}

/** A place in the merged list: one number for each source, written `417,shop:12`. */
export class Cursor {
  /** The key is the source's prefix in message IDs, or null if it has none. */
  private readonly seqs = new Map<string | null, number>();

  /** @throws OutboxError `usage` */
  constructor(text: string | null) {
    for (const id of text?.match(/[^,]+/g) ?? []) {
      const { source, ref } = readRef(id);
      if (ref === null || !("seq" in ref))
        throw new OutboxError("usage", `invalid cursor "${shortened(id)}"`, "go to the first page");
      this.seqs.set(source, ref.seq);
    }
  }

  get({ naming }: Pick<Source, "naming">): number | undefined {
    return this.seqs.get(naming.source);
  }

  set({ naming }: Pick<Source, "naming">, seq: number): void {
    this.seqs.set(naming.source, seq);
  }

  toString(): string {
    return Array.from(this.seqs, ([source, seq]) => refOf(seq, { source, flags: "" })).join(",");
  }
}
