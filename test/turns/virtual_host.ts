/** Lets real runners use a real database in virtual time. */
import type { EnqueueRequest } from "../../src/core/request.ts";
import type { RunnerDeps } from "../../src/runner/deps.ts";
import type { Plan } from "../../src/runner/plan.ts";
import type { Store } from "../../src/store/store.ts";
import { virtualClock } from "../sim/time.ts";
import type { World } from "../support/world.ts";

/** @param changed tells an idle runner whether to look for new messages */
export function virtualHost(
  world: Pick<World, "now" | "advanceClock" | "enqueueAll">,
  connect: () => Promise<Store>,
  changed: Store["changed"] = async () => false,
) {
  const clock = virtualClock(world.now);
  /** These are enqueued before the next database call. */
  const arrivals: Partial<EnqueueRequest>[] = [];
  let calls: Promise<unknown> = Promise.resolve();
  /** Database calls run one at a time, and take no virtual time. */
  const inOrder = <T>(call: () => T): Promise<T> => {
    const result = calls.then(async () => {
      if (clock.now() > world.now + 1e-4) await world.advanceClock(clock.now() - world.now);
      if (arrivals.length > 0) await world.enqueueAll(arrivals.splice(0));
      return call();
    });
    calls = result.catch(() => {});
    clock.standStill(quiet());
    return result;
  };
  const quiet = async (): Promise<void> => {
    for (let seen; seen !== calls;) {
      await (seen = calls);
      await new Promise(setImmediate);
    }
  };
  const ordered = <T extends object>(methods: T): T =>
    Object.fromEntries(
      Object.entries(methods).map(([name, it]) => [
        name,
        typeof it === "function" ? (...args: unknown[]) => inOrder(() => it(...args)) : it,
      ]),
    ) as T;
  const open = async (): Promise<Store> => {
    const store = await connect();
    const searcher = async () => ordered(await inOrder(() => store.searcher()));
    return { ...ordered(store), searcher, changed, close: async () => {} };
  };

  let processes = 0;
  const runnerDeps = (plan: Plan, stop: AbortSignal): RunnerDeps => ({
    clock,
    sources: () => [{ name: "default", path: "db", naming: { source: null, flags: "" }, open }],
    plan: () => plan,
    onEvent() {},
    watch: () => ({ opened() {}, check: () => "same", close() {} }),
    isAlive: () => true,
    isGone: () => false,
    program: null,
    holder: `desk ${(processes += 1)} 1`,
    stop,
    now: new AbortController().signal,
    settings: "settings",
    isWatched: false,
  });
  return { clock, arrivals, inOrder, runnerDeps };
}
