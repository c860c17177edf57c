/** The runner with transports that start no process. */
import { expect, test } from "bun:test";
import { type Outcome, plainReport } from "../../src/core/dispatch.ts";
import type { Transport } from "../../src/transport/transport.ts";
import { enqueueOne, row } from "../support/basics.ts";
import { route, world } from "./world.ts";

const OK: Outcome = { kind: "ok", report: plainReport(1) };

test("each kind goes through the transport of its route, and only if its check passes", async () => {
  const { db, clock, ...machine } = world();
  const sent: string[] = [];
  const transport = (name: string, fault: string | null): Transport => ({
    check: () => fault,
    send({ kind }, { timeoutMs }) {
      sent.push(`${name} ${kind} ${timeoutMs}`);
      return Promise.resolve(OK);
    },
  });
  const routes = new Map([
    ["hook", route({ transport: transport("first", null), timeoutMs: 700 })],
    ["chat", route({ transport: transport("second", "the URL is missing") })],
  ]);
  for (const kind of ["hook", "chat", "other"]) enqueueOne(db, { kind }, clock.now());
  const { problem } = await clock.until(machine.runner("once", { routes }).ran);
  expect(sent).toEqual(["first hook 700"]);
  expect(machine.commands.map(({ seq }) => seq)).toEqual([3]);
  expect(machine.rows()).toMatchObject([
    { status: "delivered" },
    { status: "pending", attempt: 0 },
    { status: "delivered" },
  ]);
  expect(problem?.message).toContain("the URL is missing");
});

test.each([
  [true, 1],
  [false, 2],
])(
  "with mayOutliveTimeout %p, a very slow message takes %i attempts",
  async (mayOutliveTimeout, attempts) => {
    const { db, clock, ...machine } = world();
    const transport: Transport = {
      mayOutliveTimeout,
      check: () => null,
      send: ({ attempt }) => clock.sleep(attempt === 1 ? 90_000 : 1).then(() => OK),
    };
    enqueueOne(db, {}, clock.now());
    machine.runner("forever", { defaultRoute: route({ transport }) });
    machine.runner("forever", { defaultRoute: route({ transport }) });
    await clock.until(clock.sleep(100_000));
    expect(row(db, 1)).toMatchObject({ status: "delivered", attempt: attempts });
  },
);
