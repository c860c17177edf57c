/**
 * Keeps the fixes that `status` suggests from reordering an ordering key. Pure.
 *
 * A lost message (dead-lettered or expired) no longer blocks its key, so a fix could send a later
 * message of that key before the loss is retried. `inKeyOrder` first predicts the effect of each
 * fix: which losses it retries, and which it would overtake. It then walks through the fixes in
 * every order in which they may be shown. If none overtakes a loss that has yet to be retried, the
 * problems stay as they are. Otherwise the unsafe fixes are removed, and a new problem above them
 * lists steps that first retry the losses in key order, and then release the waiting messages. The
 * invariant: for a user who runs the fixes from top to bottom, no fix sends a message before the
 * earlier losses of its key are retried.
 */
import { refOf } from "../core/ref.ts";
import type { View } from "./causes.ts";
import { type Fix, hasExpired, inShell, markSeen, sourceFlags } from "./fixes.ts";
import { isCurrent, type LostMessages, type Lost, sortOfLoss, toRetry } from "./losses.ts";
import { inOrder, needsAttention, type Problem, problem } from "./problems.ts";
import { MOST_STEPS, predecessorsIn, retryInSteps } from "./retry_steps.ts";
import { MOST_APART, summarized } from "./summary.ts";

/** An unfinished message with an ordering key. The flags are 1 or 0. */
export interface Queued extends Pick<Lost, "seq" | "kind" | "deliver_to" | "ordering_key"> {
  readonly is_failing: number;
  readonly is_behind_circuit: number;
}

export interface KeyFacts {
  readonly losses: LostMessages;
  /** The new dead letters, which `losses` omits. */
  readonly dead: readonly Lost[];
  /** Set if only the first losses by `seq` were read: when the earliest of the others ended. */
  readonly unreadFrom?: number;
  /** The unfinished messages that share a key with a loss; null if there are too many to read. */
  readonly queued: readonly Queued[] | null;
}

/** What a fix does to the lost messages, by `seq`. */
interface Effect {
  readonly retries: readonly number[];
  /** The losses that it would overtake, unless they were retried before. */
  readonly overtakes: readonly number[];
}

type EffectOf = (fix: Fix, of: Problem) => Effect;

/** A stand-in `seq` for the unread losses. No fix retries it, so overtaking it is never safe. */
const UNREAD = -1;

/**
 * Returns the problems with fixes that are safe to run from top to bottom.
 * @param facts null if no fix can reorder an ordering key
 * @param isOnly whether there is no other source
 */
export function inKeyOrder(
  problems: readonly Problem[],
  facts: KeyFacts | null,
  isOnly: boolean,
  view: View,
): readonly Problem[] {
  if (facts === null) return problems;

  const { losses, dead, queued, unreadFrom } = facts;
  const isPartial = unreadFrom !== undefined;
  const batches = batchesOf(facts, isOnly);
  const lost = batches.flat().toSorted((one, other) => one.seq - other.seq);
  const effectOf = effectsOn(lost, facts, view);
  if (layoutsOf(problems, isOnly).every((layout) => isSafe(layout, effectOf))) return problems;

  // The steps take over each batch in which a loss may share its key with another message.
  const keys = Map.groupBy([...lost, ...(queued ?? [])], (it) => it.ordering_key);
  const sharesKey = ({ seq, ordering_key: key }: Lost): boolean =>
    key !== null && (queued === null || keys.get(key)?.some((it) => it.seq !== seq) === true);
  const wanted = batches.filter((batch) => isPartial || batch.some(sharesKey)).flat();
  const planned = new Set(wanted.map(({ seq }) => seq));

  const isReplaced = (fix: Fix, of: Problem): boolean => {
    const { retries, overtakes } = effectOf(fix, of);
    return overtakes.length > 0 || retries.some((seq) => planned.has(seq));
  };
  const affected = problems.filter((it) => it.fixes.some((fix) => isReplaced(fix, it)));

  const selected = [...losses.read, ...dead].filter(({ status }) => status !== "pending");
  // A successful probe of an open circuit would release queued messages ahead of the other losses.
  const keepsCooldown = problems.some(isBehindCircuit) && queued?.length !== 0;
  const steps = retryInSteps(wanted, { filter: {}, selected, unreadFrom, keepsCooldown }, view);

  // If the retries leave room within `MOST_STEPS`, they cover every loss that was read. The fixes
  // that release waiting messages may then follow them.
  const all = [...steps, ...(isPartial ? [] : releasesIn(affected, effectOf))];
  const list = `outbox ls --status dead_letter --status expired${sourceFlags(view.naming, isOnly)}`;

  const plan = problem({
    weight: "order",
    tone: affected.some(needsAttention) ? "lost" : "waits",
    flaw: "lost",
    why: "Lost messages with an ordering key must be retried in order",
    whatNext: "Run the retries from first to last, then check the status again.",
    fixes: [
      ...(all.length > 0 ? all.slice(0, MOST_STEPS) : [inShell("List", list, "list")]),
      markSeen(view.naming, isOnly),
    ],
  });

  // "Mark as seen" must not become a main fix, because it hides the losses that are left.
  const kept = (fixes: readonly Fix[], of: Problem): readonly Fix[] =>
    fixes.some((fix) => isReplaced(fix, of))
      ? fixes.filter((fix) => !isReplaced(fix, of) && fix.purpose !== "seen")
      : fixes;
  const others = problems.map((it) => ({
    ...it,
    fixes: kept(it.fixes, it),
    fixesForAll: kept(it.fixesForAll ?? [], it),
    ...(affected.includes(it) && {
      usualFixes: it.fixes,
      whatNext: `${it.whatNext} Follow the steps above first.`.trim(),
    }),
  }));
  return [plan, ...others];
}

