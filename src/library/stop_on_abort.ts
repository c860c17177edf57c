/** Ends a `drain` or a `deliver` when its signal aborts, in the way that `worker.stop` does. */
import { parseDuration } from "../core/duration.ts";
import type { DrainOptions } from "./api.ts";
import { boolean } from "./arguments.ts";
import type { HandlerRunner } from "./handler_runner.ts";
import { duration } from "./options.ts";

export const STOP_OPTIONS = { grace: duration(), abandon: boolean, refund: boolean };

/** The calls that use one signal share a listener, because Node warns about more than ten. */
const STOPS = new WeakMap<AbortSignal, Set<() => void>>();

export async function stopOnAbort<T>(
  runner: HandlerRunner,
  { signal, grace = "0s", abandon, refund }: DrainOptions,
  run: () => Promise<T>,
): Promise<T> {
  if (signal === undefined) return run();
  const stop = (): void => runner.stop(parseDuration(grace), { abandon, refund });
  if (signal.aborted) stop();

  const stops = STOPS.get(signal) ?? new Set();
  STOPS.set(signal, stops.add(stop));
  signal.addEventListener("abort", stopAll);
  try {
    return await run();
  } finally {
    stops.delete(stop);
    if (stops.size === 0) signal.removeEventListener("abort", stopAll);
  }
}

function stopAll(this: AbortSignal): void {
  for (const stop of STOPS.get(this) ?? []) stop();
}
