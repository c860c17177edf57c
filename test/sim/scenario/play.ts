/**
 * Plays a scenario: its actions one after the other, then an end without faults, in which every
 * message must end.
 */
import type { Database } from "bun:sqlite";
import type { Store } from "../../../src/store/store.ts";
import type { Production } from "../production.ts";
import {
  changeSettings,
  consumer,
  enqueue,
  type Living,
  now,
  once,
  program,
  revive,
  runner,
} from "./cast.ts";
import { changeMany } from "./bulk_changes.ts";
import type { Row } from "./journal.ts";
import type { Process } from "./process.ts";
import { COPY, HANDLED, houseOf, PLAIN, receiverOf } from "./rules.ts";
import { LEASE_S } from "./settings.ts";
import { type CheckName, isOver } from "./state.ts";
import { type SimulatedHost, host } from "./host.ts";
import type { Act, Action, Letter, Mishap, Scope, Scenario } from "./actions.ts";

const RUNNERS = 3;
const WORKERS = 2;
/** How many seconds it may take until every message has ended. */
const REST_S = 600;
/** How many seconds a runner may take to end, including its commands. */
const ENDS_S = 90;

/** Time between the starts of runners. Otherwise they would always check at the same moment. */
const APART_MS = 370;

const isWorker = ({ house, isProgram }: Living["process"]): boolean =>
  house === "worker" && !isProgram;

/** @throws Error with the first mistake that the invariant checker found */
export async function play(
  db: Database,
  production: Production,
  scenario: Scenario,
  only?: CheckName,
): Promise<void> {
  const place = host(db, production, { ...PLAIN, ...scenario.rules }, only);
  const { clock, checker } = place;
  const pulse = (): void => {
    checker.pulse();
    clock.at(clock.monotonicMs() + 1_000, pulse);
  };
  pulse();
  await clock.until(Promise.race([acts(place, scenario), checker.breach]));
}

async function acts(
  place: SimulatedHost,
  { runners, steps, pauseMs, ending }: Scenario,
): Promise<void> {
  // The database has been used with these settings before.
  await once(place, async (store) => {
    await store.reserveKinds(HANDLED);
    await place.production.publishOnce(store, place.plan("office", place.spawn()));
    while (await store.applyRoutes());
  });
  const needs = (house: string): boolean =>
    steps.some(({ action }) => "letter" in action && houseOf(action.letter.kind) === house);
  const cast = needs("worker") ? [runner(place, "forever", "worker")] : [];
  for (let started = 0; started < runners; started += 1) {
    cast.push(runner(place, "forever"));
    await place.clock.sleep(APART_MS);
  }
  // A runner with the settings of the annex sends the faxes. No action of the scenario affects it.
  const annex = needs("annex") ? [runner(place, "forever", "annex")] : [];
  for (const { afterMs, action } of steps) {
    if (afterMs > 0) await place.clock.sleep(afterMs);
    perform(place, cast, action);
  }
  await place.clock.sleep(pauseMs);
  // The machine may have restarted and killed it.
  if (annex.some(({ process }) => !process.isAlive()))
    annex.push(runner(place, "forever", "annex"));
  // The worker may have been killed, or may be about to end.
  const isWorking = ({ process }: Living): boolean =>
    isWorker(process) && process.isAlive() && !process.stop.signal.aborted && !process.isDoomed();
  if (needs("worker") && !cast.some(isWorking)) cast.push(runner(place, "forever", "worker"));
  place.checker.state.isCalm = true;
  for (const { process } of cast) changeSettings(place, process, { house: "office" });
  await rest(place, [...annex, ...cast], ending);
}

