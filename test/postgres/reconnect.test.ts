/** Commands whose server goes away for a while, or takes no writes. */
import { expect, test } from "bun:test";
import { rareTest } from "../support/matrix.ts";
import { DISPATCH, until, Workstation } from "../support/workstation.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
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
