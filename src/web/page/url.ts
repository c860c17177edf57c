/**
 * Reads and writes the URLs of the views. They differ only in the query, so a proxy may serve
 * the page under any path.
 */
import { isPendingFilter, type Parameter, setsFilter, TEXT_FILTERS } from "../../core/filters.ts";
import type { Range, QueryParams } from "../shapes.ts";

/** Flags of `ls` with their values. A flag may repeat. */
export type FilterParameters = readonly Parameter[];

export type PageLocation =
  | { readonly view: "overview"; readonly range: Range | "auto" }
  | { readonly view: "messages"; readonly filter: FilterParameters; readonly after: string | null }
  | {
      readonly view: "message";
      readonly id: string;
      /** The list to show if there is no such message; null unless the ID was searched for. */
      readonly orSearch: FilterParameters | null;
    };

export const RANGES: readonly Range[] = ["hour", "day", "week"];

export function placeOf(search: string): PageLocation {
  const query = new URLSearchParams(search);
  // The buttons pass this filter to a change, so a link must not smuggle in any other flag.
  const filter = [...query].filter(
    ([name, value]) => setsFilter([name, value]) || (name === "source" && value !== ""),
  );

  const id = query.get("id");
  if (id) {
    const orSearch = query.get("or") === "search" ? withValue(filter, "search", id) : null;
    return { view: "message", id, orSearch };
  }
  if (query.get("view") === "messages")
    return { view: "messages", filter, after: query.get("after") || null };

  if (!query.has("range")) return { view: "overview", range: "auto" };
  return { view: "overview", range: RANGES.find((range) => range === query.get("range")) ?? "day" };
}

export function listUrl(filter: FilterParameters): string {
  return `?${queryOf([["view", "messages"], ...filter])}`;
}

/** Whether the filter has a text, for which the server reads the messages step by step. */
export function isSearch(filter: FilterParameters): boolean {
  return filter.some(([name]) => TEXT_FILTERS.some(({ flag }) => flag === name));
}

/** Searches within a filter. Text that could be a message ID opens that message if it exists. */
export function searchUrl(text: string, filter: FilterParameters): string {
  const mayBeId = /^([\w.-]+:)?(\d{1,15}|[\da-f-]{32,36})$/i.test(text);
  if (!mayBeId) return listUrl(withValue(filter, "search", text));
  return `?${queryOf([["id", text], ["or", "search"], ...withValue(filter, "search", "")])}`;
}

/** Returns the URL of the message or the list that the parameters name. */
export function urlOf(params: QueryParams): string {
  const id = params["id"];
  return id === undefined ? listUrl(Object.entries(params)) : `?${queryOf([["id", id]])}`;
}

/** Leaves colons and slashes as they are, because people read these URLs. */
export function queryOf(filter: FilterParameters): string {
  const query = new URLSearchParams();
  for (const [name, value] of filter) query.append(name, value);
  return query.toString().replaceAll(/%3A|%2F/g, decodeURIComponent);
}

/** Returns the value of a flag, or "" unless it has exactly one. */
export function onlyValue(filter: FilterParameters, name: string): string {
  const [first, second] = filter.filter(([each]) => each === name);
  return first !== undefined && second === undefined ? first[1] : "";
}

/** Returns `failing` or `scheduled` if the filter has it, and else "". */
export function pendingFilterOf(filter: FilterParameters): string {
  return filter.find(([name]) => isPendingFilter(name))?.[0] ?? "";
}

/** Returns the status that the filter implies or names, or "" unless it has exactly one. */
export function statusOf(filter: FilterParameters): string {
  return filter.some(impliesPending) ? "pending" : onlyValue(filter, "status");
}

function impliesPending([name]: Parameter): boolean {
  return isPendingFilter(name) || name === "due-before";
}

/** Replaces the status, and the filters that imply one. The empty value allows all. */
export function withStatus(filter: FilterParameters, status: string): FilterParameters {
  const others = filter.filter((each) => !impliesPending(each));
  return withValue(others, "status", status);
}

/** Replaces all values of a flag. The empty value removes it. */
export function withValue(filter: FilterParameters, name: string, value: string): FilterParameters {
  const others = filter.filter(([each]) => each !== name);
  return value === "" ? others : [...others, [name, value]];
}
