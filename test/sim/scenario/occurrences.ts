/** Checks that each occurrence is enqueued once, and that a replacement leaves one message. */
import { occurrenceOf } from "../../../src/core/stored_text.ts";
import { attendedSinceMs } from "./attendance.ts";
import { COPY } from "./rules.ts";
import { type Check, isOver, isReplaced, replaceKeyOf, type State } from "./state.ts";

/** How long after its time an occurrence must have been enqueued. */
const SOON_S = 2;

export function occurrences(state: State): Check {
  const { clock, rules } = state;
  const everyS = rules.schedule?.everyS ?? Infinity;
  let last = 0;
  /** The latest time that the wall clock has shown. */
  const highest = (): number => Math.max(state.latest, clock.now());
  return {
    commit({ entered, by }) {
      for (const row of entered) {
        const key = replaceKeyOf(row);
        const left = [...state.rows.values()].find(
          (it) =>
            key !== null &&
            it.dedup_key === key &&
            it.seq < row.seq &&
            !isOver(it) &&
            !isReplaced(it),
        );
        if (left !== undefined && state.tallies.get(left.seq)?.wasRetried !== true)
          state.fail("replacement", `row ${row.seq} did not replace row ${left.seq}`);
        const at = row.kind === COPY ? undefined : occurrenceOf(row)?.scheduled_at;
        if (at === undefined) continue;
        if (at % everyS !== 0 || at <= last || at > highest())
          state.fail("schedule", `row ${row.seq} is no new occurrence`);
        const isDisturbed = by.faultAtMs() >= 0 || !state.runners.has(by);
        if (
          !isDisturbed &&
          at + everyS + SOON_S < clock.now() &&
          clock.monotonicMs() > state.steppedAtMs + 50
        )
          state.fail("schedule", `row ${row.seq} is not the latest occurrence`);
        last = at;
      }
    },
    pulse() {
      const servedS = (clock.monotonicMs() - attendedSinceMs(state, "ping")) / 1_000;
      // The first runner begins with the next occurrence. Later ones make up for a missed one.
      const isOwed =
        servedS > SOON_S + (last === 0 ? everyS : 0) && clock.now() >= state.latest + SOON_S;
      if (
        isOwed &&
        !state.isCalm &&
        clock.now() > last + everyS + SOON_S &&
        (last > 0 || !state.setBack)
      )
        state.fail("schedule", "an occurrence was missed");
    },
  };
}
