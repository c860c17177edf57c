/**
 * The processes of a scenario: runners, senders, programs with the library, operators and
 * consumers.
 */
import type { CheckedRequest } from "../../../src/core/request.ts";
import { routeLimitsOf } from "../../../src/runner/plan.ts";
import type { Store } from "../../../src/store/store.ts";
import { T0 } from "../../support/basics.ts";
import { BAD, FATAL } from "./commands.ts";
import type { Process } from "./process.ts";
import { workerPath } from "../../../src/store/runners.ts";
import { HANDLED } from "./rules.ts";
import type { House } from "./rules.ts";
import { CIRCUIT, LEASE_S } from "./settings.ts";
import { isOfTheMachine, type SimulatedHost } from "./host.ts";
import type { Action, Letter, Mishap } from "./actions.ts";

/** A running process. `over` resolves when it ends by itself or is killed. */
export interface Living {
  readonly process: Process;
  readonly over: Promise<unknown>;
}

function living({ checker }: SimulatedHost, process: Process, work: Promise<unknown>): Living {
  const toItsEnd = async (): Promise<void> => {
    try {
      await work;
      checker.ended(process);
      process.end();
    } catch (error) {
      checker.accuse(`${process.name} failed: ${String(error)}`);
    }
  };
  return { process, over: Promise.race([toItsEnd(), process.killed]) };
}

/** Ignores errors that the scenario caused: the process would report them and exit. */
function excused(error: unknown): void {
  if (!isOfTheMachine(error)) throw error;
}

const spec = (host: SimulatedHost, process: Process) => ({
  name: "default",
  path: ":memory:",
  naming: { source: null, flags: "" },
  open: (): Promise<Store> => process.cross(host.store(process)),
});

export function runner(
  host: SimulatedHost,
  mode: "once" | "forever",
  house: House = "office",
): Living {
  const process = host.spawn({ house });
  const { processes } = host.checker.state;
  const run = mode === "once" ? host.production.runOnce : host.production.runForever;
  if (mode === "forever") host.checker.state.runners.set(process, host.clock.monotonicMs());
  else host.checker.state.drains.add(process);
  const work = run({
    clock: process.clock,
    sources: () => (process.isNamed ? [spec(host, process)] : []),
    plan: () => host.plan(process.house, process),
    onEvent: host.onEvent,
    holder: process.name,
    isAlive: (holder) => processes.get(holder)?.isAlive() ?? false,
    isGone: (holder) => processes.get(holder)?.isAlive() === false,
    program: { version: "1.0.0", path: house === "worker" ? workerPath(HANDLED) : "/bin" },
    watch: (_, look) => {
      host.watch(process, look);
      return { opened: () => {}, check: () => "same", close: () => {} };
    },
    stop: process.stop.signal,
    now: process.now.signal,
    onPlanChange: (listener) => {
      process.hearsOfSettings = listener;
    },
    settings: house,
    isWatched: false,
  });
  return living(
    host,
    process,
    work.then(({ counters }) => host.checker.counted(process, counters)),
  );
}

/**
 * Changes the settings of a runner: whether they name the database, and which house they belong to.
 */
export function changeSettings(
  { clock }: SimulatedHost,
  process: Process,
  { isNamed = process.isNamed, house = process.house }: Partial<Pick<Process, "isNamed" | "house">>,
): void {
  if (process.house === "worker") return;
  if (house !== process.house) process.formerHouses.add(process.house);
  process.isNamed = isNamed;
  process.house = house;
  process.settingsAtMs = clock.monotonicMs();
  process.hearsOfSettings();
}

export function requestOf(host: SimulatedHost, letter: Letter): CheckedRequest {
  const { kind, to, max, key, dedup, replaces, isBad, ack, delayS, expiresS } = letter;
  const now = host.clock.now();
  const due = now + (delayS ?? 0);
  return host.production.checkRequest({
    kind,
    // Tells the simulated transport what the commands of this message do.
    body: { acts: letter.acts ?? [] },
    correlation_id: letter.isFatal === true ? FATAL : isBad === true ? BAD : undefined,
    deliver_to: to,
    max_attempts: max,
    ordering_key: key,
    ...(replaces === true
      ? { dedup_key: `latest ${kind} ${to}`, on_duplicate: "replace" }
      : { dedup_key: dedup, on_duplicate: dedup === "b" ? "keep_while_unfinished" : "keep" }),
    ack_required: ack,
    ...(delayS === undefined ? {} : { not_before: due }),
    // A message that has expired already gets no delay.
    ...(expiresS === undefined ? {} : { expires_at: (expiresS <= 0 ? now : due) + expiresS }),
    ...(expiresS !== undefined && expiresS <= 0 ? { not_before: undefined } : {}),
  });
}

/** Runs `outbox enqueue`, and tries again if there was no answer. */
export async function enqueue(host: SimulatedHost, letter: Letter, mishap: Mishap): Promise<void> {
  const process = host.spawn();
  process.mishaps.push(mishap);
  const store = host.store(process);
  const request = requestOf(host, letter);
  const [answer] = await store.enqueue([request]).catch(() => store.enqueue([request]));
  const row = [...host.checker.state.rows.values()].find(({ id }) => id === answer?.id);
  if (answer?.outcome === "created" && row === undefined)
    host.checker.accuse(`enqueue answered with row ${answer.seq}, which is not there`);
  if (answer?.outcome === "duplicate" && row !== undefined && row.dedup_key !== request.dedup_key)
    host.checker.accuse(`enqueue answered that row ${row.seq} has its key`);
  process.end();
}

