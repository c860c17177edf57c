/** Plays a day with the library of one checkout, and measures how it went. */
import type { Dispatch, Outcome } from "../../../src/core/dispatch.ts";
import { FAILED, OK } from "../../support/world.ts";
import { virtualHost } from "../../turns/virtual_host.ts";
import { DAYS, seeded, SETTINGS } from "./days.ts";
import { type Engine, openLibrary } from "./library.ts";

/** Less is better in each. */
export interface Measures {
  /** Only healthy messages count, because the others can never be delivered. */
  deadLetters: number;
  /** Of a healthy message. One that is still pending waits until the end of the day. */
  longestWaitS: number;
  failedRequests: number;
  /** The most at one time, while healthy destinations could have used nearly every slot. */
  hangingSlots: number;
}

export interface Setup {
  readonly engine: Engine;
  readonly day: keyof typeof DAYS;
  readonly settings: keyof typeof SETTINGS;
  /** With an odd seed, a drain runs every minute. With an even one, a worker runs all day. */
  readonly seed: number;
}

const SLOTS = 8;
const [RESPONSE_MS, TIMEOUT_MS] = [100, 10_000];

export async function playDay(checkout: string, setup: Setup): Promise<Measures> {
  const day = DAYS[setup.day](seeded(`day ${setup.seed}`));
  const { catch_up, ...kind } = SETTINGS[setup.settings];
  await using library = await openLibrary(checkout, setup.engine, seeded(`jitter ${setup.seed}`));
  const news = new Set<"arrival">();
  const { clock, inOrder, runnerDeps } = virtualHost(
    library,
    async () => library.store,
    async () => news.delete("arrival"),
  );
  const nowS = (): number => clock.monotonicMs() / 1_000;
  const end = new AbortController();
  const measures = { deadLetters: 0, longestWaitS: 0, failedRequests: 0, hangingSlots: 0 };
  const undelivered = new Set(day.messages.filter(({ fate }) => fate === undefined));
  const noteWait = ({ at }, until: number): void => {
    measures.longestWaitS = Math.max(measures.longestWaitS, until - Math.max(at, day.recoversAt));
  };

  let hanging = 0;
  const hang = async (): Promise<void> => {
    hanging += 1;
    const waiting = [...Map.groupBy(undelivered, ({ to }) => to).values()];
    if (waiting.filter(({ length }) => length > 1).length >= SLOTS - 1)
      measures.hangingSlots = Math.max(measures.hangingSlots, hanging);
    await clock.sleep(TIMEOUT_MS, end.signal);
    hanging -= 1;
  };
  const send = async ({ seq, attempt }: Dispatch): Promise<Outcome> => {
    const message = day.messages[seq - 1];
    const isAccepted = message.fate === undefined && day.accepts({ at: nowS(), attempt });
    await (message.fate === "hangs" ? hang() : clock.sleep(RESPONSE_MS));
    if (!isAccepted) {
      measures.failedRequests += 1;
      return FAILED;
    }
    noteWait(message, nowS());
    undelivered.delete(message);
    if (undelivered.size === 0 && day.messages.every(({ fate }) => fate === undefined)) end.abort();
    return OK;
  };

  for (const [at, all] of Map.groupBy(day.messages, (it) => it.at))
    clock.at(at * 1_000, () => {
      const { max_attempts } = kind;
      const requests = all.map((it) => ({ kind: it.kind, deliver_to: it.to, max_attempts }));
      void inOrder(() => library.enqueueAll(requests));
      news.add("arrival");
    });
  clock.at(day.endsAt * 1_000, () => end.abort());

  const { per_destination, ...ofKind } = kind;
  const handled = new Map(day.messages.map((it) => [it.kind, { ...ofKind, isWebhook: false }]));
  const options = { concurrency: SLOTS, circuit: {}, catch_up, per_destination };
  const plan = {
    ...library.handlerPlan(handled, { check: () => null, send }, options),
    // The worker is woken for each arrival, so idle passes would only take time.
    intervalMs: 600_000,
  };
  const deliver = async (): Promise<void> => {
    const run = setup.seed % 2 === 1 ? library.runOnce : library.runForever;
    await clock.sleep(500);
    while (!end.signal.aborted) {
      const { problem } = await run(runnerDeps(plan, end.signal));
      if (problem !== null) throw problem;
      await clock.sleep(60_500 - (clock.monotonicMs() % 60_000), end.signal);
    }
  };
  await clock.until(deliver());

  for (const { seq } of await library.deadLetters())
    if (undelivered.delete(day.messages[seq - 1])) measures.deadLetters += 1;
  for (const message of undelivered) noteWait(message, day.endsAt);
  return { ...measures, longestWaitS: Math.round(measures.longestWaitS) };
}
