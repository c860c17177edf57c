/** Turns a payload into the text that people search and preview. Secrets are hidden first. */
import { formatDuration } from "../../core/duration.ts";
import { rawBody, textOf, titleOf } from "../../core/envelope.ts";
import { parseOrText } from "../../core/json.ts";
import { isOverdueAlertKey } from "../../core/overdue_alert.ts";
import { REVIVAL_KIND } from "../../core/revival.ts";
import { escapeControls } from "../../core/text.ts";
import { formatTime } from "../../core/time.ts";
import { hostZone } from "../../platform/host.ts";
import type { SearchableMessage } from "../../store/search/search.ts";
import { redactedPayload } from "./secrets.ts";

const PREVIEW_LENGTH = 200;
const PREVIEW_LINES = 3;
/** How much text precedes a match. More would push the match off a phone's screen. */
const LEAD_LENGTH = 16;

/** Also accepts a payload that was cut off within its body. */
function bodyOf(content: SearchableMessage): string {
  const payload = redactedPayload(content);
  return rawBody(payload) ?? /"body":(.*)/s.exec(payload)?.[1] ?? "{}";
}

/** Decodes the escapes in JSON, and puts `gap` after separators. Numbers keep all their digits. */
function decoded(json: string, gap: string): string {
  let inString = false;
  return json.replace(/\\u[\da-fA-F]{4}|\\["\\/bfnrt]|[",:]|\s+/g, (token) => {
    if (token.startsWith("\\")) return JSON.parse(`"${token}"`) as string;
    if (token === '"') inString = !inString;
    if (inString || token === '"') return token;
    return token === "," || token === ":" ? token + gap : "";
  });
}

/** Yields the body as text, and as JSON with and without spaces, so that either can be pasted. */
export function* bodyTexts(content: SearchableMessage): Generator<string, undefined> {
  const body = bodyOf(content);
  const text = textOf(body);
  if (text !== body) yield text;
  // A body with only `text` is the wrapper that `--text` adds, so its JSON is not searched.
  if (body === "{}" || (text !== body && Object.keys(parseOrText(body) as object).length === 1))
    return;
  yield decoded(body, " ");
  yield decoded(body, "");
}

export function previewOf(content: SearchableMessage): string {
  const alert = untriedAlertPreview(content);
  if (alert !== null) return alert;

  const body = bodyOf(content);
  const ping = content.kind === REVIVAL_KIND ? pingText(body) : null;
  if (ping !== null) return excerpt(ping, 0);

  // A body that was cut off within its text cannot be parsed, so a pattern extracts the text.
  const [, cutOff] = /^\{"text": ?"((?:[^"\\]|\\.)*)\\?$/.exec(body) ?? [];
  if (cutOff !== undefined) return excerpt(decoded(`"${cutOff}`, "").slice(1), 0);

  const text = bodyTexts(content).next().value ?? "";
  // A body without a text is shown as JSON, which includes its title.
  const title = textOf(body) === body ? null : titleOf(body);
  const needsTitle = title !== null && !text.startsWith(`${title} `);
  return excerpt(needsTitle ? `[${title}] ${text}`.trimEnd() : text, 0);
}

/** The text of an overdue alert would say that its job is overdue, although that may be healthy. */
export function untriedAlertPreview(content: SearchableMessage): string | null {
  if (content.attempt > 0 || !isOverdueAlertKey(content.dedup_key)) return null;
  const { job, overdue_s }: Record<string, unknown> = Object(parseOrText(bodyOf(content)));
  if (typeof job !== "string" || typeof overdue_s !== "number") return null;
  return excerpt(`${job}: alert if no run succeeds for ${formatDuration(overdue_s * 1_000)}`, 0);
}

/** Returns the text of a ping, or else its time. Its body may be cut off. */
function pingText(body: string): string | null {
  const [, reset, text] =
    /^\{"reset_epoch":(\d{1,11})(?:\.\d+)?(?:,"text":("(?:[^"\\]|\\.)*)|,"limit"|\})/.exec(body) ??
    [];
  if (reset === undefined) return null;
  if (text !== undefined && text.length > 1) return decoded(text, "").slice(1);
  return reset === "0" ? "reset time unknown" : `reset at ${formatTime(Number(reset), hostZone)}`;
}

/** Returns a few printable lines that start shortly before `index`. */
export function excerpt(text: string, index: number): string {
  const lineStart = index === 0 ? 0 : text.lastIndexOf("\n", index - 1) + 1;
  const start = index - lineStart > 1.5 * LEAD_LENGTH ? index - LEAD_LENGTH : lineStart;
  const part = text.slice(start, start + PREVIEW_LENGTH).replace(/\p{Surrogate}/gu, "");
  const lines = printableLines(part).filter((line) => line.trim() !== "");
  const hasMore = lines.length > PREVIEW_LINES || start + PREVIEW_LENGTH < text.length;
  return `${start > 0 ? "…" : ""}${lines.slice(0, PREVIEW_LINES).join("\n")}${hasMore ? "…" : ""}`;
}

function printableLines(text: string): string[] {
  return text.replaceAll("\t", "  ").split(/\r?\n/).map(escapeControls);
}

/** Returns the strings of a body that have line breaks, each with its path. */
export function multilineTexts(content: SearchableMessage): { path: string; text: string }[] {
  const visit = (value: unknown, path: string): { path: string; text: string }[] => {
    if (typeof value === "string" && value.trim().includes("\n"))
      return [{ path: escapeControls(path.slice(1)), text: printableLines(value).join("\n") }];
    if (typeof value !== "object" || value === null) return [];
    return Object.entries(value).flatMap(([key, member]) => visit(member, `${path}.${key}`));
  };
  return visit(parseOrText(bodyOf(content)), "");
}
