/** `hold` and `resume` touch only the application's hold of that filter. This runs on Node too. */
import { describe, expect } from "bun:test";
import { application, ENGINES, errorOf } from "../fixtures/library.ts";
import { ordinaryIf } from "../support/matrix.ts";

const SHIP = { kind: "ship" };

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("an operator's hold outlasts the application's hold and resume", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.enqueue(app.db, "ship", {}, { deliver_to: "depot" });
    await app.cli("hold", "--kind", "ship", "--note", "incident");

    const own = await outbox.hold(SHIP, { for: "1h", force: true, actor: "stocktaking" });
    expect(own).toMatchObject({ actor: "stocktaking", note: null });
    expect(await outbox.resume(SHIP)).toMatchObject({
      holds: 1,
      left_holds: [{ note: "incident", ends_at: null }],
    });
    expect(await outbox.drain({ ship() {} })).toMatchObject({ attempted: 0 });

    expect(await outbox.resume(SHIP, { force: true })).toEqual({ holds: 1, circuit: null });
    expect(await outbox.drain({ ship() {} })).toMatchObject({ delivered: 1 });
  });

  test("all is a filter like any other, unless resume is forced", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    await outbox.hold(SHIP);
    await outbox.hold({ all: true });
    await app.cli("hold", "--all");

    expect((await outbox.resume({ all: true })).holds).toBe(1);
    expect(await outbox.resume({ all: true }, { force: true })).toEqual({
      holds: 2,
      circuit: null,
    });
    const both = { force: true, keep_holds: true };
    expect(await errorOf(() => outbox.resume({ deliver_to: "depot" }, both))).toContain(
      "cannot be combined",
    );
  });
});
