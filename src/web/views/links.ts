/** Finds the filter for a count's link. A count is a link only if its list has as many messages. */
import type { Source } from "../../app/database/databases.ts";
import { parseFilter, selectionIn } from "../../app/messages/filters.ts";
import type { OpenSource } from "../../app/database/open.ts";
import type { DatabaseState } from "../../app/status/source_status.ts";
import type { TimeReader } from "../../app/values.ts";
import { refOf } from "../../core/ref.ts";
import { MANY_FAILURES, type Problem, problemKey } from "../../diagnostics/problems.ts";
import { REACH } from "../../store/search/tables.ts";
import type { Bucket, ShownMetrics, QueryParams } from "../shapes.ts";

/** A check may read every pending message, so a long backlog allows fewer checks. */
const MOST_CHECKS = 20;
const MOST_ROWS = 20_000;

/** Whether a filter is known to select this many messages. */
async function selects(
  count: number,
  look: QueryParams,
  { store, aheadS }: OpenSource,
  reader: TimeReader,
): Promise<boolean> {
  const selection = selectionIn(parseFilter(Object.entries(look), reader), aheadS);
  const counts = Object.values(await (await store.searcher()).counts(selection));
  const total = counts.reduce((sum, each) => sum + each.count, 0);
  return total === count && !counts.some(({ isMore }) => isMore);
}

/**
 * Returns the totals of one source that match their lists. The others count messages that have
 * since been acknowledged, retried or purged. No list shows failed attempts.
 */
export async function linkedTotals(
  totals: ShownMetrics["totals"],
  looks: ShownMetrics["looks"],
  source: OpenSource,
  reader: TimeReader,
): Promise<ShownMetrics["linked"]> {
  const linked: (keyof Bucket)[] = [];
  for (const name of ["waiting", "delivered", "died", "expired"] as const) {
    const total = totals[name];
    if (name !== "waiting" && total > REACH.lookedUp) continue;
    if (total === 0 || (await selects(total, looks[name], source, reader))) linked.push(name);
  }
  return linked;
}

/** Returns the filter for exactly the messages of each problem that has one, by `problemKey`. */
export async function exactLooks(
  problems: readonly Problem[],
  content: DatabaseState,
  source: OpenSource,
  reader: TimeReader,
): Promise<ReadonlyMap<string, QueryParams>> {
  let checks = Math.min(MOST_CHECKS, Math.ceil(MOST_ROWS / content.metrics.status.pending));
  const found = new Map<string, QueryParams>();

  for (const problem of problems) {
    const looks = problem.isRest ? [] : looksOf(problem, source, content.groups);
    // This problem links to the first message of its key, which is not among those that it counts.
    if (problem.cause?.is === "key") continue;

    for (const look of looks) {
      // New dead letters need no check, because they were counted with this same filter.
      const isExact =
        "id" in look
          ? problem.count === 1
          : problem.sort === "dead" ||
            (checks-- > 0 && (await selects(problem.count, look, source, reader)));
      if (!isExact) continue;
      found.set(problemKey(problem), look);
      break;
    }
  }
  return found;
}

/** Returns the message that explains a problem, or the filters that may select its messages. */
export function looksOf(
  { cause, first, count, fixes: shown, usualFixes: fixes = shown }: Problem,
  { naming }: Source,
  groups: DatabaseState["groups"],
): readonly QueryParams[] {
  const listed = fixes.find((it) => it.filter)?.filter;
  if (listed !== undefined) return [listed];

  const flags = Object.entries(fixes[0]?.params ?? {});
  const filter = Object.fromEntries(
    flags.filter(([flag]) => flag !== "all" && flag !== "expires-in"),
  );
  // A retry that names several messages has no filter.
  if (first === null) return count === 0 || fixes[0]?.ids ? [] : [filter];
  if (cause?.is === "key") return [{ id: refOf(first.waits_for ?? first.seq, naming) }];
  if (cause === null || count === 1) return [{ id: refOf(first.seq, naming) }];

  const { status, kind, deliver_to: to } = first;
  const isOneGroup = groups.some((group) => group.first === first && group.count === count);
  if (cause.is === "held") return [{ ...filter, status }];
  if (cause.is === "no command" && isOneGroup) return [{ kind, status }];
  if (cause.is === "destination" || cause.is === "paused")
    return [
      { to, status },
      { to, failing: "" },
    ];
  if (cause.is === "unacknowledged")
    return [
      { to, status },
      { to, status, reason: "transport_ok" },
    ];
  if (cause.is !== "failing") return [{ status }];
  return [{ ...(first.attempt >= MANY_FAILURES && { to }), status, reason: "retry_backoff" }];
}