/**
 * Divides the losses into batches, so that the usual retry of any problem or summary stays within
 * one batch. The steps can then replace the fixes of one batch, and leave those of the others.
 */
function batchesOf({ losses, dead }: KeyFacts, isOnly: boolean): (readonly Lost[])[] {
  const older = [...Map.groupBy(losses.groups, sortOfLoss).values()].flatMap((alike) =>
    isOnly && alike.length <= MOST_APART ? alike.map(toRetry) : [alike.flatMap(toRetry)],
  );
  return [dead.filter(isCurrent), ...older];
}

/** Returns each order in which the problems may be read: as JSON, summarized or expanded. */
function layoutsOf(problems: readonly Problem[], isOnly: boolean): (readonly Problem[])[] {
  // With several sources, the problems of the others change the summaries and the ranking. So each
  // problem must be safe on its own, both with its own fixes and with those of a summary.
  if (!isOnly) return problems.flatMap((it) => [[it], [{ ...it, fixes: it.fixesForAll ?? [] }]]);
  const shown = summarized(problems, 0);
  return [problems, inOrder(problems), shown, shown.flatMap((it) => it.members ?? it)];
}

/**
 * Whether running the fixes from top to bottom keeps every key in order. A short screen and the
 * dashboard show only the first fix of a problem, so later problems may rely only on that fix.
 */
function isSafe(layout: readonly Problem[], effectOf: EffectOf): boolean {
  // The losses retried so far: `above` by first fixes, and `own` by this problem's other fixes.
  const above = new Set<number>();
  return layout.every((each) => {
    const own = new Set<number>();
    return each.fixes.every((fix, at) => {
      const { retries, overtakes } = effectOf(fix, each);
      for (const seq of retries) (at === 0 ? above : own).add(seq);
      return overtakes.every((seq) => above.has(seq) || own.has(seq));
    });
  });
}

/** The lost and the waiting messages of a database, indexed once for all fixes. */
interface KeyOrderIndex extends KeyFacts {
  /** The losses to retry, oldest first. */
  readonly lost: readonly Lost[];
  /** For the `seq` of each of those losses, the previous loss of its ordering key, or null. */
  readonly predecessors: ReadonlyMap<number, number | null>;
  /** The lost and the queued messages, by the name that a command uses for them. */
  readonly byRef: ReadonlyMap<string, Lost | Queued>;
  /** The queued messages that are not losses themselves. */
  readonly waiting: readonly Queued[];
  /** The `seq` of the last waiting message of each ordering key. */
  readonly lastOfKey: ReadonlyMap<string | null, number>;
}

/**
 * Returns a function that predicts the effect of a fix, and caches it.
 * @param lost oldest first
 */
function effectsOn(lost: readonly Lost[], facts: KeyFacts, view: View): EffectOf {
  const queued = facts.queued ?? [];
  const predecessors = predecessorsIn(lost);
  const byRef = new Map([...queued, ...lost].map((it) => [refOf(it.seq, view.naming), it]));
  const waiting = queued.filter(({ seq }) => !predecessors.has(seq));
  const lastOfKey = new Map(waiting.map((it) => [it.ordering_key, it.seq]));
  const index = { ...facts, lost, predecessors, byRef, waiting, lastOfKey };

  const known = new Map<Fix, Effect>();
  return (fix, of) => {
    const effect = known.get(fix) ?? predictEffect(fix, of, index, view);
    known.set(fix, effect);
    return effect;
  };
}

function predictEffect(fix: Fix, of: Problem, index: KeyOrderIndex, view: View): Effect {
  const changesMessages = fix.verb !== null || fix.ids !== undefined;
  if (!changesMessages) return { retries: [], overtakes: [] };

  // A retried loss overtakes the previous loss of its key.
  const { predecessors } = index;
  const named = namedBy(fix, index);
  const selected = named ?? retriedBy(fix, candidateLosses(of, index), view);
  const retries = new Set(selected.map(({ seq }) => seq).filter((seq) => predecessors.has(seq)));
  const passedByRetry = [...retries].flatMap((seq) => predecessors.get(seq) ?? []);

  // A waiting message that is released overtakes all earlier losses of its key. If the waiting
  // messages were too many to read, any key may have one.
  const isOfLoss = of.weight === "lost";
  const released = named ? releasedById(named, of, index) : releasedByFilter(fix, of, index);
  const mayReleaseAny = index.queued === null && !isOfLoss;
  const passedByRelease = mayReleaseAny ? lossesWithKey(index) : lossesBefore(released, index);

  const earlier = [...passedByRetry, ...passedByRelease.map(({ seq }) => seq)];
  const maySend = isOfLoss || mayReleaseAny || released.length > 0;
  if (maySend && index.unreadFrom !== undefined) earlier.push(UNREAD);
  return { retries: [...retries], overtakes: earlier.filter((seq) => !retries.has(seq)) };
}

