/** Summarizes the messages that are waiting in a runner's databases. */
import { OutboxError } from "../../core/errors.ts";
import type { Cause } from "../../diagnostics/causes.ts";
import type { Deliverer } from "../../diagnostics/deliverer.ts";
import { withClaimed } from "../../diagnostics/overview.ts";
import { merged, type Problem } from "../../diagnostics/problems.ts";
import { summarized } from "../../diagnostics/summary.ts";
import type { Explainable } from "../../diagnostics/explain_context.ts";
import { waitingProblems } from "../../diagnostics/waiting_problems.ts";
import { standingOf } from "../../platform/host.ts";
import type { Store } from "../../store/store.ts";
import type { Context } from "../context.ts";
import { type Source, sourcesOf } from "../database/databases.ts";
import { byOwnClock } from "../database/database_clock.ts";
import { readOnlyOptions, withStore } from "../database/open.ts";
import { inspectSource, createInspector, type Inspector, liveClaims } from "./surroundings.ts";

export interface BacklogCounts {
  waiting: number;
  due: number;
  isDueLowerBound?: boolean;
  sending: number;
  /** When the next message is due, in epoch seconds on this machine; null if there is none. */
  nextDueAt: number | null;
  /** Whether every database could be read. The runner reports the errors. */
  isComplete: boolean;
}

/** @param inspect reads more from each database while it is open */
export async function readBacklog(
  context: Context,
  sources: readonly Source[],
  inspect?: (store: Store, source: Source) => Promise<void>,
): Promise<BacklogCounts> {
  const total: BacklogCounts = {
    waiting: 0,
    due: 0,
    sending: 0,
    nextDueAt: null,
    isComplete: true,
  };
  for (const source of sources) {
    try {
      await withStore(readOnlyOptions(source, context), context, async (store) => {
        await inspect?.(store, source);
        const now = await store.now();
        const found = withClaimed(await store.waiting(), { now, standingOf });
        for (const key of ["waiting", "due", "sending"] as const) total[key] += found[key];
        if (found.isDueLowerBound === true) total.isDueLowerBound = true;
        const dueAt = await byOwnClock(found.nextDueAt, store, context);
        if (dueAt !== null) total.nextDueAt = Math.min(dueAt, total.nextDueAt ?? Infinity);
      });
    } catch (error) {
      if (!(error instanceof OutboxError)) throw error;
      total.isComplete = false;
    }
  }
  return total;
}

/** Returns what a runner is sending from its other databases, which share its slots. */
export async function claimsElsewhere(
  { path }: Source,
  { evidence }: Deliverer,
  { context, reading }: Inspector,
): Promise<readonly Explainable[]> {
  const all = sourcesOf({ ...context, source: undefined }, (await reading()).settings);
  const others = all.some((it) => it.path === path) ? all.filter((it) => it.path !== path) : [];
  const claims: Explainable[] = [];
  await readBacklog(context, others, async (store) => {
    claims.push(...(await liveClaims(store, await store.now())));
  });
  return claims.filter(({ holder }) => holder === evidence?.holder);
}

/** The backlog after a drain. */
export interface Remaining extends BacklogCounts {
  /** Why due messages are still waiting. */
  readonly problems: readonly Problem[];
  /** Returns why a route cannot send. The default route has an empty name. */
  readonly faultOf: (route: string) => Cause | null;
}

/** The assumed seconds until the next run, because the real interval is unknown here. */
const NEXT_RUN_S = 600;

export async function readRemaining(
  context: Context,
  sources: readonly Source[],
): Promise<Remaining> {
  // This process has just delivered, so no runner is missing. Newer messages wait for the next run.
  const cron = { is: "cron", gapS: NEXT_RUN_S, path: context.env["PATH"] ?? "" } as const;
  const inspector = createInspector(context);

  const problems: Problem[] = [];
  let openCircuits = 0;
  let faultOf: Remaining["faultOf"] = () => null;
  const backlog = await readBacklog(context, sources, async (store, { naming }) => {
    const found = await inspectSource(store, naming, inspector, {
      ...cron,
      since: await store.now(),
    });
    const groups = await store.waitingGroups(found.faults.groups);
    // The claims of a killed runner are due soon, and nothing else reports them.
    const due = groups.filter(({ due: n, first }) => n > 0 || first.status === "delivering");
    const explainContext = await found.explainContextFor(due.map(({ first }) => first));
    problems.push(...waitingProblems(due, explainContext, { all: groups }));
    const { open_circuits } = await store.metrics();
    openCircuits += open_circuits;
    faultOf = found.faults.faultOf;
  });

  return { ...backlog, problems: summarized(merged(problems), openCircuits), faultOf };
}