function perform(place: SimulatedHost, cast: Living[], action: Action): void {
  const { clock, checker } = place;
  const alive = cast.filter(({ process }) => process.isAlive());
  /** Picks a process with a running command; if there is none, any process. */
  const one = (who: number): Process | undefined => {
    const busy = alive.filter(({ process }) =>
      checker.state.commands.some(({ by, endedMs }) => by === process && endedMs === null),
    );
    const from = busy.length > 0 ? busy : alive;
    return from[who % Math.max(1, from.length)]?.process;
  };
  /** Picks a row that fits the action; if there is none, any row. */
  const ref = (row: number, fits: (row: Row) => boolean): { seq: number } => {
    const all = [...checker.state.rows.values()];
    const fit = all.filter(fits);
    const from = fit.length > 0 ? fit : all;
    return { seq: from[row % Math.max(1, from.length)]?.seq ?? 0 };
  };
  const by = { actor: "anna", dryRun: false };
  const operate = (work: Parameters<typeof once>[1]): void =>
    void once(place, work).catch((error: unknown) => checker.accuse(String(error)));
  const send = (letter: Letter, mishap: Mishap): void =>
    void enqueue(place, letter, mishap).catch((error: unknown) =>
      checker.accuse(`enqueue failed: ${String(error)}`),
    );
  const takeDown = (kind: string, to: string, act: Omit<Act, "ms">, forMs: number): void => {
    const { rules, outages } = checker.state;
    const deliver_to = (kind === COPY ? rules.routes["ping"]?.fallback?.to : null) ?? to;
    const outage = { act: { ...act, ms: 40 }, untilMs: clock.monotonicMs() + forMs };
    outages.set(receiverOf(rules, { kind, deliver_to }), outage);
  };
  const workers = alive.filter(({ process }) => isWorker(process)).length;
  switch (action.do) {
    case "enqueue":
      return send(action.letter, action.mishap);
    case "repeat":
      for (let n = 0; n < action.times; n += 1)
        clock.at(clock.monotonicMs() + n * action.everyMs, () => {
          if (!checker.state.isCalm) send(action.letter, "none");
        });
      return;
    case "fatal":
      if (supervised.has(cast)) return;
      supervised.add(cast);
      for (const { process } of alive) void supervise(place, cast, process);
      return send({ ...action.letter, isFatal: true }, "none");
    case "throng":
      send({ kind: "ping", to: "gate", max: 6, isBad: true }, "none");
      return operate(async (store) => {
        const names = Array.from({ length: action.holds }, (_, at) => `customer ${at}`);
        for (const deliverTo of names)
          await store.hold(
            { ...scopeOf({}), deliverTo },
            { actor: "anna", forS: null, note: null },
          );
        const request = (deliver_to: string) =>
          place.production.checkRequest({ kind: "strict", deliver_to });
        await store.enqueue([...names, ...names].map(request));
      });
    case "down":
      for (const kind of action.kinds)
        takeDown(kind, action.to, { outcome: action.how }, action.ms);
      return;
    case "refuse":
      return takeDown(action.kind, action.to, { ...action, outcome: "fail" }, action.ms);
    case "revive":
      return void revive(place, action).catch((error: unknown) => checker.accuse(String(error)));
    case "cron":
      return clock.at(clock.monotonicMs() + action.everyMs, () => {
        if (checker.state.isCalm) return;
        perform(place, cast, { do: "run", mode: "once" });
        perform(place, cast, action);
      });
    case "work":
      if (workers < WORKERS) cast.push(runner(place, "forever", "worker"));
      return;
    case "run":
      if (alive.length - workers < RUNNERS) cast.push(runner(place, action.mode));
      return;
    case "now":
      return void cast.push(now(place, action.letter));
    case "deliver":
      return void cast.push(program(place, action.letter, action.leaseS, action.rollback));
    case "kill":
      return one(action.who)?.kill();
    case "crash":
      return one(action.who)?.doom(action.crossings);
    case "freeze":
      return one(action.who)?.freeze(action.ms);
    case "stop": {
      const process = one(action.who);
      process?.stop.abort("SIGTERM");
      if (action.twice) clock.at(clock.monotonicMs() + 500, () => process?.now.abort("SIGTERM"));
      return;
    }
    case "problem":
      return void one(action.who)?.mishaps.push(...action.mishaps);
    case "clock":
      return place.setClock(action.seconds);
    case "reboot":
      return place.reboot(action.seconds);
    case "ack": {
      const { seq } = ref(action.row, (row) => row.ack_token !== null && !isOver(row));
      const token = checker.state.rows.get(seq)?.ack_token ?? "";
      return operate((store) => store.ack({ seq }, action.right ? token : "wrong"));
    }
    case "retry":
      return operate((store) =>
        store.retry(
          ref(action.row, ({ status }) => status === "dead_letter" || status === "expired"),
          { ...by, dueInS: 0, expiresInS: action.expiresS },
        ),
      );
    case "send now":
      return operate((store) =>
        store.retry(
          ref(action.row, (row) => !isOver(row)),
          { ...by, dueInS: action.delayS, expiresInS: null },
        ),
      );
    case "cancel":
      return operate((store) =>
        store.cancel(
          ref(action.row, (row) => !isOver(row)),
          by,
        ),
      );
    case "purge":
      return operate((store) =>
        store.purge(
          ref(action.row, () => true),
          { ...by, force: action.force },
        ),
      );
    case "change many":
      return void changeMany(place, action).catch((error: unknown) =>
        checker.accuse(String(error)),
      );
    case "handle": {
      const id = checker.state.rows.get(ref(action.row, () => true).seq)?.id;
      if (id !== undefined) cast.push(consumer(place, id, action));
      return;
    }
    case "hold":
      return operate((store) =>
        store.hold(scopeOf(action.scope), { actor: "anna", forS: action.forS, note: null }),
      );
    case "resume":
      return operate((store) =>
        action.scope === "all"
          ? resumeAll(store)
          : store.resume(scopeOf(action.scope), { actor: "anna" }),
      );
    case "unname": {
      const process = one(action.who);
      if (process === undefined) return;
      changeSettings(place, process, { isNamed: false });
      return clock.at(clock.monotonicMs() + action.ms, () =>
        changeSettings(place, process, { isNamed: true }),
      );
    }
    case "settings": {
      const process = one(action.who);
      if (process !== undefined) changeSettings(place, process, { house: action.house });
      return;
    }
    case "break":
      return void place.brokenUntilMs.set(action.kind, clock.monotonicMs() + action.ms);
    default:
      action satisfies never;
  }
}

