/** Checks that a message which kills its runners does not keep others from getting through. */
import { FATAL } from "./commands.ts";
import type { Check, State } from "./state.ts";

const MOST_STARTS = 8;

export function neighbours(state: State): Check {
  /** By `seq`: the commands that have started since one had its outcome written. */
  const starts = new Map<number, number>();
  return {
    commit({ moves }) {
      for (const { is } of moves)
        if (is.status !== "delivering" && is.reason_code !== "dispatch.pending.released")
          starts.delete(is.seq);
    },
    starts({ seq }) {
      const count = (starts.get(seq) ?? 0) + 1;
      starts.set(seq, count);
      if (count > MOST_STARTS && state.rows.get(seq)?.correlation_id !== FATAL)
        state.fail("neighbours", `row ${seq} kills no runner, and started ${count} times in a row`);
    },
  };
}
