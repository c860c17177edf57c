/** Makes a message wait for each possible cause, beside a deliverer that can be stopped. */
import type { Dispatch } from "../../../src/core/dispatch.ts";
import type { Cause } from "../../../src/diagnostics/causes.ts";
import { hostName, ownHolder } from "../../../src/platform/host.ts";
import { routeBetween } from "../../../src/store/move.ts";
import { REPORT_TOPIC, workerPath } from "../../../src/store/runners.ts";
import { CIRCUIT, FAILED, HOLDER, only, type World } from "../../support/world.ts";
import type { Desk } from "./desk.ts";

export const OPENS = { circuit: { failures: 1, cooldownS: 60 } };
const KILLED = { holder: `${ownHolder()}0` };
const LONG_LEASE = { defaultLeaseS: 86_400 };

/** The outcome of an attempt that the receiver has refused with a `Retry-After`. */
export function refusal(pauseS: number) {
  return { ...FAILED, error: "HTTP 429", retryAfterMs: pauseS * 1_000, throttled: true };
}

/** An `outbox run`, or a library worker for both kinds. It claims only when it is told to. */
export class Sender {
  isRunning = false;
  /** The attempts that it has begun, and that end with `finish`. */
  readonly running: Dispatch[] = [];
  priorities: Record<string, "high"> | undefined;
  hasCommand = true;
  private readonly world: World;
  private readonly isWorker: boolean;

  constructor(world: World, isWorker: boolean) {
    this.world = world;
    this.isWorker = isWorker;
  }

  async start(): Promise<void> {
    const { world, isWorker, priorities } = this;
    if (isWorker && (await world.count("dispatch_handler_kinds")) === 0)
      await world.sql(`INSERT INTO dispatch_handler_kinds (kind) VALUES ('ping'), ('page')`);

    const path = isWorker ? workerPath(["ping", "page"]) : "/bin";
    // The arranged attempts stand for those of earlier workers, and must not look like drains.
    for (const holder of isWorker ? [HOLDER, KILLED.holder] : [])
      await world.store.beginNotice(REPORT_TOPIC + holder, JSON.stringify({ path }));

    const enter = { once: false, version: "1", path, gone: [], priorities };
    await world.sql(`DELETE FROM dispatch_runners WHERE holder = '${ownHolder()}'`);
    await world.claim({ atMost: 0 }, { holder: ownHolder(), enter });
    this.isRunning = true;
  }

  async stop(): Promise<void> {
    await this.world.store.leave(ownHolder());
    this.isRunning = false;
  }

  /** Delivers all that can be claimed now, unless its only slot is taken. */
  async deliver(): Promise<void> {
    if (!this.isRunning || !this.hasCommand || this.running.length > 0) return;
    const kinds = new Map([
      ["ping", 15],
      ["page", 15],
    ]);
    const claim = this.isWorker ? { kinds, defaultLeaseS: null, forHandlers: true } : {};
    const taken = await this.world.claim(claim, { holder: ownHolder(), circuit: CIRCUIT });
    for (const row of taken) if (row.status === "delivering") await this.world.settle(row);
    if (taken.length > 0) await this.deliver();
  }

  async begin(): Promise<void> {
    const claim = { ...LONG_LEASE, atMost: 1 };
    this.running.push(only(await this.world.claim(claim, { holder: ownHolder() })));
  }

  async finish(): Promise<void> {
    for (const row of this.running.splice(0)) await this.world.settle(row);
  }
}

/** Enqueues a message, and settles its first attempt. */
export async function attempted(
  world: World,
  request: Parameters<World["enqueue"]>[0],
  ...result: [Parameters<World["settle"]>[1]?, Parameters<World["settle"]>[2]?]
): Promise<void> {
  await world.enqueue(request);
  await world.settle(only(await world.claim()), ...result);
}

/** Lets the only waiting message fail three more times, after which it needs attention. */
export async function failOften(world: World, last = FAILED): Promise<void> {
  for (const outcome of [FAILED, FAILED, last]) {
    await world.advanceClock(3_600);
    await world.settle(only(await world.claim()), outcome);
  }
}

