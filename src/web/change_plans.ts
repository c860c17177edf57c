/**
 * Previews and applies the dashboard's changes. A preview stores a plan, with an operation for each
 * source, and gives the browser its random name. Confirming applies that stored plan, so a change
 * can do nothing that was not shown.
 */
import { changeDatabase } from "../app/operator/bulk_change.ts";
import type { Context } from "../app/context.ts";
import { type Source, sourcesOf } from "../app/database/databases.ts";
import { blockerNotes } from "../app/operator/blockers.ts";
import { inDatabase } from "../app/database/open.ts";
import {
  changedText,
  failingNote,
  INTERRUPTED,
  notHeldText,
  refusalLines,
  refusalOf,
  resumedParts,
  totalsOf,
  unerasedLines,
} from "../app/operator/operation_text.ts";
import {
  apply,
  type ApplyOptions,
  isRefused,
  isRetryNow,
  type Operation,
  type ResultOf,
  whenUnlocked,
} from "../app/operator/operations.ts";
import { type Effect, preview } from "../app/operator/preview.ts";
import { findSchedule } from "../app/schedules/schedule_run.ts";
import { lenientSettings } from "../app/database/settings.ts";
import { applyInThread } from "./thread.ts";
import { OutboxError } from "../core/errors.ts";
import { narrowedTo } from "../core/filters.ts";
import { errorText } from "../core/format.ts";
import { capitalized, escapeControls, isConnectionUrl } from "../core/text.ts";
import { noteLine } from "../diagnostics/fixes.ts";
import { erasesOwner } from "../store/batches.ts";
import { countRefused } from "../store/operations.ts";
import type { Store } from "../store/store.ts";
import { Refusal } from "./access.ts";
import { commandOf, readChangeRequest, scheduleIn, splitBySource } from "./change_request.ts";
import type { ChangeReport, Preview } from "./change_shapes.ts";
import { reportHold, withShortening } from "./hold_plan.ts";
import { notesOf, summaryOf } from "./preview.ts";
import { runPreview, runShown } from "./schedule_plan.ts";

/**
 * Most dialogs are closed without using their plan, so the oldest plans beyond this are dropped.
 */
export const MAX_PLANS = 100;

/** What a plan does in one source. */
interface Part extends Pick<Effect, "operation" | "isCurrent"> {
  readonly source: Source;
}

export interface PlanOptions {
  readonly readOnly: boolean;
  /** Aborted when the server shuts down. */
  readonly stop: AbortSignal;
}

export class ChangePlans {
  private readonly context: Context & ApplyOptions;
  private readonly options: PlanOptions;
  /** By their names, the oldest first. */
  private readonly plans = new Map<string, () => Promise<ChangeReport>>();
  private readonly running = new Set<Promise<unknown>>();

  constructor(context: Context, options: PlanOptions) {
    this.context = { ...context, signal: options.stop };
    this.options = options;
  }

