/** The part of the store for operators and consumers, over SQLite. */
import { circuitTopic } from "../delivery.ts";
import type { StoreDeps } from "../entry.ts";
import { retryAt } from "../objections.ts";
import type { ForOperators } from "../store.ts";
import { acknowledge, changeOne } from "./sync.ts";
import { many } from "./change_many.ts";
import type { Cleanup } from "./file/cleanup.ts";
import { seeDeaths } from "./deaths.ts";
import { hold, resume } from "./holds.ts";
import { endNotice } from "./notices.ts";
import type { Handle } from "./sqlite.ts";
import type { Transactions } from "./transactions.ts";

export function forOperators(
  db: Handle,
  path: string,
  { clock }: StoreDeps,
  { read, write, change }: Transactions,
  cleanup: Cleanup,
): ForOperators {
  return {
    seeDeaths: () => write(() => seeDeaths(db, clock.now())),
ack: (ref, token) => write(() => acknowledge(db, clock, ref, token)),
retry: (ref, terms) => write(() => changeOne(db, clock, "retry", ref, retryAt(clock.now(), terms))),
cancel: (ref, terms) => write(() => changeOne(db, clock, "cancel", ref, terms)),
purge: async (ref, terms) => {
if (!terms.dryRun) cleanup.deleting();
const answer = await write(() => changeOne(db, clock, "purge", ref, terms));
      if (answer.outcome === "changed" && !terms.dryRun) cleanup.purged();
      return answer;
    },
    changeMany: (terms) => {
      const isPurge = terms.change.verb === "purge" && !terms.dryRun;
      if (isPurge) cleanup.deleting();
      const each = many(db, terms, { clock, read, write: change });
      return {
        next: async () => {
          const step = await each.next();
          if (isPurge && step.changed > 0) cleanup.purged();
          return step;
        },
      };
    },
    hold: (scope, { actor, forS, note }) =>
      write(() => {
        const now = clock.now();
        return hold(db, scope, { now, actor, note, endsAt: forS === null ? null : now + forS });
      }),
    resume: (scope, { actor }) =>
      write(() => {
        const resumed = resume(db, scope, { now: clock.now(), actor });
        // The operator knows that the circuit is closed. If it opens again, people must be told
        // again.
        if (resumed.circuit !== null) endNotice(db, circuitTopic(path, resumed.circuit));
        return resumed;
      }),
  };
}
