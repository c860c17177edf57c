/** The view of one message: what `show` prints, without the ack token. */
import { shownSummary } from "../../core/stored_text.ts";
import { multilineTexts } from "../../app/messages/content.ts";
import type { Source } from "../../app/database/databases.ts";
import { explainMessage, fieldsOf, indentedLines } from "../../app/messages/message_details.ts";
import { copiesOf, currentCopy } from "../../app/messages/message_ids.ts";
import type { OpenSource } from "../../app/database/open.ts";
import {
  redactedPayload,
  redactedResult,
  secretsHiderOf,
  withoutSecrets,
} from "../../app/messages/secrets.ts";
import { knownSources } from "../../app/status/status.ts";
import { type Inspector, createInspector } from "../../app/status/surroundings.ts";
import { rawBody } from "../../core/envelope.ts";
import { errorLine } from "../../core/error_line.ts";
import { OutboxError } from "../../core/errors.ts";
import { shortened } from "../../core/format.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { commandFor, type GivenRef, readRef, refOf } from "../../core/ref.ts";
import { escapeControls } from "../../core/text.ts";
import { attemptsOf, type Result } from "../../diagnostics/attempt_report.ts";
import { auditText } from "../../diagnostics/audit_text.ts";
import type { View } from "../../diagnostics/causes.ts";
import type { MessageExplanation } from "../../diagnostics/explain.ts";
import { inShell, fixForMessage } from "../../diagnostics/fixes.ts";
import type { MessageWithHistory } from "../../store/view.ts";
import type {
  Field,
  CommonViewFields,
  QueryParams,
  ShownMessage,
  ShownFix,
  Tone,
} from "../shapes.ts";
import type { Reader } from "./reader.ts";
import { rowOf } from "./row.ts";
import { resumeFix, scopeOf, shownFix } from "./problems.ts";

/** @throws OutboxError `no` if there is no such message; another kind if a source cannot be read */
export async function messageView(reader: Reader, query: URLSearchParams): Promise<ShownMessage> {
  const text = query.get("id")?.trim() ?? "";
  const given = readRef(text);
  const inspector = createInspector(reader.context);
  const sources = await knownSources(inspector);
  const { wrong } = await inspector.reading();
  if (sources.length === 0 && wrong !== null) throw wrong;

  const { answers, unopened } = await reader.readAll(
    sources.filter((source) => mayHave(source, given)),
    async (source) => {
      const [copy] = await copiesOf(given.ref, [source]);
      return copy
        ? [{ ...copy, source, message: await messageOf(copy.found, source, inspector) }]
        : [];
    },
  );

  const place = currentCopy(text, answers.flat());
  if (place instanceof OutboxError) throw place;
  if (place !== undefined) return { ...reader.frame(sources, [place.source]), ...place.message };

  const away = unopened.find(({ error }) => error.kind !== "no");
  throw away?.error ?? new OutboxError("no", `message ${shortened(text)} not found`, "");
}

function mayHave({ name, naming, isOneOfSeveral }: Source, { source, ref }: GivenRef): boolean {
  if (source !== null) return source === (naming.source ?? name);
  return isOneOfSeveral !== true || name === "default" || (ref !== null && "id" in ref);
}

function toneOf({ is, isSuccess }: Result): Tone {
  if (is === "running") return "waits";
  return isSuccess ? "over" : "blocked";
}

