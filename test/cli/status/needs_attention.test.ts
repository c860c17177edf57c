/** When `status` asks for attention, on both engines, and that the commands it suggests fix it. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import type { Priority } from "../../../src/core/priority.ts";
import { isConnectionUrl } from "../../../src/core/text.ts";
import { ownHolder } from "../../../src/platform/host.ts";
import { workerPath } from "../../../src/store/runners.ts";
import { forEachEngine } from "../../support/engines.ts";
import { many } from "../../fixtures/store/reading.ts";
import { type Claim, FAILED, OK, only, type World } from "../../support/world.ts";
import { T0 } from "../../support/basics.ts";
import { Looking } from "../../web/looking.ts";
import { Workstation } from "../../support/workstation.ts";
import { ONCE, scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const PING = { kind: "revival_ping", expires_at: T0 + 20 };
const LATER = { kind: "revival_ping", not_before: T0 + 90_000 };
const REFUSED = { ...FAILED, error: "connection refused" };
const THROTTLED = { ...REFUSED, throttled: true, retryAfterMs: 30_000 };
const CUT_OFF = /circuit breaker is open for seat-1\n +connection refused/;

/** Returns the claim of a runner with these priorities. */
function ranking(world: World, once: boolean, priorities: Record<string, Priority>) {
  const options = { holder: ownHolder(), enter: { ...ONCE, once, priorities } };
  return (limits: Partial<Claim>) => world.claim(limits, options);
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  scenario("an expired ping needs attention until it is sent again", async (desk, world) => {
    await desk.tick(0);
    await world.enqueue(PING);
    await world.advanceClock(30);
    expect(await desk.status(1)).toContain("seat-1");
    await desk.tick(30);
    const screen = await desk.everywhere(1);
    expect(screen).toContain("seat-1");
    expect((await desk.runLineUnchecked("status --check --max-dead 0")).code).toBe(0);
    await desk.paste(screen, "retry");
    await desk.tick(60);
    expect((await world.row(1)).status).toBe("delivered");
    await desk.everywhere(0);
  });

  scenario("expiries count only after an attempt, and never if cancelled", async (desk, world) => {
    await world.enqueueAll([{ expires_at: T0 + 1 }, PING]);
    await desk.runLineUnchecked("cancel 2");
    await desk.tick(5);
    await desk.status(0);
    await world.enqueueAll([{ expires_at: T0 + 20 }, { expires_at: T0 + 20 }]);
    await desk.tick(1, REFUSED);
    await desk.tick(60);
    const screen = await desk.status(1);
    expect(screen).toContain(REFUSED.error);
    await desk.paste(screen, "retry");
    expect(await world.claimSeqs()).toEqual([3, 4]);
  });

  scenario("a replaced ping is not a problem, and is shown as replaced", async (desk, world) => {
    await world.enqueue({ ...PING, dedup_key: "k" });
    await desk.tick(0, REFUSED);
    await world.enqueue({ ...PING, dedup_key: "k", on_duplicate: "replace" });
    await desk.status(0);
    expect((await desk.runLineUnchecked("ls")).stdout).toMatch(/1 +replaced/);
    expect((await desk.runLineUnchecked("show 1")).stdout).toMatch(/^Message 1 was replaced/);
  });

  scenario("an expiry clears with --seen, or after a day", async (desk, world) => {
    await world.enqueue(PING);
    await desk.tick(60);
    await desk.paste(await desk.status(1), "status");
    await desk.status(0);
    await world.enqueue(PING);
    await desk.tick(60);
    await desk.tick(86_399);
    await desk.status(1);
    await desk.tick(2);
    await desk.status(0);
  });

  scenario("only a later delivery of its kind and destination clears it", async (desk, world) => {
    const { kind } = PING;
    await world.enqueueAll([{ ...PING, not_before: T0 + 10 }, { kind }]);
    await desk.tick(0);
    await world.enqueueAll([{ kind: "other" }, { kind, deliver_to: "seat-2" }]);
    await desk.tick(60);
    await desk.status(1);
    await world.enqueue({ kind });
    await desk.tick(60);
    await desk.status(0);
  });

  scenario(
    "a newer message that arrives between failure and expiry clears it",
    async (desk, world) => {
      await world.enqueue(PING);
      await desk.tick(0, REFUSED);
      await world.enqueue(PING);
      await desk.tick(1);
      await desk.tick(60);
      expect((await world.row(1)).status).toBe("expired");
      await desk.status(0);
    },
  );

  scenario(
    "expiries to many destinations are listed in part and all counted",
    async (desk, world) => {
      await world.enqueueAll(
        Array.from({ length: 13 }, (_, at) => ({ ...PING, deliver_to: `s${at}` })),
      );
      await desk.tick(60);
      const screen = await desk.status(1);
      expect(screen).toMatch(
        /13 messages expired for 13 destinations\n(.* to s.*\n){3} +and 10 more/,
      );
      const { troubles } = JSON.parse((await desk.runLineUnchecked("status --json")).stdout);
      expect(troubles).toHaveLength(11);
      expect(troubles[10].why).toContain("3 more");
      await desk.paste(screen, "retry");
      expect(await world.claim()).toHaveLength(13);
    },
  );

  scenario("the retry suggested for a dead letter works after its expiry", async (desk, world) => {
    await world.enqueue({ ...PING, max_attempts: 1 });
    await desk.tick(0, REFUSED);
    await desk.tick(60);
    await desk.paste(await desk.status(1), "retry");
    expect(await world.claimSeqs()).toEqual([1]);
  });

  scenario("cron counts from its first run, and is missed when it stops", async (desk, world) => {
    await desk.tick(0);
    await world.enqueueAll([{}, { not_before: T0 + 9_000 }]);
    await desk.status(0);
    for (let run = 0; run < 3; run++) await desk.tick(60);
    await world.advanceClock(55);
    expect(await desk.status(0)).toContain("last ran 55s ago");
    await world.advanceClock(70);
    expect(await desk.status(1)).toContain("service cron");
  });

  for (const runs of [0, 1])
    scenario(`a scheduled ping needs attention after ${runs} manual runs`, async (desk, world) => {
      await world.enqueue(LATER);
      if (runs === 1) await desk.tick(0);
      await world.advanceClock(119);
      await desk.everywhere(0);
      await world.advanceClock(2);
      expect(await desk.everywhere(1)).toContain("cron daemon");
      await desk.tick(0);
      await desk.status(0);
    });

  scenario("a scheduled message needs no runner while it is parked", async (desk, world) => {
    await world.enqueueAll([LATER, { ...LATER, kind: "theirs", deliver_to: "other" }]);
    await desk.runLineUnchecked("hold --to seat-1");
    await world.advanceClock(600);
    await desk.status(0);
    await desk.runLineUnchecked("hold --to seat-1 --for 1h --force");
    await desk.status(1);
  });

  for (const gapS of [300, 3_600])
    scenario(`cron every ${gapS}s is missed after two intervals`, async (desk, world) => {
      await world.enqueue(LATER);
      await desk.tick(0);
      await desk.tick(gapS);
      await desk.tick(gapS);
      await world.advanceClock(2 * gapS - 1);
      await desk.status(0);
      await world.advanceClock(2);
      await desk.status(1);
    });

  scenario("cron is not missed while its machine is off or asleep", async (desk, world) => {
    // The runners of a server may be on machines that were awake.
    const code = isConnectionUrl(world.path) ? 1 : 0;
    await world.enqueue(LATER);
    await desk.cron(60, 60, 60);
    await world.advanceClock(28_800);
    desk.awakeS = 30;
    await desk.everywhere(code);
    desk.awakeS = 1e6;
    desk.sleptS = 20_000;
    await desk.status(1);
    // The last run has reported this machine's boot, so its sleep counts on a server too.
    desk.sleptS = 28_800;
    expect(await desk.everywhere(0)).toStartWith("All is well.");
    await world.enqueue({ ...LATER, not_before: T0 + 80_000 });
    await world.advanceClock(121);
    await desk.status(1);
  });

  for (const message of [LATER, {}])
    scenario(
      `invalid settings are the only problem of ${JSON.stringify(message)}`,
      async (desk, world) => {
        for (let run = 0; run < 3; run++) await desk.tick(60);
        await world.enqueue(message);
        await world.advanceClock(600);
        desk.settings({
          database: world.path,
          dispatch: { notify_template: ["/bin/true"], time_out: "3s" },
        });
        expect(await desk.everywhere(1)).not.toMatch(/cron|no runner/);
        expect((await desk.runLineUnchecked("status --check")).stdout).toMatch(
          /^Invalid settings.*\n$/,
        );
        expect(
          JSON.parse((await desk.runLineUnchecked("status --json")).stdout).troubles,
        ).toHaveLength(1);
      },
    );

  scenario("a retry shows its error between ticks, and after cron stops", async (desk, world) => {
    await world.enqueue();
    await desk.tick(0, REFUSED);
    await world.enqueue();
    await world.advanceClock(100);
    const screen = await desk.everywhere(0);
    expect(screen).toContain(REFUSED.error);
    expect(screen).not.toMatch(/All is well|systemd|No runner/);
    await world.advanceClock(100);
    const stopped = await desk.status(1);
    expect(stopped).toContain(REFUSED.error);
    await desk.paste(stopped, "run");
    expect((await world.row(1)).status).toBe("delivered");
  });

  for (const outcome of [OK, REFUSED])
    scenario(`four ${outcome.kind} attempts without an ack need attention`, async (desk, world) => {
      await world.enqueue({ ack_required: true });
      const waitS = async (): Promise<number> =>
        (await world.row(1)).next_attempt_at - world.now + 1;
      for (let run = 0; run < 3; run++) await desk.tick(await waitS(), outcome);
      await desk.status(0);
      await world.enqueue({ ack_required: true, deliver_to: "seat-2" });
      await desk.tick(await waitS(), outcome);
      expect(await desk.status(1)).toContain("seat-1");
      await desk.runLineUnchecked("cancel 2");
      await desk.tick((await waitS()) - 5);
      await world.advanceClock(5);
      expect(await desk.status(1)).toContain("seat-1");
      expect(only(await world.claim()).attempt).toBe(5);
      expect(await desk.status(1)).toContain("seat-1");
    });

  scenario("an open circuit needs attention throughout an outage", async (desk, world) => {
    for (let minute = 0; minute < 30; minute++) {
      if (minute % 5 === 0) await world.enqueue({ dedup_key: "beat", on_duplicate: "replace" });
      if (minute >= 10) expect(await desk.status(1)).toMatch(CUT_OFF);
      await desk.tick(0, REFUSED);
      if (minute >= 10) expect(await desk.status(1)).toMatch(CUT_OFF);
      await world.advanceClock(61);
    }
    await world.enqueue({ dedup_key: "beat", on_duplicate: "replace" });
    const probe = only(await world.claim());
    expect(await desk.everywhere(1)).toMatch(CUT_OFF);
    await world.settle(probe);
    expect(await desk.everywhere(0)).toStartWith("All is well.");
  });

  scenario("an open circuit that nothing is waiting for is no problem", async (desk, world) => {
    await world.enqueueAll(many(5));
    await desk.tick(0, REFUSED);
    await world.enqueue(LATER);
    await desk.runLineUnchecked("cancel 1 2 3 4 5");
    expect(await desk.everywhere(0)).toStartWith("All is well.");
  });

  for (const [how, ending] of Object.entries({
    "dead-lettered": { max_attempts: 1 },
    expired: { expires_at: T0 + 5 },
    cancelled: {},
  }))
    scenario(`a circuit keeps the error of messages that were ${how}`, async (desk, world) => {
      await world.enqueue();
      await desk.tick(0, { ...FAILED, error: "an older error" });
      await world.advanceClock(2);
      await world.enqueueAll([...many(4, () => ending), { deliver_to: "seat-2", max_attempts: 1 }]);
      for (const row of await world.claim())
        await world.settle(row, row.deliver_to === "seat-1" ? REFUSED : FAILED);
      await desk.tick(10);
      if (how === "cancelled") await desk.runLineUnchecked("cancel 2 3 4 5");
      await world.enqueue();
      expect(await desk.status(1)).toMatch(CUT_OFF);
      expect((await desk.runLineUnchecked("show 7")).stdout).toContain(REFUSED.error);
      const { blockers } = await new Looking(desk).messages("to=seat-1");
      expect(JSON.stringify(blockers)).toContain(REFUSED.error);
    });

  for (const fix of ["status --seen", "resume --to seat-1", null])
    scenario(
      `an expiry behind a circuit lasts for a day or until it is seen, after ${fix ?? "a success"}`,
      async (desk, world) => {
        await world.enqueue({ expires_at: T0 + 1 });
        await desk.tick(2);
        await world.enqueueAll(many(5));
        await desk.tick(0, REFUSED);
        await desk.runLineUnchecked("cancel 2 3 4 5 6");
        await world.enqueue({ expires_at: T0 + 20 });
        await world.advanceClock(30);
        expect(await desk.status(1)).toContain(REFUSED.error);
        await desk.tick(0);
        await desk.tick(60);
        expect(await desk.everywhere(1)).toMatch(/Message 7 .* expired.*\n +connection refused/);
        expect((await desk.runLineUnchecked("show 7")).stdout).toMatch(
          /circuit breaker.*\nconnection refused/,
        );
        expect((await desk.runLineUnchecked("show 1")).stdout).not.toContain("circuit");
        await (fix === null ? world.enqueue() : desk.runLineUnchecked(fix));
        await desk.tick(1);
        const isSeen = fix === "status --seen";
        await desk.everywhere(isSeen ? 0 : 1);
        await desk.tick(86_400);
        expect(await desk.status(0)).toStartWith(
          isSeen ? "All is well." : "Some messages were lost.",
        );
      },
    );

  for (const [name, first, second] of [
    ["both are due later", { not_before: T0 + 3_600 }, { not_before: T0 + 7_200 }],
    ["the first is due later", { not_before: T0 + 3_600 }, {}],
    ["the second is due later", {}, { not_before: T0 + 3_600 }],
    ["the first has time for its ack", { ack_required: true }, {}],
  ] as const)
    scenario(`an ordering key is no delay if ${name}`, async (desk, world) => {
      await world.enqueueAll([first, second].map((each) => ({ ...each, ordering_key: "k" })));
      await desk.tick(0);
      expect(await desk.everywhere(0)).toStartWith("All is well.");
    });

  scenario("a failing message delays those of its key that are due", async (desk, world) => {
    await world.enqueueAll([{ ordering_key: "k" }, { ordering_key: "k", not_before: T0 + 10 }]);
    await desk.tick(0, REFUSED);
    expect(await desk.status(0)).toStartWith("Some attempts are failing.");
    await world.advanceClock(10);
    expect(await desk.status(0)).toStartWith("Some messages are delayed.");
  });

  for (const once of [false, true])
    scenario(`a higher priority takes the slots (once: ${once})`, async (desk, world) => {
      const claim = ranking(world, once, { reset: "high", news: "low" });
      await world.enqueueAll([
        ...many(3, () => ({ kind: "reset" })),
        { kind: "ping", deliver_to: "b" },
      ]);
      await world.enqueueAll(many(2, () => ({ kind: "news", deliver_to: "c" })));
      await claim({ atMost: 1, inFlight: [4, 5, 6], defaultLeaseS: 600 });
      expect(await desk.everywhere(0)).toMatch(/2 messages .* reset has a higher .* kind news/);
      expect((await desk.runLineUnchecked("show 4")).stdout).toContain(
        "higher priority than kind ping",
      );
      expect((await desk.runLineUnchecked("show 2")).stdout).not.toContain("priority");
      // Once its own kind has a slot, it only waits for its turn.
      await claim({ atMost: 1, inFlight: [1, 2, 3, 4] });
      expect(await desk.status(0)).not.toContain("priority");
    });

  for (const limit of [{ perDestination: 1 }, { paceS: 100 }])
    scenario(
      `a higher priority takes the turns of ${JSON.stringify(limit)}`,
      async (desk, world) => {
        const claim = ranking(world, false, { news: "low" });
        await world.enqueueAll([{}, {}, { kind: "news" }]);
        await world.enqueueAll(many(2, () => ({ kind: "news", deliver_to: "other" })));
        const taken = await claim({ ...limit, defaultLeaseS: 600 });
        if ("paceS" in limit) for (const row of taken) await world.settle(row);
        await world.advanceClock(61);
        const screen = await desk.status(0);
        expect(screen).toStartWith("Some messages are delayed.");
        expect(screen).toContain("1 message is waiting: kind ping has a higher priority");
        expect((await desk.runLineUnchecked("show 3")).stdout).toContain("higher priority");
        expect((await desk.runLineUnchecked("show 5")).stdout).not.toContain("priority");
        await desk.runLineUnchecked("hold --kind ping");
        expect(await desk.status(0)).not.toContain("priority");
      },
    );

  scenario("the kinds of a library worker have its priorities", async (desk, world) => {
    await world.store.reserveKinds(["reset", "news"]);
    await world.enqueueAll([{ kind: "reset" }, { kind: "reset" }, { kind: "news" }, {}]);
    const path = workerPath(["reset", "news"]);
    const enter = { ...ONCE, once: false, path, priorities: { reset: "high" } } as const;
    const claim = {
      atMost: 1,
      kinds: new Map([["reset", 15]]),
      defaultLeaseS: null,
      forHandlers: true,
    };
    expect(await world.claimSeqs(claim, { holder: ownHolder(), enter })).toEqual([1]);
    expect((await desk.runLineUnchecked("show 3")).stdout).toContain(
      "kind reset has a higher priority",
    );
    expect((await desk.runLineUnchecked("show 4")).stdout).not.toContain("priority");
  });

  scenario("only the kinds of one runner compete for its slots", async (desk, world) => {
    await world.enqueueAll([{ kind: "theirs" }, { kind: "theirs" }, { kind: "news" }]);
    await ranking(world, false, { news: "low" })({ atMost: 1, inFlight: [3] });
    expect(await desk.status(0)).not.toContain("priority");
  });

  scenario("a rate limit pause names its route", async (desk, world) => {
    desk.settings({
      database: world.path,
      dispatch: { routes: { chat: { notify_template: ["/bin/true"] } } },
    });
    await world.enqueue({ kind: "chat" });
    await desk.tick(0, THROTTLED);
    expect(await desk.status(0)).toContain("seat-1 (route chat) is rate limited");
  });

  scenario("a null route needs attention when no other runner takes it", async (desk, world) => {
    await world.enqueueAll([{ kind: "theirs", deliver_to: "paused" }]);
    await desk.runLineUnchecked("hold --to paused");
    for (let run = 0; run < 3; run++) await desk.tick(60);
    await world.enqueueAll([{ kind: "theirs" }, { kind: "theirs" }]);
    await desk.tick(60);
    expect(await desk.status(0)).not.toContain("All is well");
    await desk.tick(70);
    expect(await desk.status(1)).toMatch(/2 messages .* theirs/);
    await world.claim({ atMost: 1 });
    await desk.status(0);
  });

  scenario("after a kill, the lease is shown and can be broken", async (desk, world) => {
    await world.enqueueAll([{}, {}]);
    await desk.tick(0, null);
    await world.advanceClock(60);
    for (const line of ["status", "ls", "show 1"])
      expect((await desk.runLineUnchecked(line)).stdout).toContain("lease ends in 9m");
    await desk.paste(await desk.status(1), "cancel");
    await desk.paste(await desk.status(1), "retry");
    expect(await world.claimSeqs()).toEqual([2]);
  });
});

test("a corrupt file needs attention, and --check exits 74", async () => {
  using place = new Workstation();
  await place.enqueue({});
  const bytes = await Bun.file(place.database).bytes();
  for (const from of [4_096, 0]) {
    writeFileSync(place.database, bytes.fill(7, from));
    await place.runInProcess(["status"], { code: 1, stdout: /./ });
    await place.runInProcess(["status", "--check"], { code: 74, stderr: /outbox\.db/ });
  }
});