type Arrange = (world: World, desk: Desk, sender: Sender) => Promise<unknown>;

/** The message in question is always the last one that was enqueued. */
export const CAUSES: Record<Cause["is"], Record<string, Arrange>> = {
  failing: {
    "a failed attempt": (world) => attempted(world, {}, FAILED),
    "four failed attempts": async (world) => {
      await attempted(world, {}, FAILED);
      await failOften(world);
    },
    "a backoff that is over": async (world) => {
      await attempted(world, {}, { ...FAILED, retryAfterMs: 1_000 });
      await world.advanceClock(2);
    },
  },
  paused: {
    "a refusal that counts as an attempt": (world) => attempted(world, {}, refusal(3_600)),
    "a refusal that does not count": (world) => attempted(world, {}, refusal(5)),
  },
  destination: {
    "a breaker in its cooldown": (world) => attempted(world, {}, FAILED, OPENS),
    "a breaker after its cooldown": async (world) => {
      await attempted(world, {}, FAILED, OPENS);
      await world.enqueue();
      await world.advanceClock(61);
    },
  },
  due: { "its turn": (world) => world.enqueue() },
  later: { "its due time": (world) => world.enqueue({ not_before: world.now + 600 }) },
  held: {
    "a hold on its destination": async (world, desk) => {
      await attempted(world, {}, FAILED);
      await desk.runLineUnchecked("hold --to seat-1");
    },
    "a hold on its kind": async (world, desk) => {
      await world.enqueue();
      await desk.runLineUnchecked("hold --kind ping");
    },
  },
  key: {
    "a failing message of its key": async (world) => {
      await attempted(world, { ordering_key: "k" }, FAILED);
      await world.enqueue({ ordering_key: "k" });
    },
    "a scheduled message of its key": async (world) => {
      await world.enqueue({ ordering_key: "k", not_before: world.now + 600 });
      await world.enqueue({ ordering_key: "k" });
    },
  },
  unacknowledged: { "an acknowledgement": (world) => attempted(world, { ack_required: true }) },
  ended: {
    "its end, as it has expired": async (world) => {
      await attempted(world, { expires_at: world.now + 5 }, FAILED);
      await world.advanceClock(6);
    },
  },
  vanished: {
    "the lease of a killed runner": async (world) => {
      await world.enqueue();
      await world.claim({}, KILLED);
    },
    "a takeover after that lease": async (world) => {
      await world.enqueue();
      await world.claim({}, KILLED);
      await world.advanceClock(16);
    },
  },
  running: {
    "its running attempt": async (world, _, sender) => {
      await world.enqueue();
      await sender.begin();
    },
  },
  apart: {
    "another suspect of a crash": async (world, _, sender) => {
      await world.enqueueAll([{ max_attempts: 2 }, { max_attempts: 2 }]);
      await world.claim({}, KILLED);
      await world.advanceClock(16);
      await sender.begin();
    },
  },
  priority: {
    "a higher priority": async (world, _, sender) => {
      sender.priorities = { page: "high" };
      await world.enqueue({ kind: "page", deliver_to: "pager" });
      await sender.begin();
      await world.enqueueAll([{ kind: "page", deliver_to: "pager" }, {}]);
    },
  },
  "no command": {
    "a missing command": async (world, desk, sender) => {
      await world.enqueue();
      desk.configure({}, { ping: { notify_template: ["/no/such"] } });
      sender.hasCommand = false;
    },
  },
  "no runner": { "a runner": (world) => world.enqueue() },
  moving: {
    "the end of a move": async (world, desk) => {
      const { seq } = await world.enqueue();
      const into = desk.file("there.db");
      desk.configure({ sources: { there: into } });
      await desk.runLineUnchecked("enqueue --kind k --to d --now --source there");
      const route = routeBetween({ from: world.path, into, name: "there" }, hostName());
      await world.store.beginMove([seq], { route, which: [seq], actor: "me", dryRun: false });
    },
  },
};
