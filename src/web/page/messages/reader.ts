/** Reads a page of the list. */
import type { Messages } from "../../shapes.ts";
import { type Filter, queryOf, withValue } from "../address.ts";
import type { Answer, Ask, Reader } from "../server/answer.ts";

/** These fill a screen. */
const ENOUGH_ROWS = 25;
/** After so many requests, a link lets the reader search on. */
const MAX_REQUESTS = 20;

export function listPath(page: Filter): string {
  return `api/messages?${queryOf(page)}`;
}

/** While there are rows, newer messages stay out, so that they do not push those rows down. */
export function listReader(page: Filter): Reader<Messages> {
  let upto = "";
  const read: Reader<Messages> = async (ask) => {
    const answer = await search(withValue(page, "upto", upto), ask);
    if (answer.value === null) return answer;
    const { rows, top } = answer.value;
    const hasEmptied = upto !== "" && rows.length === 0;
    upto = rows.length === 0 ? "" : top;
    return hasEmptied ? read(ask) : answer;
  };
  return read;
}

/** The server looks through a limited number of messages for each request. */
async function search(page: Filter, ask: Ask<Messages>): Promise<Answer<Messages>> {
  const first = await ask(listPath(page));
  if (first.value === null) return first;
  let { rows, next } = first.value;
  for (let asked = 1; next !== null && rows.length < ENOUGH_ROWS && asked < MAX_REQUESTS; asked++) {
    const more = await ask(listPath(withValue(page, "after", next)));
    if (more.value === null) return more;
    rows = rows.concat(more.value.rows);
    next = more.value.next;
  }
  // The search may have got further than the count.
  const { total } = first.value;
  const isWhole = next === null && page.every(([name]) => name !== "after");
  const found = { count: Math.max(total.count, rows.length), isMore: total.isMore && !isWhole };
  return { value: { ...first.value, rows, next, total: found }, failure: null };
}
