/** Follows the suggestions of `status` and of the dashboard beside a runner. */
import { expect, setDefaultTimeout, test } from "bun:test";
import * as fc from "fast-check";
import type { EnqueueRequest } from "../../../src/core/request.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { readChangeRequest } from "../../../src/web/change_request.ts";
import { fixesOn, stepsOfFixes } from "../../../src/web/page/steps.ts";
import { attempt, DAY_S, hold, many, TOUCHY } from "../../fixtures/store/reading.ts";
import { fail, failOften } from "../../fixtures/store/trouble.ts";
import { forEachEngine } from "../../support/engines.ts";
import { inProcess, ioIn } from "../../support/in_process.ts";
import { OK, type World } from "../../support/world.ts";
import { Desk, scenariosIn } from "./desk.ts";
import { onceOnPostgres, scaled } from "../../support/long.ts";

setDefaultTimeout(60_000);

const STEPS = /must be retried in order.*?--seen/s;
const KEY = { ordering_key: "order-1" };
const FATES = ["expired", "missed", "dead", "dead and expired", "old", "superseded"] as const;
type Fate = (typeof FATES)[number];

async function lose(world: World, fate: Fate, fields: Partial<EnqueueRequest> = {}): Promise<void> {
  const isDead = fate !== "expired" && fate !== "missed";
  const expires_at = isDead && fate !== "dead and expired" ? null : world.now + 1;
  const dedup_key = fate === "superseded" ? `at ${world.now}` : null;
  await world.enqueue({ ...KEY, expires_at, dedup_key, max_attempts: isDead ? 1 : 9, ...fields });
  if (fate !== "expired") await fail(world, [], "down");
  await world.advanceClock(2);
  await world.claim();
  if (fate === "old") await world.advanceClock(2 * DAY_S);
  if (dedup_key !== null)
    await world.enqueue({ dedup_key, on_duplicate: "replace", not_before: world.now + 99 * DAY_S });
}

/** Each leaves a later message of the key waiting. */
const BLOCKERS = {
  nothing: async () => {},
  async hold(world: World) {
    await hold(world, { deliverTo: "held" });
    await world.enqueue({ ...KEY, deliver_to: "held" });
  },
  async backoff(world: World) {
    await failOften(world, [KEY], "down");
  },
  async circuit(world: World) {
    await fail(world, [{ max_attempts: 1 }], "down", TOUCHY);
    await world.enqueue(KEY);
  },
  async deadline(world: World) {
    await world.enqueue({ ...KEY, expires_at: world.now + 1 });
    await world.advanceClock(2);
  },
};

function surroundingsOf(desk: Desk, world: World) {
  return { cwd: desk.home, env: desk.env(), clock: { ...hostClock, now: () => world.now } };
}

/** Each returns text with the suggested commands, from top to bottom. */
const VIEWS = {
  screen: async (desk: Desk) => (await desk.runLineUnchecked("status")).stdout,
  json: async (desk: Desk) => (await desk.runLineUnchecked("status --json")).stdout,
  async "short screen"(desk: Desk, world: World) {
    const terminal = { stdout: true, rows: 14, columns: 200 };
    const { stdout } = await inProcess(["status"], { ...surroundingsOf(desk, world), terminal });
    return commandsIn(stdout).length > 0 ? stdout : VIEWS.screen(desk);
  },
  async dashboard(desk: Desk, world: World) {
    const buttons = (await desk.overview()).troubles.flatMap((it) => fixesOn(null, it).slice(0, 1));
    for (const { verb, params } of stepsOfFixes(buttons)) {
      const query = new URLSearchParams([["verb", verb], ...params]);
      readChangeRequest(query, [{ name: "default" }], ioIn(surroundingsOf(desk, world)));
    }
    return buttons.map(({ command }) => command).join("\n");
  },
};