async function messageOf(
  found: MessageWithHistory,
  source: OpenSource,
  inspector: Inspector,
): Promise<Omit<ShownMessage, keyof CommonViewFields>> {
  const { aheadS } = source;
  const row = { ...found.row, ack_token: null };
  const explainContext = await explainMessage({ ...source, found: { ...found, row } }, inspector);
  const { explained } = explainContext;

  const hide = secretsHiderOf(row);
  const shown = (text: string): string => escapeControls(hide(text));
  const shownLines = (text: string): string =>
    hide(text).split(/\r?\n/).map(escapeControls).join("\n");

  const last_error = row.last_error === null ? null : errorLine(hide(row.last_error));
  const payload = redactedPayload(row);
  const { result, result_error, progress } = found.sequel;
  const sequel = {
    ...found.sequel,
    result_error: result_error && hide(result_error),
    progress: progress && {
      ...progress,
      value: redactedResult(progress.value, found.row.ack_token),
    },
  };
  const lastRetry = found.history.findLastIndex(
    ({ reason_code }) => shortReason(reason_code) === "operator_retry",
  );

  return {
    ...rowOf(row, explained, source),
    why: escapeControls(explained.why),
    // These sentences may be about another message.
    then: explained.whatNext.map((text) => escapeControls(withoutSecrets(text, row.id))),
    remedies: fixesOf(row, explained, source),
    resume: explained.is === "destination" ? resumeFix(row.deliver_to, source) : null,
    fields: linkedFields({ ...found, row: { ...row, last_error }, sequel }, source, explainContext),
    dueAt: row.status === "pending" ? row.next_attempt_at - aheadS : null,
    expiresAt: row.expires_at === null ? null : row.expires_at - aheadS,
    attempts: attemptsOf(found.history, explained.is === "running").map((attempt) => ({
      number: attempt.number,
      tookMs: attempt.tookMs,
      startedAt: attempt.startedAt - aheadS,
      tone: toneOf(attempt.result),
      result: shown(attempt.result.text),
      head: shownLines(attempt.head),
      tail: shownLines(attempt.tail),
    })),
    attemptsBeforeRetry: attemptsOf(found.history.slice(0, lastRetry + 1), false).length,
    body: indentedLines(rawBody(payload) ?? "{}").join("\n"),
    envelope: indentedLines(payload).join("\n"),
    result: result && indentedLines(redactedResult(result, found.row.ack_token)).join("\n"),
    texts: multilineTexts(row),
    history: found.history.map((each) => ({
      at: each.created_at - aheadS,
      status: shown(each.status),
      what: shown(shownSummary(each.reason_summary)),
      who: shown(each.source),
    })),
    audit: found.audit.map((each) => ({
      at: each.created_at - aheadS,
      action: shown(each.action),
      who: shown(explainContext.personOf(each.actor)),
      details: shown(each.details),
      text: shown(auditText(each)),
    })),
  };
}

function fixesOf(
  { seq, status }: MessageWithHistory["row"],
  { is, fixes }: MessageExplanation,
  source: Source,
): readonly ShownFix[] {
  const { naming } = source;
  // The command that acknowledges has the token in it, so only a terminal shows it.
  const show = inShell("Show the ack command", commandFor("show", seq, naming));
  const purge = {
    label: "Purge",
    command: commandFor("purge", seq, naming),
    verb: "purge",
    params: { id: refOf(seq, naming) },
  } as const;

  // The fixes of a message that waits behind another act on that other one. The dashboard has no
  // shell, so it needs a button to cancel this message too.
  const cancel = fixForMessage("Cancel this message", "cancel", seq, naming);
  const lacksCancel =
    status === "pending" && fixes.every(({ command }) => command !== cancel.command);

  return [
    ...(is === "unacknowledged" ? [show] : []),
    ...fixes,
    ...(lacksCancel ? [cancel] : []),
    ...(is === null ? [purge] : []),
  ].map((fix) => shownFix(fix, scopeOf(source)));
}

function linkedFields(found: MessageWithHistory, source: Source, view: View): readonly Field[] {
  const { row } = found;
  // A destination is the same in every source, but two applications may use one ID for two things.
  const scopeFor = (filter: string): QueryParams => (filter === "to" ? {} : scopeOf(source));
  const fields = fieldsOf(found, view).map(({ label, value, filter, isTime, ref }) => ({
    label,
    value: escapeControls(value),
    look:
      ref !== undefined
        ? { id: ref }
        : filter === undefined
          ? null
          : { [filter]: value, ...scopeFor(filter) },
    isTime,
  }));

  const first = row.waits_for === null ? null : refOf(row.waits_for, source.naming);
  return [
    ...fields,
    ...(first === null ? [] : [{ label: "blocked by", value: first, look: { id: first } }]),
    { label: "ID", value: escapeControls(row.id), look: null },
  ];
}
