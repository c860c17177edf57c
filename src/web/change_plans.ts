/**
 * Previews and applies the dashboard's changes. A preview stores a plan, with an operation for each
 * source, and gives the browser its random name. Confirming applies that stored plan, so a change
 * can do nothing that was not shown.
 */
import type { Context } from "../app/context.ts";
import { type Source, sourcesOf } from "../app/database/databases.ts";
import { inDatabase } from "../app/database/open.ts";
import { failingNote, notHeldText, resumedParts } from "../app/operator/operation_text.ts";
import {
  apply,
  type ApplyOptions,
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
import { count, errorText } from "../core/format.ts";
import { capitalized, escapeControls, isConnectionUrl } from "../core/text.ts";
import { noteLine } from "../diagnostics/fixes.ts";
import { erasesOwner } from "../store/batches.ts";
import type { Store } from "../store/store.ts";
import { Refusal } from "./access.ts";
import { commandOf, readChangeRequest, scheduleIn, splitBySource } from "./change_request.ts";
import type { ChangeReport, Preview } from "./change_shapes.ts";
import { changeCounted, changeListed, outOfDate } from "./confirmed_change.ts";
import { reportHold, withEarlierHolds } from "./hold_plan.ts";
import { leftInOthers, mustReachAll } from "./other_sources.ts";
import { countOf, notesOf, summaryOf } from "./preview.ts";
import { runPreview, runShown } from "./schedule_plan.ts";

/**
 * Most dialogs are closed without using their plan, so the oldest plans beyond this are dropped.
 */
export const MAX_PLANS = 100;
/** A plan keeps the number of each message. Beyond this sum, the oldest plans are dropped. */
const MAX_PLANNED_MESSAGES = 5_000_000;

interface Plan {
  readonly run: () => Promise<ChangeReport>;
  readonly messages: number;
}

/** What a plan does in one source. */
interface Part extends Effect {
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
  private readonly plans = new Map<string, Plan>();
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

    const effects: Part[] = [];
    const errors: OutboxError[] = [];
    const unreached: string[] = [];
    for (const { source, operation, ids } of targets) {
      try {
        await inDatabase(source, context, async (store) => {
          if (!isReadOnly) await checkRole(store);
          const effect = await preview(store, operation, { ...context, signal: stop });
          for (const note of notesOf(effect, ids, await store.now()))
            notes.push(sentence(source, note));
          const { endNote, ...planned } = await withEarlierHolds(effect, store, context);
          if (endNote !== undefined) notes.push(sentence(source, endNote));
          effects.push({ ...planned, source });
          if (operation.verb === "retry" && "filter" in operation && !effect.changes)
            notes.push(...(await failingNotes(store, source, query, { ...context, signal: stop })));
        });
      } catch (error) {
        if (!(error instanceof OutboxError)) throw error;
        errors.push(error);
        // A missing database has no messages, but it would lack the hold once it has some.
        if (error.kind === "no" && ids.length === 0 && !("scope" in operation)) continue;
        const note = sentence(source, `skipped: ${errorText(error)}`);
        notes.push(note);
        if (mustReachAll(operation)) unreached.push(note);
      }
    }

    const [first] = effects;
    const requested = targets[0]?.operation;
    if (first === undefined || requested === undefined) throw errors[0];
    notes.push(...(await leftInOthers(requested, query, { ...context, signal: stop })));
    const leftElsewhere = async (): Promise<readonly string[]> => [
      ...unreached,
      ...(await leftInOthers(requested, query, context).catch(unknownRest)),
    ];

    const parts = effects.filter(({ changes }) => changes);
    const shown = (parts.length === 0 ? effects : parts).filter((each) => !each.leavesOther);
    // An erasure must also report the messages that arrive in a source that has none now.
    const asked = first.operation;
    const isErasure = "filter" in asked && erasesOwner(asked, asked.filter);
    return {
      ...summaryOf(asked, effects),
      notes,
      command: shown.map((each) => commandOf(each.operation, query, each.source)).join("\n"),
      isReadOnly,
      plan:
        isReadOnly || parts.length === 0
          ? null
          : this.keepParts(isErasure ? effects : parts, leftElsewhere),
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
    const report = plan.run().finally(() => this.running.delete(report));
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

  /** @param leftElsewhere says, after the change, what it has left in other sources */
  private keepParts(
    parts: readonly Part[],
    leftElsewhere: () => Promise<readonly string[]>,
  ): string {
    const run = async (): Promise<ChangeReport> => {
      const { isDone, says } = await this.runAll(parts);
      const left = await leftElsewhere();
      return { isDone: isDone && left.length === 0, says: [...says, ...left] };
    };
    return this.keep(run, countMessages(parts));
  }

  private keep(run: Plan["run"], messages = 0): string {
    const name = this.context.entropy.token();
    this.plans.set(name, { run, messages });

    let planned = this.plans.values().reduce((sum, plan) => sum + plan.messages, 0);
    for (const [oldest, plan] of this.plans) {
      const isWithinLimits = this.plans.size <= MAX_PLANS && planned <= MAX_PLANNED_MESSAGES;
      if (isWithinLimits || oldest === name) break;
      this.plans.delete(oldest);
      planned -= plan.messages;
    }
    return name;
  }

  private async runAll(parts: readonly Part[]): Promise<ChangeReport> {
    const says: string[] = [];
    let isDone = true;
    let left = 0;
    for (const part of parts) {
      const say = (text: string): void => void says.push(sentence(part.source, text));
      let changed = 0;
      const onProgress = (soFar: number): void => void (changed = soFar);
      try {
        if (!(await applyPart(part, { ...this.context, warn: say, onProgress }, say)))
          isDone = false;
      } catch (error) {
        isDone = false;
        say(errorText(error));
      }
      left += Math.max(0, countMessages([part]) - changed);
    }

    if (left === 0) return { isDone, says };
    const all = countMessages(parts);
    const total = `${left} of ${count(all, "message")} ${left === 1 ? "was" : "were"} left unchanged`;
    return { isDone: false, says: all === 1 ? says : [total, ...says] };
  }
}

/** The change has been made by now, so an error must not replace its report. */
function unknownRest(error: unknown): readonly string[] {
  return [escapeControls(`Could not look at the other sources: ${errorText(error)}`)];
}

/** Adds up the messages that these parts are to retry, cancel or purge. */
function countMessages(parts: readonly Part[]): number {
  return parts
    .filter(({ operation }) => "filter" in operation || "refs" in operation)
    .reduce((sum, part) => sum + countOf(part), 0);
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
  if ("filter" in operation || "refs" in operation) {
    await checkCurrent(part, context);
    return "filter" in operation
      ? changeCounted({ ...part, operation }, context, say)
      : changeListed({ ...part, operation }, context, say);
  }

  if (operation.verb === "resume") {
    const resumed = await applyIfCurrent(part, operation, context);
    const isDone = resumed.holds > 0 || resumed.circuit !== null;
    if (operation.only === "circuit" && resumed.wasRateLimited !== true)
      say(`the circuit breaker ${isDone ? `for ${resumed.circuit} was reset` : "is not open"}`);
    else if (isDone) for (const what of resumedParts(resumed)) say(`${what} ended`);
    else say(notHeldText(operation.scope, resumed.left, naming));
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
  if (!isSame) throw outOfDate();
}

function sentence({ name, isOneOfSeveral = false }: Source, text: string): string {
  return escapeControls(capitalized(isOneOfSeveral ? `in ${name}: ${text}` : text));
}
