/**
 * Every way in which a message can end undelivered, and who is told. A row names the move that it
 * makes, so a new move to `dead_letter` or `expired` fails the first test until it has a row.
 */
import { expect } from "bun:test";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { EDGES, shortReason } from "../../../src/core/lifecycle.ts";
import type { EnqueueRequest } from "../../../src/core/request.ts";
import { BY } from "../../fixtures/store/changes.ts";
import type { Cron } from "../../fixtures/store/cron.ts";
import { hold } from "../../fixtures/store/guards.ts";
import { alertsIn, BOTH_EVENTS, startCron, workerPass } from "../../fixtures/store/losses.ts";
import { POLICY } from "../../support/basics.ts";
import { forEachEngine } from "../../support/engines.ts";
import { test, testMatrix } from "../../support/matrix.ts";
import { CIRCUIT, FAILED, HOLDER, only, REPORT, request, type World } from "../../support/world.ts";

const REJECTED: Outcome = { kind: "rejected", report: REPORT, error: "HTTP 400" };
const NO_ROUTE: Outcome = { kind: "unresolvable", error: "no route" };

/** One outbox, in which message 1 is about to end. */
class Scene {
  constructor(
    readonly world: World,
    readonly cron: Cron,
  ) {}

  enqueue(more: Partial<EnqueueRequest> = {}) {
    return this.world.enqueue({ kind: "page", dedup_key: "k", ...more });
  }

  expiring(more: Partial<EnqueueRequest> = {}) {
    return this.enqueue({ expires_at: this.world.now + 30, ...more });
  }

  /** A runner makes an attempt with this outcome. */
  async attempt(outcome: Outcome, more: Partial<EnqueueRequest> = {}) {
    this.cron.answers["page"] = outcome;
    await this.enqueue(more);
    await this.cron.run();
  }

  /** `enqueue --now` makes an attempt with this outcome. */
  async now(outcome: Outcome, more: Partial<EnqueueRequest> = {}) {
    const terms = { holder: HOLDER, circuit: CIRCUIT, perDestination: 1, leaseS: 15 };
    const { claim } = await this.world.store.enqueueClaimed(
      request({ kind: "page", ...more }),
      terms,
    );
    await this.world.settle(only(claim ? [claim] : []), outcome, { alerts: BOTH_EVENTS });
  }

  /** A runner claims the message, and never returns. */
  async claimed(more: Partial<EnqueueRequest> = {}) {
    await this.enqueue(more);
    return only(await this.world.claim());
  }

  /** A worker passes first, after cron has been away for so long. */
  async workerAfter(seconds: number) {
    await this.world.advanceClock(seconds);
    await workerPass(this.world);
  }

  /** A worker claims a message of its own kind. */
  async handling(more: Partial<EnqueueRequest> = {}) {
    await this.enqueue({ kind: "job", ...more });
    return this.world.row(only(await workerPass(this.world)));
  }

  replace() {
    return this.enqueue({ kind: "note", on_duplicate: "replace" });
  }
}

const YES = "yes";
const NO_LOSS = "a cancelled or replaced message is no loss";
const EXPIRED = "a copy would have expired too";
const OF_HANDLER = "the message is a handler's";
const NO_RUNNER = "no runner delivers, and a worker has no settings";

type Row = [move: string, path: string, alert: string, copy: string, play: (it: Scene) => unknown];

const LAST = { max_attempts: 1 };
const UNACKED = { max_attempts: 1, ack_required: true };
const OK: Outcome = { kind: "ok", report: REPORT };

