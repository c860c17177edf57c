/** Checks that two starts for a destination are as far apart as their `pace` says. */
import { ROUTE_MARK } from "../../../src/core/circuit_key.ts";
import type { Row } from "./journal.ts";
import { paceOf } from "./rules.ts";
import type { Check, State } from "./state.ts";

/**
 * The invariant checker may see a claim this much later than it was made, because transactions can
 * be slow.
 */
const SEEN_AFTER_MS = 500;
/** A command starts at most this long after its claim, unless the claim was renewed. */
const STARTED_AFTER_MS = 1_050;
/** Claims are a little further apart than the pace. */
const MARGIN_MS = 60;

/**
 * Whether the pace certainly allows this row to start. A change of the clock may restart a pace.
 * @param claims those of a transaction that `pace` has not seen yet
 */
export function isInPace(state: State, row: Row, claims: readonly Row[] = []): boolean {
  const { rules } = state;
  const { name } = paceOf(rules, row);
  // A worker keeps no `dispatch.pace` itself, but waits for one that a runner has begun.
  const ms = (rules.routes[row.kind]?.paceS ?? rules.paceS) * 1_000;
  if (ms === 0) return true;
  if (claims.some((claim) => paceOf(rules, claim).name === name)) return false;
  const lastMs = Math.max(state.pacedAtMs.get(name) ?? -Infinity, state.steppedAtMs);
  return state.clock.monotonicMs() > lastMs + ms + MARGIN_MS;
}

export function pace(state: State): Check {
  const { clock, rules } = state;
  /** The latest claim and the latest start that must be kept apart from the next ones. */
  const claimedAtMs = new Map<string, number>();
  const startedAtMs = new Map<string, number>();
  let boot = clock.machine()?.boot;
  return {
    commit({ claims, entries }) {
      const nowMs = clock.monotonicMs();
      // While the machine was off, time passed that the monotonic clock has not counted.
      if (boot !== clock.machine()?.boot)
        for (const times of [claimedAtMs, startedAtMs]) times.clear();
      boot = clock.machine()?.boot;
      // A purge of a destination's last message forgets the destination, and so all its paces.
      const gone = entries.flatMap(({ what, was, is }) =>
        what === "circuit" && is === null ? (was?.deliver_to ?? []) : [],
      );
      for (const times of gone.length > 0 ? [claimedAtMs, startedAtMs] : [])
        for (const name of times.keys())
          if (gone.includes(name.split(ROUTE_MARK)[0] ?? "")) times.delete(name);
      for (const { is } of claims) {
        const { name, ms } = paceOf(rules, is);
        state.pacedAtMs.set(name, nowMs);
        if (ms === 0) continue;
        const goneMs = nowMs - (claimedAtMs.get(name) ?? -Infinity);
        claimedAtMs.set(name, nowMs);
        if (goneMs <= ms - SEEN_AFTER_MS)
          state.fail("pace", `row ${is.seq} was claimed ${goneMs} ms after the one before it`);
      }
    },
    starts({ seq, token, startedMs }) {
      const row = state.rows.get(seq);
      // If the claim was renewed before the start, the command may start late.
      if (row === undefined || state.claims.get(token)?.renewedAtMs !== null) return;
      const { name, ms } = paceOf(rules, row);
      if (ms === 0) return;
      const goneMs = startedMs - (startedAtMs.get(name) ?? -Infinity);
      startedAtMs.set(name, startedMs);
      if (goneMs <= ms - STARTED_AFTER_MS)
        state.fail("pace", `row ${seq} started ${goneMs} ms after the one before it`);
    },
  };
}