/** Returns the messages that a fix names by ID, or undefined if it uses a filter. */
function namedBy(fix: Fix, { byRef }: KeyOrderIndex): (Lost | Queued)[] | undefined {
  const { id } = fix.params;
  const ids = id === undefined ? fix.ids : [id];
  return ids?.flatMap((ref) => byRef.get(ref) ?? []);
}

/** Returns the losses from which a filter in this problem's fixes selects. */
function candidateLosses(
  { sort, weight }: Problem,
  { dead, lost }: KeyOrderIndex,
): readonly Lost[] {
  if (sort === "dead") return dead;
  return weight === "lost" ? lost : [];
}

/**
 * Returns the waiting messages that a fix by ID may send. A message that is retried by ID probes
 * its circuit breaker, so the other messages behind that breaker may follow it.
 */
function releasedById(
  named: readonly (Lost | Queued)[],
  of: Problem,
  { waiting }: KeyOrderIndex,
): Queued[] {
  const probed = new Set([...named, of.first].map((it) => it?.deliver_to));
  const followsProbe = (it: Queued): boolean =>
    it.is_behind_circuit === 1 && probed.has(it.deliver_to);
  return waiting.filter((it) => named.includes(it) || followsProbe(it));
}

function releasedByFilter(fix: Fix, of: Problem, { waiting }: KeyOrderIndex): Queued[] {
  if (of.weight === "lost") return [];
  const inScope = waiting.filter((it) => isInScope(fix, it));
  const selectsOnlyFailing = fix.params["failing"] !== undefined;
  return selectsOnlyFailing ? inScope.filter((it) => it.is_failing === 1) : inScope;
}

function lossesWithKey({ lost }: KeyOrderIndex): Lost[] {
  return lost.filter((it) => it.ordering_key !== null);
}

/**
 * Returns the losses that releasing these messages would overtake. The rest of a key follows a
 * released message, so that is every loss before the last waiting message of the key.
 */
function lossesBefore(released: readonly Queued[], index: KeyOrderIndex): Lost[] {
  if (released.length === 0) return [];
  const keys = new Set(released.map((it) => it.ordering_key));
  return lossesWithKey(index).filter(
    ({ seq, ordering_key: key }) => keys.has(key) && seq < (index.lastOfKey.get(key) ?? 0),
  );
}

function isInScope({ params }: Fix, { kind, deliver_to, ordering_key }: Lost | Queued): boolean {
  return (
    (params["kind"] ?? kind) === kind &&
    (params["to"] ?? deliver_to) === deliver_to &&
    (params["ordering-key"] ?? ordering_key) === ordering_key
  );
}

/**
 * Returns the losses that the filter of a fix retries. A bound such as `--since 1d` becomes NaN and
 * excludes nothing. That is correct, because it selects all new dead letters.
 */
function retriedBy(fix: Fix, lost: readonly Lost[], { now }: View): Lost[] {
  const { status, since, before, "expires-in": expiry } = fix.params;
  const from = Number(since);
  const until = Number(before);
  return lost
    .filter((it) => isInScope(fix, it) && it.status === status && !(it.at < from || it.at >= until))
    .filter((it) => expiry !== undefined || !hasExpired(it, now));
}

function isBehindCircuit({ first }: Problem): boolean {
  return first?.open_until != null;
}

/**
 * Returns the steps that release waiting messages after the losses are retried, at most one for
 * each problem. A retry by ID fails if its message has already been delivered. It therefore goes
 * before the steps with a filter, and is omitted if a circuit's probe may have sent the message.
 */
function releasesIn(problems: readonly Problem[], effectOf: EffectOf): Fix[] {
  const isById = ({ ids, params }: Fix): boolean => ids !== undefined || "id" in params;
  const fixes = problems.flatMap((each) => {
    const release = each.fixes.find((fix) => {
      const { retries, overtakes } = effectOf(fix, each);
      if (fix.verb === "cancel" || (isById(fix) && problems.some(isBehindCircuit))) return false;
      return each.weight !== "lost" && retries.length === 0 && overtakes.length > 0;
    });
    return release ? { ...release, label: `Then ${release.label.toLowerCase()}` } : [];
  });

  const distinct = new Map(fixes.map((fix) => [fix.command, fix]));
  return [...distinct.values()].toSorted((a, b) => Number(isById(b)) - Number(isById(a)));
}