/** The casts of the scenarios that have their fatal letter. */
const supervised = new WeakSet<Living[]>();

/** Starts a runner again whenever it is killed. By then, the leases of its claims are over. */
async function supervise(place: SimulatedHost, cast: Living[], process: Process): Promise<void> {
  await process.killed;
  await place.clock.sleep(LEASE_S * 1_000);
  if (place.checker.state.isCalm) return;
  const next = runner(place, "forever", process.house);
  cast.push(next);
  return supervise(place, cast, next.process);
}

function scopeOf({ to, kind, key }: Scope) {
  return { deliverTo: to ?? null, kind: kind ?? null, orderingKey: key ?? null };
}

/** Ends all faults and lets time pass until every message has ended. */
async function rest(
  place: SimulatedHost,
  cast: Living[],
  ending: Scenario["ending"],
): Promise<void> {
  const { clock, checker } = place;
  const { rows } = checker.state;
  // After the clock was set back, everything would be late by as much, so this sets it right.
  place.setClock(Math.max(0, checker.state.latest - clock.now()));
  for (const [kind, untilMs] of place.brokenUntilMs)
    place.brokenUntilMs.set(kind, Math.min(untilMs, clock.monotonicMs()));
  checker.state.outages.clear();
  for (const { process } of cast) {
    process.mishaps.length = 0;
    changeSettings(place, process, { isNamed: true });
  }
  await once(place, resumeAll);
  if (ending === "forever") cast.push(runner(place, "forever"));
  const endsMs = clock.monotonicMs() + REST_S * 1_000;
  // The alert that more messages died waits until the hour is over.
  const isLater = (row: Row): boolean =>
    row.kind === "dead_letter" && row.attempt === 0 && row.next_attempt_at > clock.now() + 60;
  const left = (): number[] =>
    [...rows.values()].filter((row) => !isOver(row) && !isLater(row)).map(({ seq }) => seq);
  while (left().length > 0) {
    if (clock.monotonicMs() > endsMs)
      return checker.accuse(`these rows never come to their end: ${left().join(", ")}`);
    if (ending === "once") {
      const last = runner(place, "once");
      cast.push(last);
      await within(place, last.over, "run --once");
    }
    const due = Math.min(
      ...[...rows.values()].filter((row) => !isOver(row)).map((row) => row.next_attempt_at),
    );
    await clock.sleep(
      ending === "forever" ? 1_000 : Math.min(Math.max(1, due - clock.now()), 60) * 1_000,
    );
  }
  for (const { process } of cast) process.stop.abort("SIGTERM");
  for (const { process, over } of cast) await within(place, over, process.name);
}

async function within(
  { clock, checker }: SimulatedHost,
  work: Promise<unknown>,
  what: string,
): Promise<void> {
  // A drain waits for the pace.
  const pacedS = checker.state.rows.size * Math.max(2, checker.state.rules.paceS);
  const late = new AbortController();
  const over = await Promise.race([
    work.then(() => true),
    clock.sleep((ENDS_S + pacedS) * 1_000, late.signal).then(() => false),
  ]);
  late.abort();
  if (!over) checker.accuse(`${what} does not end`);
}

function resumeAll(store: Store): Promise<unknown> {
  const everything = { deliverTo: null, kind: null, orderingKey: null };
  return store.resume(everything, { actor: "anna", force: true });
}
