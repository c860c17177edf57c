/** Commands whose server goes away for a while, or takes no writes. */
import { expect } from "bun:test";
import { rareTest, test } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { claiming } from "../support/world.ts";
import { startListening } from "../cli/listening.ts";
import { DISPATCH, sh, until, Workstation } from "../support/workstation.ts";
import { asUser, failureOf } from "../fixtures/postgres/connecting.ts";
import { admin, freshRole } from "../fixtures/postgres/database.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { Relay } from "../fixtures/postgres/relay.ts";

rareTest.concurrent.each(["show 1 --wait delivered", "ls --watch", "ls --watch --json"])(
  "%s outlasts an outage",
  async (line) => {
    await using server = await reusedSchema();
    using relay = await Relay.to(server.address);
    using host = new Workstation().settings({ database: server.address, dispatch: DISPATCH });
    await host.runLine("enqueue --kind a --to me");
    let screen = "";
    const data = (_: unknown, bytes: Uint8Array): void =>
      void (screen += Buffer.from(bytes).toString());
    const command = host.spawn([...line.split(" "), "--db", relay.address], { terminal: { data } });
    // By its third transaction, the command is polling.
    for (const _ of [1, 2, 3]) {
      await relay.at("COMMIT", "freeze answer");
      relay.thaw();
    }
    relay.isRefusing = true;
    relay.cut();
    await until(() => screen.includes("cannot be reached"));
    expect(screen).toMatch(/retrying/i);
    await host.runLine("run --once");
    relay.isRefusing = false;
    await until(() => screen.includes("delivered"));
    if (line.startsWith("show")) expect(await command.exited).toBe(0);
    command.terminal?.close();
  },
);

test("a read-only server's refusal says that nothing was stored", async () => {
  await using server = await reusedSchema();
  const role = await freshRole({ isSuperuser: true });
  await admin.run(`ALTER ROLE ${role} SET default_transaction_read_only = on`);
  using host = new Workstation().settings({
    database: asUser(role, server.address),
    dispatch: DISPATCH,
  });
  for (const line of ["enqueue --kind a --to me", "enqueue --kind a --to me --now"])
    expect(await host.runLine(line, { code: 75 })).toContain("nothing was stored");
});

rareTest("a runner without a free slot is unhealthy while its server is read-only", async () => {
  await using server = await reusedSchema();
  const role = await freshRole({ isSuperuser: true });
  using relay = await Relay.to(asUser(role, server.address));
  const notify_template = sh(`touch "$HOME/started"
    until [ -e "$HOME/finish" ]; do sleep 0.05; done`);
  using host = new Workstation().settings({
    database: relay.address,
    dispatch: { notify_template, concurrency: 1, timeout: "1h" },
  });
  await host.runLine("enqueue --kind a --to me");
  const runner = await startListening(host);
  await runner.untilHealth(200);
  await until(() => Bun.file(host.file("started")).exists());

  await admin.run(`ALTER ROLE ${role} SET default_transaction_read_only = on`);
  relay.cut();
  await until(() => runner.readStderr().includes("is read-only"));
  expect((await runner.get("/healthz")).status).toBe(503);

  await admin.run(`ALTER ROLE ${role} RESET default_transaction_read_only`);
  await runner.untilHealth(200);

  await Bun.write(host.file("finish"), "");
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
});

test("on a read-only server, a pass fails even if it has nothing to write", async () => {
  await using world = await PostgresWorld.open();
  const role = await freshRole({ isSuperuser: true });
  await admin.run(`ALTER ROLE ${role} SET default_transaction_read_only = on`);
  const store = await world.connect(asUser(role, world.path));
  expect(await store.changed()).toBe(true); // as for a reader, such as `ls --watch`

  const priorities = new Map([["k", "high"]]);
  const idle = { ...claiming({ atMost: 0, priorities }), isNotified: false };
  for (const call of [() => store.settleAndClaim(idle), () => store.changed()])
    expect((await failureOf(call())).message).toContain("is read-only");
});
