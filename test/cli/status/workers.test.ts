/** `status` knows the slots and the schedules of real workers. */
import { describe, expect, test } from "bun:test";
import { batch, customers, ignore } from "../../fixtures/customers.ts";
import { application, ENGINES, until } from "../../fixtures/library.ts";

type App = Awaited<ReturnType<typeof application>>;

describe.each([...ENGINES])("%s", (engine) => {
  const inSchema = (app: { readonly schema: string | undefined }, table: string): string =>
    engine === "sqlite" ? table : `${app.schema}.${table}`;

  /** Returns the advice for a worker whose slots are full. It may fill them in several claims. */
  async function adviceWhenRunning(app: App, slots: number): Promise<string> {
    const running = async (): Promise<string> =>
      (await app.cli("ls", "--status", "delivering", "--json")).stdout;
    await until(async () => (await running()).match(/\n/g)?.length === slots);
    let screen = "";
    await until(async () => (screen = (await app.cli("status")).stdout).includes("for a slot"));
    return screen;
  }

  test("the attempts that fill a worker's slots are counted", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ mail: {} });
    for (const to of ["a", "b", "c"]) await app.cli("enqueue", "--kind", "mail", "--to", to);
    await app.sql(
      `UPDATE ${inSchema(app, "dispatch_outbox")} SET next_attempt_at = next_attempt_at - 90`,
    );
    const gate = Promise.withResolvers<void>();
    const worker = outbox.work({ mail: () => gate.promise }, { concurrency: 2 });
    const screen = await adviceWhenRunning(app, 2);
    gate.resolve();
    await worker.stop();
    expect(screen).toContain("1 message is waiting for a slot behind 2 running attempts");
  });

  test.each([
    ["event", 6, 4],
    ["mail", 10, 8],
  ])("kind %s beside a webhook gets no advice to raise a limit", async (kind, n, slots) => {
    await using app = await application(engine);
    using server = await customers(() => "hang");
    const outbox = app.outbox({ event: { timeout: "1h" }, mail: {} });
    await outbox.enqueueMany(app.db, batch(kind, n, "acme") as never);
    await app.sql(
      `UPDATE ${inSchema(app, "dispatch_outbox")} SET next_attempt_at = next_attempt_at - 90`,
    );
    const gate = Promise.withResolvers<void>();
    const handlers = { event: server.hook(), mail: () => gate.promise };
    const worker = outbox.work(handlers, { on_event: ignore });
    const screen = await adviceWhenRunning(app, slots);
    gate.resolve();
    await worker.stop({ grace: "0" });
    expect(screen).toContain(`behind ${slots} running attempts to acme`);
    expect(screen).not.toMatch(/concurrency|per_destination/);
  });

  test("a schedule is reported until a later worker runs without it", async () => {
    await using app = await application(engine);
    const outbox = app.outbox({ mail: {} });
    const status = async (): Promise<string> => (await app.cli("status")).stdout;
    const schedules = { digest: { cron: "0 0 29 2 *", kind: "mail" } };
    const first = outbox.work({ mail: () => {} }, { schedules });
    await until(async () => (await app.cli("schedules")).stdout.includes("digest"));
    await first.stop();
    const at = Date.now() / 1_000 - 840;
    const served = [
      {
        owner: null,
        timing: { every_ms: 1e10 },
        kind: "mail",
        deliver_to: "mail",
        at,
        next: at + 1e7,
      },
    ];
    await app.sql(
      `UPDATE ${inSchema(app, "dispatch_schedules")} SET served = '${JSON.stringify(served)}'`,
    );
    await app.sql(
      `UPDATE ${inSchema(app, "dispatch_runners")} SET since = ${at - 1}, ended_at = ${at + 1}`,
    );
    expect(await status()).toStartWith("Some schedules have no runner.");
    const second = outbox.work({ mail: () => {} });
    await until(async () => (await status()).startsWith("All is well."));
    await second.stop();
    expect(await status()).toStartWith("All is well.");
  });
});