  /** @throws OutboxError if the request is wrong, or if none of its sources answers */
  async preview(query: URLSearchParams, stop: AbortSignal): Promise<Preview> {
    if (query.get("verb") === "run") return this.previewRun(scheduleIn(query));
    const { context } = this;
    const isReadOnly = this.options.readOnly;
    const all = await currentSources(context);
    const notes: string[] = [];
    const warn = (text: string): void => void notes.push(escapeControls(capitalized(text)));

    const targets = splitBySource(query).flatMap((part) => {
      const { operation, sources } = readChangeRequest(part, all, { ...context, warn });
      return sources.map((source) => ({ source, operation, ids: part.getAll("id") }));
    });

    const effects: (Effect & Part)[] = [];
    const errors: OutboxError[] = [];
    for (const { source, operation, ids } of targets) {
      try {
        await inDatabase(source, context, async (store) => {
          if (!isReadOnly) await checkRole(store);
          const effect = await preview(store, operation, { ...context, signal: stop });
          for (const note of notesOf(effect, ids, await store.now()))
            notes.push(sentence(source, note));
          const { shortens, ...planned } = await withShortening(effect, store, context);
          if (shortens !== undefined) notes.push(sentence(source, shortens));
          effects.push({ ...planned, source });
          if (operation.verb === "retry" && "filter" in operation && !effect.changes)
            notes.push(...(await failingNotes(store, source, query, { ...context, signal: stop })));
        });
      } catch (error) {
        if (!(error instanceof OutboxError)) throw error;
        errors.push(error);
        // A missing database has no messages.
        if (error.kind !== "no" || ids.length > 0)
          notes.push(sentence(source, `skipped: ${errorText(error)}`));
      }
    }

    const [first] = effects;
    if (first === undefined) throw errors[0];
    const parts = effects.filter(({ changes }) => changes);
    const shown = (parts.length === 0 ? effects : parts).filter((each) => !each.leavesOther);
    return {
      ...summaryOf(first.operation, effects),
      notes,
      command: shown.map(({ operation, source }) => commandOf(operation, query, source)).join("\n"),
      isReadOnly,
      plan: isReadOnly || parts.length === 0 ? null : this.keep(() => this.runAll(parts)),
    };
  }

  /**
   * Runs a plan to its end, even if the page is closed meanwhile.
   * @throws Refusal
   */
  change(name: string): Promise<ChangeReport> {
    if (this.options.readOnly)
      throw new Refusal(403, "the dashboard is read-only", "run the command in a terminal");
    const plan = this.plans.get(name);
    if (plan === undefined)
      throw new Refusal(409, "this confirmation has expired or was already used", "try again");

    this.plans.delete(name);
    const report = plan().finally(() => this.running.delete(report));
    this.running.add(report);
    return report;
  }

