/** Builds a runner's plan from handlers and their options. */
import { DEFAULT_BACKOFF } from "../core/backoff.ts";
import { parseDuration } from "../core/duration.ts";
import { occurrenceOf } from "../core/stored_text.ts";
import type { Plan, Route } from "../runner/plan.ts";
import { Permanent } from "../transport/handler_errors.ts";
import type { Transport } from "../transport/transport.ts";
import type { KindOptions, Kinds, Message, WorkOptions } from "./api.ts";
import { bad, type Check, nameOf, wholeNumber } from "./arguments.ts";
import { backoffOf, kindOf, validateBody } from "./kinds.ts";
import { callback, countUpTo, duration, nested, object, seconds } from "./options.ts";

const UNLIMITED = 1_000_000;
const MAX_PREFETCH = 1_000;
export const DEFAULT_LEASE = "15s";

export const WORK_OPTIONS: Readonly<Record<keyof WorkOptions, Check>> = {
  concurrency: countUpTo(10_000),
  prefetch: countUpTo(MAX_PREFETCH, 0),
  per_destination: countUpTo(UNLIMITED),
  circuit: nested("circuit", { failures: wholeNumber, cooldown: duration(1) }),
  lease: duration(1_000),
  retention: nested("retention", {
    delivered: duration(),
    dead_letter: duration(),
    inbox: duration(),
  }),
  schedules: object,
  on_event: callback,
  around: callback,
};

export interface HandledKind extends KindOptions {
  readonly run: (message: Message) => unknown;
}

export type Handled = ReadonlyMap<string, HandledKind>;

export function handledKinds(kinds: Kinds | undefined, handlers: object): Handled {
  const entries: [string, unknown][] = object(handlers) === null ? Object.entries(handlers) : [];
  if (entries.length === 0) throw bad("handlers must be an object with a function for each kind");
  return new Map(
    entries.map(([name, handler]) => {
      const kind = kindOf(kinds, name);
      if (typeof handler !== "function")
        throw bad(`the handler of kind "${name}" must be a function, not ${nameOf(handler)}`);
      if (kind.handler === false) throw bad(`kind "${name}" is declared with handler: false`);
      return [name, { ...kind, run: (handler as HandledKind["run"]).bind(handlers) }];
    }),
  );
}

export async function callHandler(
  { body: schema, on_invalid, run }: HandledKind,
  { dispatch, signal }: Pick<Message, "dispatch" | "signal">,
  around: WorkOptions["around"],
): Promise<unknown> {
  const { id, kind, attempt, payload } = dispatch;
  let { body } = JSON.parse(payload) as { body: unknown };
  const Invalid = on_invalid === "retry" ? Error : Permanent;
  if (schema !== undefined)
    body = await validateBody(kind, schema, body, (text) => new Invalid(text));
  const traceparent = dispatch.traceparent ?? undefined;
  const message = {
    id,
    kind,
    attempt,
    body,
    signal,
    traceparent,
    dispatch,
    ...occurrenceOf(dispatch),
  };
  if (around === undefined) return run(message);
  // The attempt lasts as long as the handler, even if the hook does not wait for it.
  let running: Promise<unknown> | undefined;
  try {
    await around(message, () => {
      running ??= (async () => run(message))();
      running.catch(() => {}); // rethrown below
      return running;
    });
  } finally {
    await running?.catch(() => {});
  }
  if (running === undefined) throw bad("the around hook did not call run()");
  return running;
}

export function handlerPlan(
  handled: Handled,
  transport: Transport,
  { circuit, retention, ...options }: WorkOptions,
): Plan {
  const routeOf = (kind: KindOptions): Route => ({
    transport,
    timeoutMs: parseDuration(kind.timeout ?? "5m"),
    leaseS: seconds(options.lease ?? DEFAULT_LEASE),
    priority: kind.priority,
    concurrency: kind.concurrency,
    perDestination: kind.concurrency,
    paceS: kind.pace === undefined ? undefined : seconds(kind.pace),
    policy: { backoff: backoffOf(kind), onConfigError: "wait" },
  });
  return {
    routes: new Map([...handled].map(([name, kind]) => [name, routeOf(kind)])),
    defaultRoute: null,
    policy: { backoff: DEFAULT_BACKOFF, onConfigError: "wait" },
    concurrency: options.concurrency ?? 8,
    prefetch: options.prefetch,
    perDestination: options.per_destination ?? UNLIMITED,
    paceS: 0,
    circuit: {
      failures: circuit === undefined ? 0 : (circuit.failures ?? 5),
      cooldownS: seconds(circuit?.cooldown ?? "1m"),
    },
    alerts: null,
    retention: {
      deliveredS: seconds(retention?.delivered ?? "7d"),
      deadLetterS: seconds(retention?.dead_letter ?? "30d"),
      inboxS: seconds(retention?.inbox ?? "30d"),
    },
    intervalMs: 5_000,
    shutdownGraceMs: 0,
  };
}
