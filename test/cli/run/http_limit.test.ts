/** An HTTP route retries for three days, unless something else decides its limit. */
import { describe, expect } from "bun:test";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { ordinaryIf } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";
import { receiver } from "../../unit/transport/http/receiver.ts";

describe.each(["sqlite", "postgres"])("on %s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  /** A host whose receiver answers 400. `dispatch` gets the HTTP settings, and returns the section. */
  async function hostWith(dispatch: (http: object) => object, more: object = {}) {
    await using stack = new AsyncDisposableStack();
    const server = stack.use(receiver(() => new Response("wrong key", { status: 400 })));
    const schema = engine === "postgres" ? stack.use(await reusedSchema()) : null;
    const home = stack.use(new Workstation());
    home.settings({ database: schema?.address, dispatch: dispatch({ url: server.url }), ...more });

    const limits = async (): Promise<string[]> => {
      await home.runLine("run --once", { code: "any" });
      const rows = await home.jsonInProcess(["ls", "--oldest"]);
      return rows.map((row) => `${String(row.kind)} ${[row.attempt, row.max_attempts].join("/")}`);
    };
    const all = stack.move();
    return { home, limits, [Symbol.asyncDispose]: () => all.disposeAsync() };
  }

  test("a request gets three days, and a command, --ack or a limit gets what it had", async () => {
    await using host = await hostWith((http) => ({
      http,
      routes: {
        command: { notify_template: ["false"] },
        counted: { max_attempts: 8 },
        timed: { retry_for: "2h" },
        hasty: { backoff: { base: "10ms", max: "100ms" } },
        slow: { backoff: { base: "1d", max: "7d" } },
      },
    }));
    const { home } = host;
    for (const kind of ["plain", "command", "counted", "timed", "hasty", "slow"])
      await home.runLine(`enqueue --kind ${kind} --to ${kind}`);
    await home.runLine("enqueue --kind acked --to a --ack");
    await home.runLine("enqueue --kind chosen --to b --max-attempts 8");
    expect(await host.limits()).toEqual([
      "plain 1/149",
      "command 1/8",
      "counted 1/8",
      "timed 1/9",
      "hasty 1/8",
      "slow 1/8",
      "acked 1/8",
      "chosen 1/8",
    ]);
    expect(await home.runLine("config show")).toMatch(/dispatch\.max_attempts +149 /);
    expect(await home.runLine("config show")).toMatch(/command\.max_attempts +8 /);
  });

  test("so does a message that is attempted at once", async () => {
    await using host = await hostWith((http) => ({ http }));
    for (const line of ["send hello --kind sent", "enqueue --now --kind acked --ack"])
      await host.home.runLine(`${line} --to me`, { code: "any" });
    expect(await host.limits()).toEqual(["sent 1/149", "acked 1/8"]);
  });

  test("so do a fallback copy and an alert", async () => {
    const fallback = { kind: "copy" };
    const routes = { first: { notify_template: ["false"], max_attempts: 1, fallback } };
    await using host = await hostWith((http) => ({ http, routes }), { alerts: { to: "me" } });
    await host.home.runLine("enqueue --kind first --to ann");
    expect(await host.limits()).toEqual(["first 1/1", "dead_letter 1/149", "copy 1/149"]);
  });

  test("a limit under dispatch covers an HTTP route, and retry_for also covers --ack", async () => {
    const routes = (http: object) => ({ counted: { http }, timed: { http, retry_for: "3d" } });
    await using host = await hostWith((http) => ({ max_attempts: 3, routes: routes(http) }));
    await host.home.runLine("enqueue --kind counted --to me");
    await host.home.runLine("enqueue --kind timed --to me --ack");
    expect(await host.limits()).toEqual(["counted 1/3", "timed 1/149"]);
  });
});