  /** Resolves when no change runs. After a signal, each ends with its current batch. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.running);
  }

  private async previewRun(name: string): Promise<Preview> {
    const { context } = this;
    const { readOnly: isReadOnly } = this.options;
    const target = await findSchedule(context, name);
    const isFile = !isConnectionUrl(target.source.path);
    if (!isFile && !isReadOnly) await inDatabase(target.source, context, checkRole);

    const run = (): Promise<ChangeReport> => runShown(target, context);
    const plan = isReadOnly ? null : this.keep(isFile ? () => whenUnlocked(context, run) : run);
    return { ...runPreview(target, context), isReadOnly, plan };
  }

  private keep(plan: () => Promise<ChangeReport>): string {
    const name = this.context.entropy.token();
    this.plans.set(name, plan);
    const [oldest = ""] = this.plans.keys();
    if (this.plans.size > MAX_PLANS) this.plans.delete(oldest);
    return name;
  }

  private async runAll(parts: readonly Part[]): Promise<ChangeReport> {
    const says: string[] = [];
    let isDone = true;
    for (const part of parts) {
      const say = (text: string): void => void says.push(sentence(part.source, text));
      try {
        if (!(await applyPart(part, { ...this.context, warn: say }, say))) isDone = false;
      } catch (error) {
        isDone = false;
        say(errorText(error));
      }
    }
    return { isDone, says };
  }
}

/** Names the failing messages that a retry has not selected, and the command that retries them. */
async function failingNotes(
  store: Store,
  source: Source,
  asked: URLSearchParams,
  context: Context & ApplyOptions,
): Promise<readonly string[]> {
  if (asked.has("failing")) return [];
  const query = new URLSearchParams();
  for (const [name, value] of narrowedTo("failing", [...asked]))
    if (name !== "source") query.append(name, value);
  const { operation } = readChangeRequest(query, [source], context);
  const { counts } = await preview(store, operation, context);
  const failing = counts.values().reduce((sum, each) => sum + each, 0);
  const note = failingNote(failing, commandOf(operation, query, source));
  return failing === 0 ? [] : [sentence(source, noteLine(note))];
}

async function checkRole(store: Store): Promise<void> {
  if ((await store.health())?.mayChange !== false) return;
  const hint = "connect with a role that has run access";
  throw new OutboxError("permission", "this database role has read-only access", hint);
}

/** Reads the settings again, because they may change while the server runs. */
async function currentSources(context: Context): Promise<readonly Source[]> {
  return sourcesOf(context, (await lenientSettings(context)).settings);
}

/** Returns false if something was refused or left undone. */
async function applyPart(
  part: Part,
  context: Context & ApplyOptions,
  say: (text: string) => void,
): Promise<boolean> {
  const { operation, source } = part;
  const { naming } = source;
  if ("filter" in operation) {
    await checkCurrent(part, context);
    const step = await changeDatabase(source, operation, context);
    for (const line of refusalLines(step.refused, operation, false)) say(line);
    say(changedText(step, operation, context));
    const unerased = erasesOwner(operation, operation.filter) ? unerasedLines(step, false) : [];
    for (const line of unerased) say(line);
    if (!step.done) say(INTERRUPTED);
    return step.done && countRefused(step.refused) === 0 && unerased.length === 0;
  }

  if ("refs" in operation) {
    const outcomes = await applyIfCurrent(part, operation, context);
    for (const each of outcomes)
      if (each.outcome !== "changed")
        say(
          `cannot ${operation.verb} ${"row" in each ? each.row.seq : "the message"}: ${refusalOf(each, operation)}`,
        );

    const totals = totalsOf(outcomes, operation, context.clock.now());
    say(changedText(totals, operation, context));
    if (isRetryNow(operation, context.clock.now()) && totals.changed > 0)
      await inDatabase(source, context, async (store) => {
        const ids = operation.refs.map((ref) => ({ store, ref, naming }));
        for (const note of await blockerNotes(ids, context, false)) say(noteLine(note));
      });
    return !outcomes.some((each) => isRefused(each, operation, context.clock.now()));
  }

  if (operation.verb === "resume") {
    const resumed = await applyIfCurrent(part, operation, context);
    const isDone = resumed.holds > 0 || resumed.circuit !== null;
    if (operation.only === "circuit" && resumed.wasRateLimited !== true)
      say(`the circuit breaker ${isDone ? `for ${resumed.circuit} was reset` : "is not open"}`);
    else if (isDone) for (const what of resumedParts(resumed)) say(`${what} ended`);
    else say(notHeldText(operation.scope, naming));
    return isDone;
  }

  if (operation.verb === "hold")
    return reportHold(operation, await applyIfCurrent(part, operation, context), context, say);

  await applyIfCurrent(part, operation, context);
  say("marked dead letters and expired messages as seen");
  return true;
}

/**
 * Applies an operation that takes one transaction, unless its preview is out of date. On SQLite,
 * that check is repeated after each wait for a lock.
 */
function applyIfCurrent<O extends Operation>(
  part: Part,
  operation: O,
  context: Context & ApplyOptions,
): Promise<ResultOf<O>> {
  const { source } = part;
  const isFile = !isConnectionUrl(source.path);
  const attempt = async (): Promise<ResultOf<O>> => {
    await checkCurrent(part, context);
    return isFile && "scope" in operation
      ? applyInThread(source, operation, context)
      : inDatabase(source, context, (store) => apply(store, operation, context));
  };

  // A database server waits for locks by itself.
  return isFile ? whenUnlocked(context, attempt) : attempt();
}

async function checkCurrent(
  { source, isCurrent }: Part,
  context: Context & ApplyOptions,
): Promise<void> {
  const now = (await currentSources({ ...context, warn: () => undefined })).find(
    ({ name }) => name === source.name,
  );
  const isSame =
    now?.path === source.path &&
    (isCurrent === undefined ||
      (await inDatabase(source, context, (store) => isCurrent(store, context))));
  if (!isSame)
    throw new OutboxError("no", "no changes made: the preview is out of date", "try again");
}

function sentence({ name, isOneOfSeveral = false }: Source, text: string): string {
  return escapeControls(capitalized(isOneOfSeveral ? `in ${name}: ${text}` : text));
}
