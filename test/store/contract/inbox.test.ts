/** An inbox lets a consumer handle each message once. */
import { expect, test } from "bun:test";
import { forEachEngine } from "../../support/engines.ts";
import { claimOf, MESSAGE, worker } from "../../fixtures/store/inbox.ts";
import { T0 } from "../../support/basics.ts";

forEachEngine((open) => {
  test("completed work is a duplicate, for its consumer alone", async () => {
    await using world = await open();
    const inbox = await world.inbox();
    const claim = claimOf(await inbox.begin("mail", MESSAGE, worker("a")));
    await world.advanceClock(1.5);
    expect(await inbox.complete(claim)).toBe("completed");
    expect([await inbox.complete(claim), await inbox.abandon(claim)]).toEqual(["lost", "lost"]);
    expect(await inbox.begin("mail", MESSAGE, worker("b", "gone"))).toEqual({
      outcome: "duplicate",
      done_at: T0 + 1.5,
    });
    expect((await inbox.begin("print", MESSAGE, worker("b")))?.outcome).toBe("begun");
  });

  test("abandoned work can be begun again, and a message's number is equivalent to its ID", async () => {
    await using world = await open();
    const inbox = await world.inbox();
    expect(await inbox.begin("mail", { seq: 1 }, worker("a"))).toBeNull();
    const { id } = await world.enqueue();
    const claim = claimOf(await inbox.begin("mail", { seq: 1 }, worker("a")));
    expect(claim.dispatch_id).toBe(id);
    expect(await inbox.abandon(claim)).toBe("abandoned");
    expect((await inbox.begin("mail", { id }, worker("b")))?.outcome).toBe("begun");
  });

  test.each([
    ["alive", 1_000_000],
    ["unknown", 86_399],
  ] as const)("a holder that is %s keeps the work for %d s", async (standing, seconds) => {
    await using world = await open();
    const inbox = await world.inbox();
    await inbox.begin("mail", MESSAGE, worker("a"));
    await world.advanceClock(seconds);
    expect(await inbox.begin("mail", MESSAGE, worker("b", standing))).toEqual({
      outcome: "held",
      holder: "a",
      begun_at: T0,
    });
  });

  test.each([
    ["gone", 0],
    ["unknown", 86_400],
  ] as const)(
    "a holder that is %s loses it after %d s, to one of two",
    async (standing, seconds) => {
      await using world = await open();
      const [inbox, second] = [await world.inbox(), await world.inbox()];
      const old = claimOf(await inbox.begin("mail", MESSAGE, worker("a")));
      await world.advanceClock(seconds);
      const both = await Promise.all([
        inbox.begin("mail", MESSAGE, worker("b", standing)),
        second.begin("mail", MESSAGE, worker("c", standing)),
      ]);
      expect(both.map((each) => String(each?.outcome)).toSorted()).toEqual(["begun", "held"]);
      expect([await inbox.complete(old), await inbox.abandon(old)]).toEqual(["lost", "lost"]);
    },
  );
});