function commandsIn(text: string): string[] {
  return text.match(/(?<=outbox )(retry|resume) [^"\n]*/g) ?? [];
}

/** Runs every suggestion until none is left, and checks what has arrived. */
async function follow(desk: Desk, world: World, view: keyof typeof VIEWS): Promise<void> {
  const wanted = await world.sql<{ seq: number; ordering_key: string; expires_at: number | null }>(
    `SELECT seq, ordering_key, expires_at FROM dispatch_outbox
     WHERE ordering_key IS NOT NULL AND dedup_key IS NULL ORDER BY seq`,
  );
  const arrived: { seq: number; ordering_key: string | null; expires_at: number | null }[] = [];
  for (let round = 0; round < 30; round++) {
    await desk.register();
    const text = await VIEWS[view](desk, world);
    if (commandsIn(text).length === 0) break;
    for (const line of commandsIn(text)) {
      const { code, stderr } = await desk.runLineUnchecked(line);
      // Outside the steps, a fix such as "Retry the newest" is an alternative to the one above it.
      const isAlternative = !commandsIn(STEPS.exec(text)?.[0] ?? "").includes(line);
      if (!(isAlternative && stderr.includes("its status is delivered")))
        expect({ text, line, code }).toEqual({ text, line, code: 0 });
      await world.advanceClock(1);
      for (let before = -1; before < arrived.length;) {
        before = arrived.length;
        await attempt(world, [], (row) => (arrived.push(row), OK));
      }
    }
  }
  const byKey = (rows: typeof arrived): string[] =>
    rows
      .filter((it) => it.ordering_key !== null)
      .toSorted((a, b) => a.ordering_key.localeCompare(b.ordering_key))
      .map((it) => `${it.ordering_key} ${it.seq} ${it.expires_at === null ? "stays" : "expires"}`);
  expect(byKey(arrived)).toEqual(byKey(wanted));
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const view of ["screen", "dashboard"] as const) {
    scenario(`the ${view} keeps a key in order across kinds`, async (desk, world) => {
      for (const kind of ["created", "paid", "shipped"]) await lose(world, "expired", { kind });
      await desk.register();
      await desk.everywhere(0);
      await follow(desk, world, view);
    });

    for (const [name, block] of Object.entries(BLOCKERS))
      scenario(`the ${view} retries mixed losses in order: ${name}`, async (desk, world) => {
        for (const fate of ["expired", "dead", "expired", "dead"] as const) await lose(world, fate);
        await block(world);
        await follow(desk, world, view);
      });
  }

  scenario("a hold stays until more than five steps are done", async (desk, world) => {
    for (let at = 0; at < 24; at++)
      await lose(world, at % 2 === 0 ? "expired" : "dead", { deliver_to: `c${at}` });
    await BLOCKERS.hold(world);
    await follow(desk, world, "screen");
  });

  scenario("a key stays in order beside another source", async (desk, world) => {
    desk.configure({ sources: { other: desk.file("other.db") } });
    const other = await desk.runLineUnchecked("enqueue --source other --kind k --to me --delay 1d");
    expect(other).toMatchObject({ code: 0 });
    for (const fate of ["expired", "dead", "missed"] as const) await lose(world, fate);
    await follow(desk, world, "screen");
  });

  scenario("fixes that already keep a key in order stay as they are", async (desk, world) => {
    for (const fate of ["dead", "dead", "expired"] as const) await lose(world, fate);
    await BLOCKERS.hold(world);
    await desk.register();
    expect(commandsIn(await desk.status(1))).toEqual([
      "retry --status dead_letter --since 1d",
      "retry 3 --expires-in 1d",
      "resume --to held --force",
    ]);
  });

  scenario("of too many losses to read, the first are retried first", async (desk, world) => {
    await lose(world, "expired");
    await world.enqueueAll(many(10_001, () => ({ expires_at: world.now + 1 })));
    await world.advanceClock(20);
    await world.sql(`UPDATE dispatch_outbox SET status = 'expired',
      reason_code = 'dispatch.expired.deadline', updated_at = expires_at + seq / 1000.0
      WHERE status = 'pending'`);
    await lose(world, "dead");
    const [first = ""] = commandsIn(await VIEWS.screen(desk));
    expect(await desk.runLineUnchecked(first)).toMatchObject({ code: 0 });
    expect(await world.row(1)).toMatchObject({ status: "pending" });
    expect(await world.row(10_003)).toMatchObject({ status: "dead_letter" });
  });

  test("any losses arrive in order, in every view", async () => {
    const fields = fc.record({
      kind: fc.constantFrom("a", "b"),
      deliver_to: fc.constantFrom("seat-1", "shop", "bank"),
      ordering_key: fc.constantFrom(KEY.ordering_key, KEY.ordering_key, "order-2", null),
    });
    const property = fc.property(
      fc.array(fc.tuple(fc.constantFrom(...FATES), fields), { minLength: 1, maxLength: 12 }),
      fc.constantFrom(...Object.keys(BLOCKERS)),
      fc.constantFrom(...Object.keys(VIEWS)),
      async (losses, blocker, view) => {
        await using world = await open();
        using desk = new Desk(world);
        for (const [fate, own] of losses) await lose(world, fate, own);
        await BLOCKERS[blocker](world);
        await follow(desk, world, view);
      },
    );
    await fc.assert(property, { numRuns: Number(process.env["TEST_SEEDS"] ?? scaled(12)) });
  }, 300_000);
});
