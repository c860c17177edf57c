/** Shortens a text between whole characters, and marks the cut. */
import { bytesOf } from "./text.ts";

export interface TextLimit {
  readonly size: number;
  /** Characters are counted in UTF-16 units, so a text that fits also fits in code points. */
  readonly unit: "characters" | "bytes";
}

type Unit = TextLimit["unit"];

export const CUT_MARK = "…";

export function sizeOf(text: string, unit: Unit): number {
  return unit === "bytes" ? bytesOf(text) : text.length;
}

/** Keeps the start of a text that exceeds the limit. The mark counts towards the limit. */
export function cutEnd(text: string, { size, unit }: TextLimit): string {
  if (sizeOf(text, unit) <= size) return text;
  return startOf(text, size - sizeOf(CUT_MARK, unit), unit) + CUT_MARK;
}

/** Keeps both ends of a text that exceeds the limit, because a log ends with its error. */
export function cutMiddle(
  text: string,
  { size, unit }: TextLimit,
  mark: string = CUT_MARK,
): string {
  if (sizeOf(text, unit) <= size) return text;
  const room = Math.max(0, size - sizeOf(mark, unit));
  const start = startOf(text, Math.ceil(room / 2), unit);
  return start + mark + endOf(text, room - sizeOf(start, unit), unit);
}

/** In UTF-16 units. A longer grapheme cluster is split, so that it cannot displace the text. */
const LONGEST_CLUSTER = 64;

let segmenter: Intl.Segmenter | undefined;

function clusterAt(text: string, position: number): Intl.SegmentData | undefined {
  segmenter ??= new Intl.Segmenter();
  return segmenter.segment(text).containing(position);
}

function splitsSurrogates(text: string, position: number): boolean {
  return (text.codePointAt(position - 1) ?? 0) > 0xffff;
}

/** Cuts a text that exceeds `size` to the longest prefix that fits, between grapheme clusters. */
export function startOf(text: string, size: number, unit: Unit): string {
  // Whether a cluster ends at a position depends only on the code points up to the next one.
  const head = text.slice(0, size + 2);
  let end = size;
  if (unit === "bytes") end = new TextEncoder().encodeInto(head, new Uint8Array(size)).read;
  else if (splitsSurrogates(head, end)) end -= 1;

  const clusterStart = clusterAt(head, end)?.index ?? end;
  return head.slice(0, end - clusterStart > LONGEST_CLUSTER ? end : clusterStart);
}

/** Like `startOf`, for the longest suffix. */
function endOf(text: string, size: number, unit: Unit): string {
  let start = Math.max(0, text.length - size);
  if (unit === "bytes") {
    const tail = text.slice(start);
    const excess = bytesOf(tail) - size;
    const { read, written } = new TextEncoder().encodeInto(tail, new Uint8Array(excess));
    start += written < excess ? read + 1 : read;
  }
  if (splitsSurrogates(text, start)) start += 1;

  const cluster = clusterAt(text, start);
  if (cluster === undefined || cluster.index === start) return text.slice(start);
  const clusterEnd = cluster.index + cluster.segment.length;
  return text.slice(clusterEnd - start > LONGEST_CLUSTER ? start : clusterEnd);
}