/** Runs `outbox revive`. */
export async function revive(
  host: SimulatedHost,
  { seats, resetS, ttlS, replaces, ping }: Extract<Action, { do: "revive" }>,
): Promise<void> {
  const { revivalRequests, checkRequest } = host.production;
  const process = host.spawn();
  const resetAt = T0 + resetS;
  host.checker.state.revivals.set(process, { seats, resetAt, ttlS, replaces });
  const options = { resetEpoch: resetAt, ttlS, maxAttempts: ping.max, ackRequired: ping.ack };
  await host.store(process).enqueue(
    revivalRequests(seats, options).map((request) => ({
      ...checkRequest({ ...request, body: { acts: ping.acts ?? [] } }),
      replaces: replaces ? "seat" : undefined,
    })),
  );
  process.end();
}

/**
 * Runs `outbox enqueue --now`: the process claims the message as it enqueues it, and runs the
 * command itself.
 */
export function now(host: SimulatedHost, letter: Letter): Living {
  const process = host.spawn();
  const work = async (): Promise<void> => {
    const store = host.store(process);
    const request = requestOf(host, letter);
    const plan = host.plan("office", process);
    const { routes, paceS, perDestination } = plan;
    const fault = routes.get(letter.kind)?.transport.check();
    if (fault !== null) return void (await store.enqueue([request]));
    const options = {
      holder: process.name,
      leaseS: LEASE_S,
      perDestination,
      routeLimits: routeLimitsOf(plan),
      paceS,
      circuit: CIRCUIT,
    };
    const claimed = { monotonicMs: process.clock.monotonicMs(), epochS: process.clock.now() };
    const { claim } = await store.enqueueClaimed(request, options);
    if (claim === null) return;
    const seams = {
      clock: process.clock,
      source: spec(host, process),
      plan,
    };
    const signals = { stop: process.stop.signal, now: process.now.signal };
    await host.production.deliverNow(claim, {
      ...seams,
      ...signals,
      onEvent: host.onEvent,
      holder: process.name,
      beforeClaim: claimed,
    });
  };
  return living(host, process, work().catch(excused));
}

const ROLLBACK = new Error("the program rolls back");

/**
 * Runs a program with the library. It enqueues a message in its own transaction, and then makes the
 * first attempt as `outbox.deliver` does.
 */
export function program(
  host: SimulatedHost,
  letter: Letter,
  leaseS: number,
  rollback: boolean,
): Living {
  const process = host.spawn({ house: "worker", isProgram: true });
  const { production, entropy } = host;
  const { clock } = process;
  const db = host.handle(process);
  const { routes, ...rest } = host.plan("worker", process);
  const plan = {
    ...rest,
    prefetch: 0,
    routes: new Map([...routes].map(([kind, route]) => [kind, route && { ...route, leaseS }])),
  };

  const work = async (): Promise<void> => {
    await process.cross(undefined);
    const ids: string[] = [];
    try {
      db.transaction(() => {
        const answer = production.enqueue(db, requestOf(host, letter), clock.now(), entropy);
        if (answer.outcome === "created") ids.push(answer.id);
        if (rollback) throw ROLLBACK;
      }).immediate();
    } catch (error) {
      // In a program's own transaction, errors come from SQLite unchanged.
      if (error !== ROLLBACK && !(error instanceof Error && error.name === "SQLiteError"))
        throw error;
    }
    await process.cross(undefined);

    const { counters } = await new production.GivenRun({
      ids,
      connection: new production.SharedConnection(clock, spec(host, process).open),
      slots: new production.KindSlots(),
      clock,
      plan: () => plan,
      holder: process.name,
      path: ":memory:",
      stop: process.stop.signal,
      now: process.now.signal,
      onEvent: host.onEvent,
    }).run();
    if (rollback && counters.attempted > 0)
      host.checker.accuse("a program ran its function although it had rolled back");
  };
  return living(host, process, work());
}

/** Runs a consumer that handles a message once. Only this process knows the token of its claim. */
export function consumer(
  host: SimulatedHost,
  id: string,
  { ms, ends }: { readonly ms: number; readonly ends: "complete" | "abandon" },
): Living {
  const process = host.spawn();
  const { inbox } = host.production;
  const { processes } = host.checker.state;
  const db = host.handle(process);
  const transact = async <T>(body: () => T): Promise<T> => {
    await process.cross(undefined);
    return process.cross(db.transaction(body).immediate());
  };
  const work = async (): Promise<void> => {
    const standingOf = (holder: string) =>
      processes.get(holder)?.isAlive() === true ? "alive" : "gone";
    const ask = (other: Parameters<typeof inbox.begin>[2]["other"]) =>
      transact(() =>
        inbox.begin(
          db,
          { consumer: "anna", id },
          {
            holder: process.name,
            now: process.clock.now(),
            machine: process.clock.machine(),
            token: host.entropy.token(),
            other,
          },
        ),
      );
    let begun = await ask(null);
    if (begun.outcome === "held")
      begun = await ask({ holder: begun.holder, standing: standingOf(begun.holder) });
    if (begun.outcome !== "begun") return;
    if (host.checker.state.handling.get(begun.claim.token) !== process)
      host.checker.accuse("a consumer was allowed to begin, and has no entry");
    await process.clock.sleep(ms);
    await transact(() =>
      ends === "complete"
        ? inbox.complete(db, begun.claim, process.clock.now())
        : inbox.abandon(db, begun.claim),
    );
  };
  return living(
    host,
    process,
    work().catch((error: unknown) => {
      if (!(error instanceof Error && error.name === "SQLiteError")) throw error;
    }),
  );
}

/** Runs a command that does one thing, such as a command of an operator. */
export async function once(
  host: SimulatedHost,
  work: (store: Store) => Promise<unknown>,
): Promise<void> {
  const process = host.spawn();
  await work(host.store(process));
  process.end();
}
