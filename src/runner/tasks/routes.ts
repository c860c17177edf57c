/**
 * Tells a database which kinds have a route, their own circuits or a fallback, so that claims,
 * triggers and other programs apply the same rules as this runner.
 */
import type { Clock } from "../../core/clock.ts";
import type { ForRoutes, ReadRoute, RouteChange, StoredRoute } from "../../store/routes.ts";
import type { Connection } from "../connection.ts";
import type { TaskProgress, Stage, Task } from "./maintenance.ts";
import type { Plan, Route } from "../plan.ts";

/** How often a runner restores what a runner with other settings has removed. */
const RESTORE_EVERY_MS = 30_000;
const RETRY_MS = 2_000;

export class PublishedRoutes implements Task {
  readonly name = "routes";
  readonly isNeededByClaim = true;
  /** Whether the stored routes have been read. */
  hasRead = false;

  private readonly clock: Clock;
  private readonly connection: Connection;
  /** The plan's routes when this task last ran or failed. Other routes make it due at once. */
  private tried: Plan["routes"] | null = null;
  /** The routes that were last published to the open database, as JSON. */
  private published: string | null = null;
  /**
   * When to restore routes that another runner has removed. This time does not wake the runner: the
   * task waits for the next pass. On the monotonic clock.
   */
  private restoreAtMs = 0;
  /** When to wake the runner for a retry or for the next batch. On the monotonic clock. */
  private dueAtMs = Infinity;

  constructor(clock: Clock, connection: Connection) {
    this.clock = clock;
    this.connection = connection;
  }

  /** Notes that a database was opened. It may be another file than before. */
  opened(): void {
    this.tried = this.published = null;
  }

  isDue(plan: Plan, stage: Stage): boolean {
    if (stage !== "before claim" || plan.publishesRoutes !== true) return false;
    if (this.tried !== plan.routes || !this.connection.isOpen) return true;
    return this.clock.monotonicMs() >= Math.min(this.restoreAtMs, this.dueAtMs);
  }

  dueInMs(): number {
    return Math.max(0, this.dueAtMs - this.clock.monotonicMs());
  }

  rest(plan: Plan): void {
    this.tried = plan.routes;
    this.dueAtMs = this.restoreAtMs = this.clock.monotonicMs() + RETRY_MS;
  }

  /** Writes only if the database has other routes than the plan. */
  async run(store: ForRoutes, plan: Plan): Promise<TaskProgress> {
    const stored = await store.routes();
    this.hasRead = true;

    const own = withoutWebhooks(withOwnKinds(plan), stored);
    const routes = JSON.stringify(
      [["", own.defaultRoute] as const, ...own.routes].map(([kind, route]) => [
        kind,
        route && [route.hasCircuit, route.fallsBackTo?.afterS],
      ]),
    );
    // New routes replace the stored ones once. Later runs only add what has gone missing.
    const mode = this.published === routes ? "add" : "replace";
    const change = changeOf(stored, own, mode);
    if (change !== null) await store.setRoutes(change);
    this.published = routes;

    // Changed fallbacks must also reach the existing messages, one batch in each run.
    const isUnapplied = change?.changesFallbacks === true || stored.some((it) => !it.isApplied);
    const hasMore = isUnapplied && (await store.applyRoutes());

    this.tried = plan.routes;
    this.restoreAtMs = this.clock.monotonicMs() + RESTORE_EVERY_MS;
    this.dueAtMs = hasMore ? 0 : Infinity;
    return { hasMore, isFixed: () => !hasMore };
  }
}

/** Adds the routes of a process that sends one message. The next runner applies their fallbacks. */
export async function publishOnce(store: ForRoutes, plan: Plan): Promise<void> {
  const stored = await store.routes();
  const change = changeOf(stored, plan, "add");
  if (change !== null) await store.setRoutes(change);
}

/** Treats the kinds that outbox itself enqueues as if the plan gave them its default route by name. */
function withOwnKinds(plan: Plan): Plan {
  const { ownKinds = [], defaultRoute } = plan;
  if (defaultRoute === null) return plan;
  const own = ownKinds.map((kind) => [kind, defaultRoute] as const);
  return { ...plan, routes: new Map([...own, ...plan.routes]) };
}

/** Leaves the routes of webhooks to their workers, whatever the settings say about these kinds. */
function withoutWebhooks(plan: Plan, stored: readonly ReadRoute[]): Plan {
  if (plan.runsHandlers === true) return plan;
  // A reserved kind belongs to a library worker, where only webhooks have their own circuits.
  const webhooks = stored.filter(({ isReserved, hasCircuit }) => isReserved && hasCircuit);
  const kinds = webhooks.map(({ kind }) => kind).toSorted();
  return { ...plan, routes: new Map([...plan.routes, ...kinds.map((it) => [it, null] as const)]) };
}

/**
 * A runner decides only about the kinds that it delivers. With `add` it removes nothing, so two
 * runners that disagree do not keep undoing each other's work.
 * @returns null if nothing changes
 */
function changeOf(
  rows: readonly ReadRoute[],
  plan: Plan,
  mode: "replace" | "add",
): RouteChange | null {
  const stored = new Map(rows.map((row) => [row.kind, row]));
  const wanted = (kind: string, route: Route | null): StoredRoute => {
    const kept = route === null || mode === "add" ? stored.get(kind) : undefined;
    const hasCircuit = kept?.hasCircuit === true || route?.hasCircuit === true;
    const fallbackAfterS = kept?.fallbackAfterS ?? route?.fallsBackTo?.afterS ?? null;
    return { kind, hasCircuit, fallbackAfterS };
  };
  // The empty kind stands for all kinds that have no row of their own.
  const others = wanted("", plan.defaultRoute);
  const all = [others, ...Array.from(plan.routes, ([kind, route]) => wanted(kind, route))];

  // A row tells a client without `kinds` that the kind is a runner's, so each named route has one.
  const isNamed = (kind: string): boolean =>
    plan.runsHandlers !== true && plan.routes.get(kind) != null;
  const put = all.filter(({ kind, hasCircuit, fallbackAfterS }) => {
    if (isNamed(kind) && !stored.has(kind)) return true;
    const old = stored.get(kind) ?? (kind === "" ? undefined : others);
    return (
      hasCircuit !== (old?.hasCircuit ?? false) || fallbackAfterS !== (old?.fallbackAfterS ?? null)
    );
  });

  // Kinds that the plan does not name take its default route, so their rows are obsolete.
  const deliversOthers = mode === "replace" && plan.defaultRoute !== null;
  const remove = rows
    .map(({ kind }) => kind)
    .filter((kind) => deliversOthers && kind !== "" && !plan.routes.has(kind));

  // Such a client may have reserved a kind before it had a row.
  const mayBeAssumed = [...put, ...rows.filter(({ isAssumed }) => isAssumed)];
  const takeBack = mayBeAssumed.map(({ kind }) => kind).filter(isNamed);

  if (put.length + remove.length + takeBack.length === 0) return null;
  const changesFallbacks = [...rows, ...put].some(({ fallbackAfterS }) => fallbackAfterS !== null);
  return { put, remove, takeBack, changesFallbacks };
}
