/** The part of the store for runners, over SQLite. */
import type { SettleAndClaimTerms, SettledAndClaimed } from "../delivery.ts";
import type { StoreDeps } from "../entry.ts";
import type { ForRunners } from "../store.ts";
import { applyCircuitTerms } from "./circuits.ts";
import type { Cleanup } from "./file/cleanup.ts";
import { enqueueClaimed } from "./deliver_now.ts";
import { dueKinds } from "./kinds.ts";
import { momentOf } from "./lease_clock.ts";
import { beginNotice, endNotice, noticeTopics } from "./notices.ts";
import { endPace } from "./pace.ts";
import { nextMoment } from "./read.ts";
import { leave } from "./runners.ts";
import { settleAndClaim } from "./settle_and_claim.ts";
import { type Handle, sqliteCode, statement } from "./sqlite.ts";
import type { Transactions } from "./transactions.ts";

const [FULL, CONSTRAINT] = [13, 19];

/**
 * Whether a smaller transaction may succeed: the disk is full, or a constraint refuses something.
 */
function mayTakeLess(error: unknown): boolean {
  return error instanceof Error && [FULL, CONSTRAINT].includes(sqliteCode(error.cause) ?? 0);
}

export function forRunners(
  db: Handle,
  { clock, entropy }: StoreDeps,
  { read, write, end }: Transactions,
  cleanup: Cleanup,
): ForRunners {
  /** When the latest claim looked for due dispatches, epoch seconds; null if none did. */
  let claimedAt: number | null = null;
  /**
   * The pace of the latest claim, in seconds. Null if unknown: an earlier runner may have had one.
   */
  let paceS: number | null = null;
  let dataVersion: number | null = null;
  /**
   * Notes the pace of the settings. If they have none, an older one must stop holding dispatches
   * back.
   */
  const followPace = (newPaceS: number): void => {
    if (newPaceS === 0 && paceS !== 0) endPace(db);
    paceS = newPaceS;
  };
  return {
    settleAndClaim: async (terms) => {
      if (terms.claim !== null) claimedAt = clock.now();
      const work = (given: SettleAndClaimTerms): Promise<SettledAndClaimed> =>
        end(() => {
          if (given.claim !== null) followPace(given.claim.paceS ?? 0);
          return settleAndClaim(db, given, { clock, entropy });
        });
      try {
        return await work(terms);
      } catch (error) {
        paceS = null;
        // If the alerts do not fit or are refused, the outcomes must still be written.
        if (terms.alerts == null || !mayTakeLess(error)) throw error;
        return work({ ...terms, alerts: null });
      }
    },
    enqueueClaimed: (request, { leaseS, circuit, paceS = 0, ...terms }) =>
      write(() => {
        const moment = momentOf(clock);
        applyCircuitTerms(db, circuit, moment.now);
        followPace(paceS);
        const claim = {
          fallbackLeaseS: leaseS,
          paceS,
          kinds: new Map<string, number>(),
          circuits: circuit.failures > 0,
        };
        return enqueueClaimed(db, request, { ...terms, ...moment, ...claim }, entropy);
      }),
    leave: (holder) => write(() => leave(db, holder, clock.now())),
    nextInMs: () =>
      read(() => {
        const moment = momentOf(clock);
        const { now } = moment;
        // If the clock was set back since the claim, everything after the present time counts.
        const at = nextMoment(db, Math.min(claimedAt ?? now, now), {
          ...moment,
          paceS: paceS ?? 0,
        });
        return at === null ? null : Math.max(0, (at - now) * 1_000);
      }),
    changed: () =>
      read(() => {
        const before = dataVersion;
        dataVersion =
          statement<{ data_version: number }>(db, `PRAGMA data_version`).get({})?.data_version ??
          null;
        return dataVersion !== before;
      }),
    dueKinds: ({ except, dueBy }) =>
      read(() => dueKinds(db, except, Math.min(dueBy ?? Infinity, clock.now()))),
    beginNotice: (topic, text) => write(() => beginNotice(db, topic, text, clock.now())),
    endNotice: (topic) => write(() => endNotice(db, topic)),
    noticeTopics: (prefix) => read(() => noticeTopics(db, prefix)),
    sweep: (retention, isAlive) => cleanup.sweep(retention, isAlive),
  };
}
