/** Drives the store as a runner does, but starts no commands. */
import type { Dispatch } from "../../../src/core/dispatch.ts";
import { checkRequest } from "../../../src/core/request.ts";
import { hostClock, hostEntropy } from "../../../src/platform/host.ts";
import { postgresClient } from "../../../src/store/open.ts";
import { openClient } from "../../../src/store/postgres/open.ts";
import { createStore } from "../../../src/store/postgres/engine.ts";
import type { Store } from "../../../src/store/store.ts";
import { passOptions, settlement } from "../../../test/support/world.ts";
import type { Lab } from "./lab.ts";

export const BATCH = 8;
/** The kinds and destinations of a drain. A single one would take a faster path in outbox. */
export const KINDS = 5;
export const BODY = { text: "x".repeat(200) };
const DESTINATIONS = 50;
/** Longer than the benchmark, so that a claim or an open circuit stays in the way. */
export const HOUR_S = 3_600;

export interface Queue {
  readonly name: string;
  /** Adds messages one after the other, with a commit each. Returns messages a second. */
  enqueue(count: number): Promise<number>;
}

export class Ours implements Queue, AsyncDisposable {
  readonly name = "outbox";
  readonly store: Store;
  /** The leases of kinds that have their own route. */
  readonly kinds = new Map<string, number | null>();

  static async start(lab: Lab): Promise<Ours> {
    const path = await lab.database();
    const options = { path, missing: "make", lockTimeoutMs: 60_000 } as const;
    const client = await openClient(await postgresClient(options), options, "any");
    const store = createStore(client, { clock: hostClock, entropy: hostEntropy });
    return lab.keep(new Ours(store));
  }

  constructor(store: Store) {
    this.store = store;
  }

  async enqueue(count: number): Promise<number> {
    const began = performance.now();
    for (let at = 0; at < count; at += 1) await this.store.enqueue([message(at)]);
    return perSecond(count, began);
  }

  /** Adds messages, which is not timed. Then claims and settles as many. */
  async drain(count: number): Promise<number> {
    await this.store.enqueue(Array.from({ length: count + BATCH }, (_, at) => message(at)));
    let inFlight = await this.turn([]);
    const began = performance.now();
    let done = 0;
    while (done < count) {
      if (inFlight.length === 0) throw new Error(`only ${done} of ${count} messages were claimed`);
      done += inFlight.length;
      inFlight = await this.turn(inFlight);
    }
    const rate = perSecond(done, began);
    await this.store.settleAndClaim(
      passOptions({ settle: inFlight.map((each) => settlement(each)) }),
    );
    return rate;
  }

  /** Settles these as delivered, and claims the next ones. */
  async turn(delivered: readonly Dispatch[]): Promise<readonly Dispatch[]> {
    const { taken } = await this.store.settleAndClaim(
      passOptions({
        circuit: { failures: 5, cooldownS: HOUR_S },
        settle: delivered.map((each) => settlement(each)),
        claim: {
          atMost: BATCH,
          perDestination: 4,
          kinds: this.kinds,
          defaultLeaseS: HOUR_S,
          inFlight: [],
        },
      }),
    );
    return taken;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.store.close();
  }
}

function message(at: number) {
  return checkRequest({ kind: "ping", deliver_to: `seat-${at % DESTINATIONS}`, body: BODY });
}

export function perSecond(count: number, beganMs: number): number {
  return (count / (performance.now() - beganMs)) * 1_000;
}