// prettier-ignore
const ROWS: Row[] = [
  ["delivering max_attempts", "a runner's failed attempt", YES, YES, (it) => it.attempt(FAILED, LAST)],
  ["pending deadline", "a runner, after a sleep", YES, EXPIRED, (it) => it.expiring()],
  ["pending ack_timeout", "a runner, although a worker came first", YES, YES, async (it) => {
    await it.attempt(OK, UNACKED);
    await it.workerAfter(100);
  }],
  ["pending replaced", "an enqueue", NO_LOSS, NO_LOSS, (it) => it.enqueue().then(() => it.replace())],

  ["delivering max_attempts", "--now", YES, YES, (it) => it.now(FAILED, LAST)],
  ["delivering max_attempts", "a runner, after a crash", YES, YES, (it) => it.claimed(LAST)],
  ["delivering max_attempts", "a runner, after a crash, although a worker came first", YES, YES,
    (it) => it.claimed(LAST).then(() => it.workerAfter(100))],
  ["delivering max_attempts", "a worker without a runner, after a crash", NO_RUNNER, YES,
    (it) => it.claimed(LAST).then(() => it.workerAfter(3_600))],
  ["delivering max_attempts", "a worker's failed attempt", OF_HANDLER, OF_HANDLER,
    async (it) => it.world.settle(await it.handling(LAST), FAILED)],
  ["delivering max_attempts", "a worker, after its crash", OF_HANDLER, OF_HANDLER,
    (it) => it.handling(LAST).then(() => it.workerAfter(100))],
  ["delivering max_attempts", "a runner, after a worker's crash", YES, OF_HANDLER, (it) => it.handling(LAST)],

  ["delivering rejected", "a runner's attempt", YES, YES, (it) => it.attempt(REJECTED)],
  ["delivering rejected", "--now", YES, YES, (it) => it.now(REJECTED)],
  ["delivering rejected", "a worker's attempt", OF_HANDLER, OF_HANDLER,
    async (it) => it.world.settle(await it.handling(), REJECTED)],

  ["delivering unresolvable", "a runner with on_config_error: fail", YES, YES, async (it) => {
    const claim = await it.claimed(LAST);
    const policy = { ...POLICY, onConfigError: "fail" } as const;
    await it.world.settle(claim, NO_ROUTE, {
      settle: [{ claim, outcome: NO_ROUTE, policy }],
      alerts: BOTH_EVENTS,
    });
  }],

  ["pending ack_timeout", "a runner", YES, YES, (it) => it.attempt(OK, UNACKED)],
  ["pending ack_timeout", "a runner, after --now", YES, YES, (it) => it.now(OK, UNACKED)],
  ["pending ack_timeout", "a worker without a runner", NO_RUNNER, YES,
    (it) => it.attempt(OK, UNACKED).then(() => it.workerAfter(3_600))],

  // Only SQL can leave a message pending without an attempt.
  ["pending max_attempts", "a runner", YES, YES, async (it) => {
    await it.attempt(FAILED, { max_attempts: 2 });
    await it.world.sql(`UPDATE dispatch_outbox SET max_attempts = 1 WHERE seq = 1`);
  }],
  ["pending max_attempts", "a worker without a runner", NO_RUNNER, YES, async (it) => {
    await it.attempt(FAILED, { max_attempts: 2 });
    await it.world.sql(`UPDATE dispatch_outbox SET max_attempts = 1 WHERE seq = 1`);
    await it.workerAfter(3_600);
  }],

  ["pending deadline", "a runner, after an attempt", YES, EXPIRED,
    (it) => it.attempt(FAILED, { expires_at: it.world.now + 10 })],
  ["pending deadline", "a runner, although a worker came first", YES, EXPIRED,
    (it) => it.expiring().then(() => it.workerAfter(100))],
  ["pending deadline", "a worker without a runner", NO_RUNNER, EXPIRED,
    (it) => it.expiring().then(() => it.workerAfter(3_600))],
  ["pending deadline", "a runner, during a hold", "it was on hold", EXPIRED,
    (it) => it.expiring().then(() => hold(it.world, { kind: "page" }))],
  ["pending deadline", "a runner, for a handler's kind", OF_HANDLER, OF_HANDLER,
    (it) => it.world.store.reserveKinds(["job"]).then(() => it.expiring({ kind: "job" }))],
  ["pending deadline", "a worker, for its own kind", OF_HANDLER, OF_HANDLER,
    (it) => it.expiring({ kind: "job" }).then(() => it.workerAfter(100))],

  ["delivering deadline", "a runner, after a crash", YES, EXPIRED,
    (it) => it.claimed({ expires_at: it.world.now + 10 })],
  ["delivering deadline", "a runner, after a crash, although a worker came first", YES, EXPIRED,
    (it) => it.claimed({ expires_at: it.world.now + 10 }).then(() => it.workerAfter(100))],
  ["delivering deadline", "a worker without a runner", NO_RUNNER, EXPIRED,
    (it) => it.claimed({ expires_at: it.world.now + 10 }).then(() => it.workerAfter(3_600))],

  ["pending cancelled", "an operator", NO_LOSS, NO_LOSS,
    (it) => it.enqueue().then(() => it.world.store.cancel({ seq: 1 }, BY))],
  ["pending cancelled", "cancelByKey", NO_LOSS, NO_LOSS,
    (it) => it.enqueue().then(() => it.world.store.cancelByKey("k"))],
  ["delivering cancelled", "an operator", NO_LOSS, NO_LOSS,
    (it) => it.claimed().then(() => it.world.store.cancel({ seq: 1 }, { ...BY, force: true }))],
  ["pending cancelled", "a failed attempt after cancelByKey", NO_LOSS, NO_LOSS, async (it) => {
    const claim = await it.claimed(LAST);
    await it.world.store.cancelByKey("k");
    await it.world.settle(claim, FAILED, { alerts: BOTH_EVENTS });
  }],
  ["delivering cancelled", "a runner, after a crash and cancelByKey", NO_LOSS, NO_LOSS,
    (it) => it.claimed(LAST).then(() => it.world.store.cancelByKey("k"))],

  ["pending replaced", "a failed attempt", NO_LOSS, NO_LOSS, async (it) => {
    const claim = await it.claimed(LAST);
    await it.replace();
    await it.world.settle(claim, FAILED, { alerts: BOTH_EVENTS });
  }],
  ["delivering replaced", "a runner, after a crash", NO_LOSS, NO_LOSS,
    (it) => it.claimed(LAST).then(() => it.replace())],
];

test("every move that ends a message undelivered has a row", () => {
  const endings = EDGES.filter(({ to }) => to === "dead_letter" || to === "expired");
  const moves = endings.map(({ from, reason }) => `${from} ${shortReason(reason)}`);
  expect(new Set(ROWS.map(([move]) => move))).toEqual(new Set(moves));
});

forEachEngine((open) => {
  testMatrix(4, ROWS)("%s, by %s. Alert: %s. Copy: %s", async (...row) => {
    const [move, , alert, copy, play] = row;
    await using world = await open();
    const cron = await startCron(world);
    await play(new Scene(world, cron));
    await world.advanceClock(60);
    await cron.minutes(3);

    const { id } = await world.row(1);
    const [ending] = await world.sql<{ previous_status: string; reason_code: string }>(
      `SELECT previous_status, reason_code FROM status_transitions
       WHERE entity_id = '${id}' AND status IN ('dead_letter', 'expired')`,
    );
    expect(`${ending?.previous_status} ${shortReason(ending?.reason_code ?? "")}`).toBe(move);

    const sent = (kind: string) => cron.sent.filter((each) => each.kind === kind).length;
    const reason = move.split(" ")[1];
    expect(await alertsIn(world)).toMatchObject(alert === YES ? [{ id, reason }] : []);
    expect(sent("dead_letter")).toBe(alert === YES ? 1 : 0);
    expect(sent("sms")).toBe(copy === YES ? 1 : 0);
  });
});
