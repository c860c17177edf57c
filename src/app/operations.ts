/**
 * Changes all messages that a filter matches. Works in batches, so that other processes can write
 * in between. A signal stops it after a batch, and the changes so far stay.
 */
import { OutboxError } from "../core/errors.ts";
import { CHANGEABLE, countRefused, type Step, storedStatus } from "../store/operations.ts";
import { type Args, withSource } from "../cli/args/args.ts";
import type { Change } from "../cli/screens/change.ts";
import { printResult, refusalText } from "../cli/screens/change_result.ts";
import { lenientSettings } from "../cli/context.ts";
import { type Database, databaseOf, type Source } from "../cli/database.ts";
import { clockAheadS } from "./database_clock.ts";
import { exitCode, interruptedCode, OK } from "../cli/exit.ts";
import { type Filter, selectionIn } from "./filters.ts";
import { actorOf, type Io } from "../cli/terminal/io.ts";
import { existingTerms, withStore } from "../cli/open_database.ts";
import { count, warn } from "../cli/terminal/output.ts";
import { sourcesToLookAt } from "../cli/sources.ts";

/** How long SQLite waits for a lock in one call. The process handles no signal during the call. */
export const SHORT_BUSY_MS = 100;
/** How long the command waits for a lock in total, like every other command. */
const PATIENCE_MS = 30_000;
const RETRY_MS = 50;
/**
 * The pause between two batches lets other processes write. SQLite has no queue for its write lock.
 */
export const PAUSE_MS = 25;

const NOTHING: Step = {
  changed: 0,
  statuses: {},
  refused: { wrong_status: 0, live: 0, past_expiry: 0, expires_first: 0, moving: 0 },
  done: false,
  lastDueAt: null,
};

export async function changeByFilter(
  args: Args,
  io: Io,
  change: Change,
  selection: Filter,
): Promise<number> {
  checkStatuses(change, selection);
  const names = new Set(args.list("source"));
  const [first] = names;
  const { settings } = await lenientSettings(withSource(args, first), io);
  const dryRun = args.on("dry-run");
  const { stop } = io.interrupts();
  let result = NOTHING;
  for (const name of names.size === 0 ? [undefined] : names) {
    const database = databaseOf(withSource(args, name), io, settings);
    const step = await changeIn(database, io, { change, selection, dryRun }, result);
    result = sum(result, step);
    if (!step.done) break;
  }
  for (const line of refusalLines(result.refused, change, dryRun)) warn(io, line);
  const refused = countRefused(result.refused);
  const lastDueAt = change.gapS === 0 ? null : result.lastDueAt;
  await printResult(args, io, change, { ...result, refused, lastDueAt });
  if (!result.done) {
    warn(io, "interrupted, not all was looked at; the same command goes on with the rest");
    return interruptedCode(stop);
  }
  if (names.size === 0) {
    const others = sourcesToLookAt(withSource(args, undefined), io, settings).slice(1);
    await tellOthers(others, io, change, selection);
  }
  return refused > 0 ? exitCode("no") : OK;
}

interface Asked {
  readonly change: Change;
  readonly selection: Filter;
  readonly dryRun: boolean;
}

/**
 * @param before the changes in earlier databases
 * @returns the changes, with `lastDueAt` by the clock of this machine
 */
async function changeIn(
  database: Database,
  io: Io,
  { change, selection, dryRun }: Asked,
  before: Step,
): Promise<Step> {
  const { stop } = io.interrupts();
  const asked = { change: change.many, actor: actorOf(io), dryRun };
  let step = NOTHING;
  let aheadS = 0;
  try {
    await withStore(
      { ...existingTerms(database, io), busyMs: SHORT_BUSY_MS },
      io,
      async (store) => {
        aheadS = await clockAheadS(store, io);
        const batches = store.changeMany({ ...asked, selection: selectionIn(selection, aheadS) });
        while (!step.done && !stop.aborted) {
          step = await whenUnlocked(io, stop, () => batches.next());
          if (!dryRun && !step.done) await io.clock.sleep(PAUSE_MS, stop);
        }
      },
    );
  } catch (error) {
    if (!stop.aborted || !isBusy(error)) {
      const changed = before.changed + step.changed;
      if (changed > 0 && !dryRun)
        warn(io, `${count(changed, "message")} ${change.participle} before this happened:`);
      throw error;
    }
  }
  return { ...step, lastDueAt: step.lastDueAt === null ? null : step.lastDueAt - aheadS };
}

function sum(one: Step, other: Step): Step {
  const add = <K extends string>(
    some: Readonly<Partial<Record<K, number>>>,
    more: Readonly<Partial<Record<K, number>>>,
  ): Record<K, number> =>
    Object.fromEntries(
      [...new Set([...Object.keys(some), ...Object.keys(more)] as K[])].map((key) => [
        key,
        (some[key] ?? 0) + (more[key] ?? 0),
      ]),
    ) as Record<K, number>;
  const times = [one.lastDueAt, other.lastDueAt].filter((time) => time !== null);
  return {
    changed: one.changed + other.changed,
    statuses: add(one.statuses, other.statuses),
    refused: add(one.refused, other.refused),
    done: other.done,
    lastDueAt: times.length === 0 ? null : Math.max(...times),
  };
}

/** Prints how many messages match in the sources that this command did not change. */
async function tellOthers(
  others: readonly Source[],
  io: Io,
  change: Change,
  selection: Filter,
): Promise<void> {
  const matches: string[] = [];
  let all = 0;
  for (const source of others) {
    try {
      const { changed, refused } = await changeIn(
        source,
        io,
        { change, selection, dryRun: true },
        NOTHING,
      );
      const number = changed + countRefused(refused);
      all += number;
      if (number > 0) matches.push(`${number} in ${source.name}`);
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      // A missing database has no messages.
      if (error.kind !== "no") matches.push(`? in ${source.name}, which does not answer`);
    }
  }
  if (matches.length > 0)
    warn(
      io,
      "other sources were left alone, and " +
        `${all === 1 ? "1 message matches" : `${all} messages match`} there: ` +
        `${matches.join(", ")}; name them with --source`,
    );
}

export function checkStatuses({ verb, wrongStatus }: Change, { status = [] }: Filter): void {
  const { allowed } = CHANGEABLE[verb];
  const wrong = status.find((each) => !allowed.includes(storedStatus(each)));
  if (wrong !== undefined)
    throw new OutboxError(
      "usage",
      `--status ${wrong}: ${wrongStatus}`,
      `the statuses are ${allowed.join(", ")}`,
    );
}

/** Tries again while another process holds the lock. */
export async function whenUnlocked<T>(
  io: Io,
  stop: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  const untilMs = io.clock.monotonicMs() + PATIENCE_MS;
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!isBusy(error) || stop.aborted || io.clock.monotonicMs() >= untilMs) throw error;
      await io.clock.sleep(RETRY_MS, stop);
    }
  }
}

function isBusy(error: unknown): boolean {
  return error instanceof OutboxError && error.kind === "busy";
}

/** Returns a line for each reason. */
export function refusalLines(
  refused: Step["refused"],
  change: Change,
  dryRun: boolean,
): readonly string[] {
  return (Object.keys(refused) as (keyof typeof refused)[])
    .filter((why) => refused[why] > 0)
    .map((why) => {
      const number = refused[why];
      const was = number === 1 ? "was not" : "were not";
      return (
        `${count(number, "message")} ${dryRun ? "would not be" : was} ${change.participle}: ` +
        refusalText(why, number, change)
      );
    });
}
