/**
 * Tells a database which kinds have their own circuits or a fallback, so that claims, triggers and
 * other programs apply the same rules as this runner.
 */
import type { Clock } from "../core/clock.ts";
import type { ForRoutes, RouteChange, StoredRoute } from "../store/routes.ts";
import { hasFallbacks, type Plan, type Route } from "./plan.ts";

/** How often a runner restores what a runner with other settings has removed. */
const RESTORE_EVERY_MS = 30_000;

export class PublishedRoutes {
  /** Whether the database can store routes; null until it has been asked. */
  isSupported: boolean | null = null;
  /** Whether changed fallbacks still have to be applied to more messages. */
  hasMore = false;

  private readonly clock: Clock;
  private last: {
    readonly routes: string;
    readonly store: ForRoutes;
    readonly atMs: number;
  } | null = null;

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** Call it before each claim. It writes only if the database has other routes than the plan. */
  async publish(store: ForRoutes, plan: Plan): Promise<void> {
    if (plan.publishesRoutes !== true) return;
    const atMs = this.clock.monotonicMs();
    const routes = JSON.stringify(
      [["", plan.defaultRoute] as const, ...plan.routes].map(([kind, route]) => [
        kind,
        route && [route.hasCircuit, route.fallsBackTo?.afterS],
      ]),
    );
    const isNew = this.last?.routes !== routes || this.last.store !== store;
    if (isNew || atMs - (this.last?.atMs ?? 0) >= RESTORE_EVERY_MS) {
      const stored = await store.routes();
      this.isSupported = stored !== null;
      this.hasMore = stored?.some(({ isApplied }) => !isApplied) ?? false;
      const change = stored && changeOf(stored, plan, isNew ? "replace" : "add");
      if (change !== null) await store.setRoutes(change);
      this.hasMore ||= change?.changesFallbacks === true;
      this.last = { routes, store, atMs };
    }
    if (this.hasMore) this.hasMore = await store.applyRoutes();
  }

  /** Names a setting that the database ignores until it is migrated; null if there is none. */
  unsupportedIn(plan: Plan): string | null {
    if (this.isSupported !== false) return null;
    return hasFallbacks(plan) ? "fallback" : plan.catchUp === true ? "dispatch.catch_up" : null;
  }
}

/** Adds the routes of a process that sends one message. The next runner applies their fallbacks. */
export async function publishOnce(store: ForRoutes, plan: Plan): Promise<void> {
  const stored = await store.routes();
  const change = stored && changeOf(stored, plan, "add");
  if (change !== null) await store.setRoutes(change);
}

/**
 * A runner decides only about the kinds that it delivers. With `add` it removes nothing, so two
 * runners that disagree do not keep undoing each other's work.
 * @returns null if nothing changes
 */
function changeOf(
  rows: readonly StoredRoute[],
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
  const others = wanted("", plan.defaultRoute);
  const all = [others, ...Array.from(plan.routes, ([kind, route]) => wanted(kind, route))];
  const put = all.filter(({ kind, hasCircuit, fallbackAfterS }) => {
    const old = stored.get(kind) ?? (kind === "" ? undefined : others);
    return (
      hasCircuit !== (old?.hasCircuit ?? false) || fallbackAfterS !== (old?.fallbackAfterS ?? null)
    );
  });
  const deliversOthers = mode === "replace" && plan.defaultRoute !== null;
  const remove = rows
    .map(({ kind }) => kind)
    .filter((kind) => deliversOthers && kind !== "" && !plan.routes.has(kind));
  if (put.length + remove.length === 0) return null;
  const changesFallbacks = [...rows, ...put].some(({ fallbackAfterS }) => fallbackAfterS !== null);
  return { put, remove, changesFallbacks };
}
