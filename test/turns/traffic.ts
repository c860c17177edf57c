/** Real workers under steady arrivals, on any engine, in virtual time. */
import type { Dispatch, Outcome } from "../../src/core/dispatch.ts";
import type { EnqueueRequest } from "../../src/core/request.ts";
import type { KindOptions, WorkOptions } from "../../src/library/api.ts";
import { handlerPlan } from "../../src/library/handler_plan.ts";
import { runForever } from "../../src/runner/loop.ts";
import { createStore } from "../../src/store/postgres/engine.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { FAILED, OK, type World } from "../support/world.ts";
import { virtualHost } from "./virtual_host.ts";

/** The messages of one kind. Each that starts is followed by a new one. */
export interface Stream {
  readonly options?: KindOptions;
  readonly isWebhook?: boolean;
  /** A destination that ends with # gets a rising number, like an order. */
  readonly to: readonly string[];
  /** How many messages wait for each. Each backlog is older than the next. */
  readonly depth?: number;
  readonly isOrdered?: boolean;
  /** How long an attempt takes. With Infinity, it lasts until its worker stops. */
  readonly ms?: (message: Dispatch) => number;
  readonly failsEvery?: number;
}

export interface Worker extends WorkOptions {
  readonly kinds: readonly string[];
  /** After this many starts, the worker stops and a new one takes its place. */
  readonly stopsAfter?: number | undefined;
}

export interface Traffic {
  readonly streams: Readonly<Record<string, Stream>>;
  readonly workers: readonly Worker[];
}

export interface Start {
  readonly kind: string;
  /** As in `Stream`. */
  readonly to: string;
}

/** Returns the starts in order. It also ends if nothing has started for ten seconds. */
export async function play(
  world: World,
  { streams, workers }: Traffic,
  isEnough: (starts: readonly Start[]) => boolean,
): Promise<Start[]> {
  let orders = 100_000;
  const requestOf = ({ kind, to }: Start): Partial<EnqueueRequest> => {
    const deliver_to = to.replace("#", () => String((orders += 1)));
    const ordering_key = streams[kind]?.isOrdered ? `${kind} ${deliver_to}` : null;
    const max_attempts = streams[kind]?.options?.max_attempts ?? 8;
    return { kind, deliver_to, ordering_key, max_attempts, correlation_id: to };
  };
  for (const [kind, { to: all, depth = 2 }] of Object.entries(streams))
    for (const to of all) {
      await world.enqueueAll(Array.from({ length: depth }, () => requestOf({ kind, to })));
      await world.advanceClock(0.001);
    }

  const { clock, arrivals, runnerDeps } = virtualHost(world, async () =>
    world instanceof PostgresWorld ? createStore(world.client, world.deps) : world.connect(),
  );

  const starts: Start[] = [];
  const end = new AbortController();
  const run = async ({ kinds, stopsAfter = Infinity, ...options }: Worker): Promise<void> => {
    const own = new AbortController();
    const stop = AbortSignal.any([own.signal, end.signal]);
    let count = 0;
    const send = async (message: Dispatch): Promise<Outcome> => {
      const start = { kind: message.kind, to: message.correlation_id ?? "" };
      const { ms = () => 10, failsEvery = Infinity } = streams[start.kind] ?? {};
      starts.push(start);
      if ((count += 1) >= stopsAfter) own.abort();
      if (isEnough(starts)) end.abort();
      if (ms(message) === Infinity) {
        await clock.sleep(1e9, stop);
        return { kind: "released", error: "stopped", exhausted: false, usesTurn: true };
      }
      await clock.sleep(1);
      arrivals.push(requestOf(start));
      await clock.sleep(ms(message) - 1);
      return message.seq % failsEvery === 0 ? FAILED : OK;
    };
    const handled = kinds.map((kind) => {
      const { options: given, isWebhook = false } = streams[kind] ?? {};
      return [kind, { ...given, isWebhook, run() {}, warned: new Set<string>() }] as const;
    });
    const plan = handlerPlan(new Map(handled), { check: () => null, send }, options);
    const { problem } = await runForever(runnerDeps(plan, stop));
    if (problem !== null) throw problem;
  };
  const endAtStandstill = async (): Promise<void> => {
    for (let seen = -1; seen < starts.length; await clock.sleep(10_000, end.signal))
      seen = starts.length;
    end.abort();
  };
  const keepRunning = async (worker: Worker): Promise<void> => {
    while (!end.signal.aborted) await run(worker);
  };
  await clock.until(Promise.all([endAtStandstill(), ...workers.map(keepRunning)]));
  return starts;
}
