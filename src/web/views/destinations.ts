/** The table of destinations: the backlog of each, and whether its deliveries succeed. */
import type { OpenSource } from "../../app/database/open.ts";
import type { DatabaseState } from "../../app/status/source_status.ts";
import { type Inspector, surroundingsOf } from "../../app/status/surroundings.ts";
import { shortDuration } from "../../core/duration.ts";
import { shortReason } from "../../core/lifecycle.ts";
import { escapeControls } from "../../core/text.ts";
import { heldBy } from "../../diagnostics/causes.ts";
import { endPause } from "../../diagnostics/pauses.ts";
import { causeOf } from "../../diagnostics/waiting_cause.ts";
import type { Traffic } from "../../store/search/search.ts";
import { worstFirst } from "../../store/search/traffic.ts";
import type { Store } from "../../store/store.ts";
import { age, formatCount } from "../page/words.ts";
import type { Destination, Overview } from "../shapes.ts";
import { resumeFix, scopeOf, shownFix } from "./problems.ts";
import type { ViewedSource } from "./reader.ts";

const MOST_DESTINATIONS = 20;
const MOST_UNACKNOWLEDGED = 200;

/** A row of the table, with the numbers that rank it. */
export type Ranked = readonly [Traffic, Destination];

export async function destinationsOf(
  source: ViewedSource,
  content: DatabaseState,
  withinS: number,
  inspector: Inspector,
): Promise<readonly Ranked[]> {
  const searcher = await source.store.searcher();
  const traffic = await searcher.destinations({ withinS, atMost: MOST_DESTINATIONS + 1 });
  const stateOf = await statesIn(source, content, inspector);
  const abandoned = await abandonedIn(source, content, inspector);

  return traffic.map((row) => {
    const { deliver_to: to, waiting, failing, running, delivered, failed, delay_s } = row;
    const left = Math.min(running, abandoned.filter((each) => each === to).length);
    const shown = {
      to: escapeControls(to),
      source: source.isOneOfSeveral === true ? source.name : null,
      look: { to },
      hasAbandoned: left > 0,
      ...(row.isSampled && { isSampled: row.isSampled }),
      waiting: waiting + left,
      failing,
      mayChange: source.mayChange,
      running: running - left,
      delivered,
      failed,
      delay: delay_s === null ? null : shortDuration(Math.max(0, delay_s) * 1_000),
      resume: null,
      ...stateOf(row),
    };
    return [row, shown];
  });
}

/** Returns the destinations of all sources that most need attention, as many as the table shows. */
export function worst(
  all: readonly Ranked[],
): Pick<Overview, "destinations" | "hasMoreDestinations"> {
  const sorted = all.toSorted(([one], [other]) => worstFirst(one, other));
  return {
    destinations: sorted.slice(0, MOST_DESTINATIONS).map(([, shown]) => shown),
    hasMoreDestinations: all.length > MOST_DESTINATIONS,
  };
}

type State = Pick<Destination, "tone" | "state"> & Partial<Pick<Destination, "resume">>;

async function statesIn(
  source: OpenSource,
  { now, groups }: DatabaseState,
  { view }: Inspector,
): Promise<(traffic: Traffic) => State> {
  const { store, naming } = source;
  const holds = (await store.holds()).filter(
    ({ kind, ordering_key, moving_to, ends_at }) =>
      (kind ?? ordering_key ?? moving_to) === null && (ends_at ?? Infinity) > now,
  );
  const circuits = await store.circuits();
  const pauses = (await store.pauses()).filter(({ paused_until }) => paused_until > now);
  const failing = await store.failing();
  const unacknowledged = await unacknowledgedIn(store, groups);

  return ({ deliver_to: to, delivered, dead, rejected }) => {
    const hold =
      holds.find(({ deliver_to }) => deliver_to === to) ??
      holds.find(({ deliver_to }) => deliver_to === null);
    const [fix] = hold === undefined ? [] : heldBy(hold, { ...view, naming, now }).fixes;
    if (fix !== undefined)
      return { tone: "waits", state: "on hold", resume: shownFix(fix, scopeOf(source)) };

    const circuit = circuits.find(({ deliver_to }) => deliver_to === to);
    const pause = pauses.find(({ deliver_to }) => deliver_to === to);
    if (pause !== undefined && circuit === undefined) {
      const state = `rate limited, ${age(pause.paused_until - now)} left`;
      return { tone: "waits", state, resume: shownFix(endPause(to, source), scopeOf(source)) };
    }

    const failure = circuit ?? failing.find(({ deliver_to }) => deliver_to === to);
    // The circuit breaker does not count rejections as failures, so look at the dead letters too.
    if (failure === undefined && dead > 0 && (dead > delivered || !unacknowledged.has(to)))
      return {
        tone: dead > delivered ? "lost" : "waits",
        state: `${formatCount(dead)} ${rejected === dead ? "rejected" : "dead-lettered"}`,
      };
    if (failure === undefined)
      return { tone: "waits", state: unacknowledged.has(to) ? "awaiting ack" : "" };

    const how = circuit === undefined ? "failing" : "circuit breaker open";
    const resume = circuit === undefined ? null : resumeFix(to, source);
    const since = circuit?.opened_at ?? failure.failing_since;
    return { tone: "blocked", state: `${how} ${age(now - since)}`, resume };
  };
}

/**
 * Returns the destinations that owe an acknowledgement. That is no problem yet, so nothing else in
 * the overview shows it.
 */
async function unacknowledgedIn(
  store: Store,
  groups: DatabaseState["groups"],
): Promise<Set<string>> {
  const reason = "transport_ok";
  if (!groups.some(({ first }) => shortReason(first.reason_code) === reason)) return new Set();
  const searcher = await store.searcher();
  const selection = { status: ["pending"], reason: [reason] } as const;
  const { rows } = await searcher.search({ selection, limit: MOST_UNACKNOWLEDGED, after: null });
  return new Set(rows.map(({ deliver_to }) => deliver_to));
}

/** Returns the destination of each message whose runner vanished. `status` counts it as waiting. */
async function abandonedIn(
  { store, naming }: OpenSource,
  { metrics, totals }: DatabaseState,
  inspector: Inspector,
): Promise<readonly string[]> {
  if (metrics.status.delivering <= totals.sending) return [];
  const selection = { status: ["delivering"] } as const;
  const rows = await store.list({ selection, limit: 0, oldestFirst: false, after: null });
  const explainContext = await surroundingsOf(rows, store, naming, inspector);
  return rows
    .filter((row) => causeOf(row, explainContext).is !== "running")
    .map((row) => row.deliver_to);
}
