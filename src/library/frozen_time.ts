/** Lets a drain on SQLite behave as usual while a test's fake timers have frozen `Date`. */
import { hostClock } from "../platform/host.ts";
import type { Store } from "../store/store.ts";
import type { Backend } from "./backend.ts";

export function atFrozenTime(backend: Backend): Backend {
  // The store may use only `Date`. The other clocks keep running, so they would put timestamps
  // ahead of it, and keep a pace in force.
  const clock = { ...hostClock, monotonicMs: () => 0, machine: () => null };
  let lastSeq: number | undefined;

  return {
    ...backend,
    async open(purpose, options) {
      const store = await backend.open(purpose, { ...options, clock });
      return {
        ...store,
        async settleAndClaim({ claim, ...rest }) {
          // Messages that the handlers enqueue seem to have been due at the start, because time
          // stands still. Listing them as in flight leaves them to the next drain.
          const newest = await newestSeq(store);
          const since = (lastSeq ??= newest);
          const added = Array.from({ length: newest - since }, (_, at) => since + 1 + at);
          const limits = claim && { ...claim, inFlight: [...claim.inFlight, ...added] };

          // The drain must not wait for a pace, which would never end while time is frozen.
          return {
            ...(await store.settleAndClaim({ ...rest, claim: limits })),
            nextInPaceMs: null,
          };
        },
      };
    },
  };
}

async function newestSeq(store: Store): Promise<number> {
  const [newest] = await store.list({ selection: {}, limit: 1, oldestFirst: false, after: null });
  return newest?.seq ?? 0;
}
