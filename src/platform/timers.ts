/** Timers that keep running while an application's tests use fake timers. */

/**
 * Vitest, Jest and Sinon may have installed their fakes before this module loads. Each fake then
 * has a `clock`, which keeps the original under its name with an underscore.
 */
export function unfaked<Owner, Name extends keyof Owner & string>(
  owner: Owner,
  name: Name,
): Owner[Name] {
  const { clock } = owner[name] as { clock?: Record<string, Owner[Name]> };
  return clock?.[`_${name}`] ?? owner[name];
}

export const real = {
  setTimeout: unfaked(globalThis, "setTimeout"),
  clearTimeout: unfaked(globalThis, "clearTimeout"),
  setImmediate: unfaked(globalThis, "setImmediate"),
};

/** False under the fake timers of `bun test`, which stop the originals too. */
export function hasRealTimers(): boolean {
  return !("clock" in real.setTimeout);
}

/** Whether a test runner has installed its fake timers. */
export function areTimersFaked(): boolean {
  return "clock" in setTimeout;
}

/** Longest delay of a timer. With a longer one, Bun fires at once. */
export const MAX_TIMER_MS = 2 ** 31 - 1;

/**
 * Calls back once: after `ms` of real time, or when a test advances its fake timers that far.
 * @returns a function that cancels the timer
 */
export function setTimer(callback: () => void, ms: number): () => void {
  const cancel = (): void => {
    real.clearTimeout(timer);
    clearFake(fake);
  };
  const fire = (): void => {
    cancel();
    callback();
  };
  const timer = real.setTimeout(fire, ms);
  const clearFake = clearTimeout;
  const fake = setTimeout === real.setTimeout ? undefined : setTimeout(fire, ms);
  return cancel;
}

/** Like `setTimer`, but it also fires under the fake timers of `bun test`, if nobody advances them. */
export function setRealTimer(callback: () => void, ms: number): () => void {
  if (hasRealTimers()) return setTimer(callback, ms);

  // Bun fakes every timer and clock, except for the timeout of this wait.
  const cell = new Int32Array(new SharedArrayBuffer(4));
  const wait = async (): Promise<void> => {
    if ((await Atomics.waitAsync(cell, 0, 0, ms).value) === "timed-out") callback();
  };
  void wait();
  return () => void Atomics.notify(cell, 0);
}
