/** Reads a page of the list. */
import type { Messages } from "../../shapes.ts";
import { type FilterParameters, isSearch, queryOf, withValue } from "../url.ts";
import type { ServerAnswer, Ask, ViewLoader } from "../server/answer.ts";

/** A search stops once it has this many rows, which fill a screen. */
const ENOUGH_ROWS = 25;
/** A search stops after this many requests, and a link lets the user continue it. */
const MAX_REQUESTS = 20;
/** A content search covers fewer messages per request, so it gets more until its first match. */
const MAX_SEARCH_REQUESTS = 60;
/** A range of old messages without a match is skipped for this many seconds. */
const SKIP_S = 30;

export function listPath(page: FilterParameters): string {
  return `api/messages?${queryOf(page)}`;
}

/**
 * Once the list has rows, a refresh leaves out newer messages, which would push those rows down.
 */
export function listReader(page: FilterParameters): ViewLoader<Messages> {
  let upto = "";
  const empty = new EmptyStretches();
  const read: ViewLoader<Messages> = async (ask) => {
    const answer = await search(withValue(page, "upto", upto), ask, empty);
    if (answer.value === null) return answer;
    const { rows, top } = answer.value;
    const hasEmptied = upto !== "" && rows.length === 0;
    upto = rows.length === 0 ? "" : top;
    return hasEmptied ? read(ask) : answer;
  };
  return read;
}

/** Fills a page with several requests, because each scans only a limited number of messages. */
async function search(
  page: FilterParameters,
  ask: Ask<Messages>,
  empty: EmptyStretches,
): Promise<ServerAnswer<Messages>> {
  const first = await ask(listPath(page));
  if (first.value === null) return first;

  let { rows } = first.value;
  let next = empty.begin(first.value);
  const limit = (): number =>
    isSearch(page) && rows.length === 0 ? MAX_SEARCH_REQUESTS : MAX_REQUESTS;
  for (let asked = 1; next !== null && rows.length < ENOUGH_ROWS && asked < limit(); asked++) {
    const end = empty.ends.get(next);
    if (end !== undefined) {
      next = end;
      continue;
    }
    const more = await ask(listPath(withValue(page, "after", next)));
    if (more.value === null) return more;
    rows = rows.concat(more.value.rows);
    next = empty.record(next, more.value);
  }

  // Later requests may have found more messages than the first response counted.
  const { total } = first.value;
  const isWhole = next === null && page.every(([name]) => name !== "after");
  const found = { count: Math.max(total.count, rows.length), isMore: total.isMore && !isWhole };
  return { value: { ...first.value, rows, next, total: found }, failure: null };
}

/** Remembers where a rare filter found nothing, or each refresh would read a million messages. */
class EmptyStretches {
  /** The end of each stretch, by its beginning. Null is the end of the list. */
  readonly ends = new Map<string, string | null>();
  private readonly answers = new Map<string, Messages>();
  private first: Messages | null = null;

  /**
   * Forgets the stretches if they are old, or if the first response of a search suggests a change.
   * @returns the cursor from which to continue. New messages move that cursor, so the remembered
   *   one is used, which the known stretches start from.
   */
  begin(first: Messages): string | null {
    const known = this.first;
    const isRecent = known !== null && Math.abs(first.now - known.now) < SKIP_S;
    if (isRecent && findingsOf(known) === findingsOf(first)) return known.next;

    this.ends.clear();
    this.answers.clear();
    this.first = first;
    return first.next;
  }

  /**
   * Returns where to continue. A text search stops at a different message each time, so the earlier
   * end is kept while the rows are the same.
   */
  record(start: string, answer: Messages): string | null {
    const known = this.answers.get(start);
    if (known !== undefined && findingsOf(known) === findingsOf(answer)) return known.next;
    if (answer.rows.length === 0) this.ends.set(start, answer.next);
    else this.answers.set(start, answer);
    return answer.next;
  }
}

function findingsOf({ rows, total, next, troubles: problems }: Messages): string {
  return JSON.stringify([rows.map(({ ref }) => ref), total, next === null, problems]);
}
