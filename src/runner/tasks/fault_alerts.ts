/**
 * Raises an alert for a route whose fault has kept a message waiting for an hour. Such a message
 * uses no attempts, so it never becomes a dead letter. No run of cron lives for an hour, so the
 * database keeps two times, as notices that all runners share:
 *
 * 1. A runner that finds a message blocked by a fault stores since when messages are waiting.
 * 2. That time holds only while a message from back then is still blocked. So it lapses by itself
 *    after a fix, and a runner without a fault has nothing to clean up.
 * 3. An hour later, the runner raises the alert, unless another runner is sending that backlog.
 *    Then the hour begins again.
 * 4. It stores when it has alerted, which keeps the route quiet for a day, even after a purge.
 */
import { ALERT_KIND, type AlertOptions } from "../../core/alert.ts";
import { type BlockedMessage, faultAlertOf } from "../../core/fault_alert.ts";
import type { Naming } from "../../core/ref.ts";
import type { FaultScope } from "../../store/blocked_by_fault.ts";
import type { Store } from "../../store/store.ts";
import type { Fault, Faults } from "../faults.ts";
import { lacksRoute, NO_ROUTE, type Plan, routeName, routeOf } from "../plan.ts";

const HOUR_S = 3_600;
const DAY_S = 86_400;

/** How many faults of one route are followed. Each destination can have its own. */
const MOST_FAULTS = 20;

/** Begins the topics of both notices. Their text is a time in epoch seconds. */
const TOPIC = "fault ";

/** What one check of a database works with. */
interface Check {
  readonly store: Store;
  readonly plan: Plan;
  readonly now: number;
  /** The stored times, by topic. */
  readonly times: ReadonlyMap<string, string>;
  readonly canAlert: boolean;
}

/** Returns whether it has enqueued an alert. */
export async function raiseFaultAlerts(
  faults: Faults,
  store: Store,
  plan: Plan,
  { naming, dueBy }: { readonly naming: Naming; readonly dueBy: number | null },
): Promise<boolean> {
  if (plan.alerts === null) return false;
  const options = { ...plan.alerts, naming };
  const now = await store.now();
  const times = await store.notices(TOPIC);
  const check = { store, plan, now, times, canAlert: canSendAlerts(faults, plan, options) };

  let hasAlerted = false;
  for (const [route, ofRoute] of Map.groupBy(faults.lasting, (fault) => fault.route)) {
    const topic = `${TOPIC}alerted ${route ?? ""}`;
    // The time lies in the future if the clock was set back.
    const isQuiet = Math.abs(now - Number(times.get(topic) ?? -Infinity)) < DAY_S;
    if (isQuiet) continue;

    for (const fault of ofRoute.slice(0, MOST_FAULTS)) {
      const message = await blockedForAnHour(fault, check);
      if (message === null) continue;

      const facts = {
        route,
        isUnrouted: fault.error === NO_ROUTE,
        isOfDestination: fault.deliverTo !== undefined,
        error: (await plan.hideSecrets?.(fault.error)) ?? fault.error,
        message,
        now,
      };
      // If the runner dies between these two writes, the alert's dedup key prevents a second one.
      await store.enqueueAlert(faultAlertOf(facts, options), dueBy);
      await store.beginNotice(topic, String(now));
      hasAlerted = true;
      break;
    }
  }
  return hasAlerted;
}

/** Keeps the time since which this fault blocks messages. Returns one if an alert is due. */
async function blockedForAnHour(fault: Fault, check: Check): Promise<BlockedMessage | null> {
  const { store, plan, now, times, canAlert } = check;
  const scope = scopeOf(fault, plan);
  const topic = `${TOPIC}blocks ${hashOf(scope)}`;
  const since = Number(times.get(topic) ?? Infinity);
  const blocksSince = async (waitingSince: number): Promise<boolean> =>
    (await store.blockedByFault({ ...scope, waitingSince })) !== null;

  const isStillBlocked = since <= now && (await blocksSince(since));
  if (!isStillBlocked) {
    if (await blocksSince(now)) await store.beginNotice(topic, String(now));
    else if (times.has(topic)) await store.endNotice(topic);
    return null;
  }
  if (now - since < HOUR_S || !canAlert) return null;

  const untriedSince = now - HOUR_S;
  const message = await store.blockedByFault({ ...scope, waitingSince: since, untriedSince });
  if (message === null) await store.beginNotice(topic, String(now));
  return message;
}

function scopeOf({ route, deliverTo }: Fault, plan: Plan): FaultScope {
  const kinds =
    route === null
      ? { listed: [...plan.routes.keys()].toSorted(), isInverse: true }
      : { listed: [route], isInverse: false };
  return { kinds, deliverTo: deliverTo ?? null };
}

/** Names a scope without quoting its destination, because no erasure would find that. FNV-1a. */
function hashOf(scope: FaultScope): number {
  const bytes = new TextEncoder().encode(JSON.stringify(scope));
  return bytes.reduce((hash, byte) => Math.imul(hash ^ byte, 0x01_00_01_93) >>> 0, 0x81_1c_9d_c5);
}

/** If the settings leave alerts to other runners, their route is taken to work. */
function canSendAlerts(faults: Faults, plan: Plan, { to }: AlertOptions): boolean {
  const route = routeOf(plan, ALERT_KIND);
  if (route === null) return !lacksRoute(plan, ALERT_KIND);
  if (faults.isBlocked(routeName(plan, ALERT_KIND))) return false;
  return route.transport.checkDestination?.(to) == null;
}
