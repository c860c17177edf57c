/**
 * Plays the same random operations on both engines, and compares every answer and the history.
 * TEST_SEEDS says how many scenarios are played.
 */
import { expect, test } from "bun:test";
import type { Dispatch, Outcome } from "../../../src/core/dispatch.ts";
import { PostgresWorld } from "../../fixtures/postgres/world.ts";
import { SqliteWorld } from "../../fixtures/store/engines.ts";
import { BY, EVERYTHING, hold, times } from "../../fixtures/store/guards.ts";
import {
  CLAIM,
  FAILED,
  HOLDER,
  OK,
  passOptions,
  REPORT,
  request,
  settlement,
  type World,
} from "../../fixtures/store/world.ts";
import { numbers } from "../../torture/report.ts";

const SEEDS = times(Number(process.env["TEST_SEEDS"] ?? 4), (n) => n + 1);
const STEPS = 200;
/** The engines draw these in different orders. The payload contains an id. */
const DRAWN = new Set(["id", "lock_token", "ack_token", "payload"]);
const OUTCOMES: readonly Outcome[] = [
  OK,
  OK,
  FAILED,
  { ...FAILED, retryAfterMs: 500 },
  { ...FAILED, retryAfterMs: 4_000 },
  { kind: "rejected", report: REPORT, error: "never" },
  { kind: "fault", error: "no such command" },
  { kind: "released", error: "shut down", exhausted: false },
];

test.each(SEEDS)("both engines give the same answers in scenario %d", async (seed) => {
  await using sqlite = new SqliteWorld();
  await using postgres = await PostgresWorld.open();
  const [reference, other] = [new Scenario(sqlite, seed), new Scenario(postgres, seed)];
  for (let step = 0; step < STEPS; step++)
    expect(comparable(await other.step()), `step ${step}`).toEqual(
      comparable(await reference.step()),
    );
  const history = `SELECT o.seq, t.previous_status, t.status, t.reason_code, t.reason_summary,
      t.source, t.actor, t.metadata, t.created_at
    FROM status_transitions t JOIN dispatch_outbox o ON o.id = t.entity_id ORDER BY o.seq, t.id`;
  expect(await postgres.sql(history)).toEqual(await sqlite.sql(history));
  expect(await metricsOf(postgres)).toEqual(await metricsOf(sqlite));
  expect(await postgres.breaches()).toEqual([]);
});

/** SQLite knows a lost last attempt by a change of the holder, and a scenario has only one. */
async function metricsOf({ store }: World): Promise<unknown> {
  const metrics = await store.metrics();
  const attempts = metrics.attempts.flatMap(({ kind, result, count }) =>
    times(count, () => `${kind} ${result === "max_attempts" ? "lost" : result}`),
  );
  return { ...metrics, attempts: attempts.toSorted() };
}

function comparable(answer: unknown): unknown {
  return JSON.parse(
    JSON.stringify([answer], (name, value: unknown) => (DRAWN.has(name) ? value !== null : value)),
  );
}

class Scenario {
  private readonly world: World;
  private readonly random: () => number;
  private readonly circuit;
  private readonly limits;
  /** Claims without an outcome. Some have long been taken over. */
  private running: Dispatch[] = [];
  private lastSeq = 1;

  constructor(world: World, seed: number) {
    this.world = world;
    this.random = numbers(seed);
    this.circuit = { failures: seed % 3, cooldownS: 10 };
    this.limits = { perDestination: this.pick(1, 2, 4), paceS: seed % 4 === 0 ? 1 : 0 };
  }

  step(): Promise<unknown> {
    const { world } = this;
    return this.pick<() => Promise<unknown>>(
      ...times(3, () => () => this.enqueue()),
      ...times(4, () => () => this.pass()),
      ...times(2, () => () => this.operate()),
      ...times(2, () => () => world.pass(this.pick(0.25, 1, 5, 15))),
      () => Promise.all([world.store.circuits(), world.store.failing()]),
    )();
  }

  private async enqueue(): Promise<unknown> {
    const { store, now } = this.world;
    const entering = request({
      kind: this.pick("a", "b"),
      deliver_to: this.pick("x", "y", "z"),
      ordering_key: this.pick(null, null, "k", "l"),
      dedup_key: this.pick(null, null, null, `at ${now}`),
      max_attempts: this.pick(1, 2, 3),
      ack_required: this.pick(false, false, true),
      not_before: this.pick(null, null, now + 5),
      expires_at: this.pick(null, null, now + 20),
    });
    if (this.pick(true, true, false)) {
      const answers = await store.enqueue([entering]);
      this.lastSeq = Math.max(this.lastSeq, ...answers.map(({ seq }) => seq));
      return answers;
    }
    const options = { holder: HOLDER, leaseS: 15, circuit: this.circuit, ...this.limits };
    const answer = await store.enqueueClaimed(entering, options);
    if (answer.claim !== null) this.running.push(answer.claim);
    return answer;
  }

  /** There are slots for all, because the engines may break a tie between destinations apart. */
  private async pass(): Promise<unknown> {
    const { store, now } = this.world;
    const ended = this.running.filter(() => this.pick(true, false));
    this.running = this.running.filter((claim) => !ended.includes(claim));
    const renewed = this.running.filter(() => this.pick(true, false, false));
    const kinds = new Map([["b", this.pick(5, 5, null)]]);
    const answer = await store.settleAndClaim(
      passOptions({
        circuit: this.circuit,
        alerts: { to: "x", maxAttempts: 1, naming: { source: null, flags: "" } },
        dueBy: this.pick(null, null, now - 1),
        settle: ended.map((claim) => settlement(claim, this.pick(...OUTCOMES))),
        renew: renewed.map(({ seq, lock_token }) => ({
          seq,
          lockToken: lock_token ?? "",
          leaseS: 5,
        })),
        claim: { ...CLAIM, ...this.limits, kinds, inFlight: renewed.map(({ seq }) => seq) },
      }),
    );
    const taken = answer.taken.toSorted((one, other) => one.seq - other.seq);
    this.running.push(...taken.filter(({ status }) => status === "delivering"));
    const nextInPaceMs = answer.nextInPaceMs?.toFixed(0);
    return { settledAt: now, ...answer, taken, nextInPaceMs };
  }

  private operate(): Promise<unknown> {
    const { store } = this.world;
    const ref = { seq: Math.max(1, this.lastSeq - Math.floor(this.random() * 10)) };
    const scope = this.pick<object>({ deliverTo: "x" }, { kind: "a" }, { orderingKey: "k" });
    const due = { dueInS: this.pick(0, 0, 5), expiresInS: this.pick(null, 30) };
    return this.pick<() => Promise<unknown>>(
      ...times(2, () => () => store.retry(ref, { ...BY, ...due })),
      () => store.cancel(ref, BY),
      () => store.purge(ref, { ...BY, force: this.pick(true, false) }),
      async () => store.ack(ref, (await store.find(ref))?.row.ack_token ?? "none"),
      () => hold(this.world, scope, this.pick(5, 20)),
      () => store.resume({ ...EVERYTHING, ...scope }, BY),
    )();
  }

  private pick<T>(...choices: readonly T[]): T {
    return choices[Math.floor(this.random() * choices.length)] as T;
  }
}
