/** Webhooks with broken receivers on other runtimes, and beside packages that patch `node:http`. */
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { lookupScenarios } from "../fixtures/receivers/lookup_scenarios.ts";
import { startNetwork } from "../fixtures/receivers/network.ts";
import { expectNoRebinding, receiverScenarios } from "../fixtures/receivers/scenarios.ts";
import { MODULES, nodePath, OLDEST_NODE } from "./project.ts";

const library = join(MODULES, "outbox/lib/index.cjs");

describe.each([
  [`Node ${OLDEST_NODE}`, nodePath(OLDEST_NODE)],
  ["Node", "node"],
])("%s", (_, binary) => {
  receiverScenarios({ runtime: [binary], library });
  describe("name lookups", () => lookupScenarios({ runtime: [binary], library }));
});

test("Bun closes a timed-out connection whose body almost fits the buffers", async () => {
  await using network = await startNetwork({ runtime: [process.execPath], library });
  const requests = Array.from({ length: 250 }, (_, at) => ({
    url: `https://hook.example/stalls-after//${at}`,
    kind: "hasty" as const,
    bytes: at * 4_096,
  }));
  await network.send(...requests);
  expect(await network.finish()).toBe(0);
});

describe("beside another package", () => {
  const runtime = ["node", "--require", join(import.meta.dir, "interceptor.cjs")];
  const sender = { runtime, library };
  const MOCKS = ["nock", "nock13", "nock14", "msw", "msw2"];

  // On Bun, msw 3 throws at any HTTPS request, also without outbox.
  test.each([...MOCKS.map((mock) => [mock, "Node", "node"]), ["msw2", "Bun", process.execPath]])(
    "%s sees a webhook under its name on %s",
    async (INTERCEPTOR, _, binary) => {
      await using network = await startNetwork(
        { runtime: runtime.with(0, binary), library },
        { INTERCEPTOR },
      );
      const url = "https://hook.example";
      for (const kind of ["guarded", "trusted", "guarded"] as const)
        expect(await network.send({ url, kind })).toEqual(["HTTP 418: mocked"]);
      expect(network.received()).toEqual([]);
    },
  );

  test.each([...MOCKS, "global-agent", "a forced agent"])(
    "a guarded request keeps to its checked address through %s",
    (INTERCEPTOR) => expectNoRebinding(sender, { INTERCEPTOR }),
  );

  test("the proxy of global-agent gets the address, and never the name", async () => {
    const env = { INTERCEPTOR: "global-agent", GLOBAL_AGENT_HTTP_PROXY: "http://127.0.0.1:8080" };
    await using network = await startNetwork(sender, env);
    await network.enqueue([{ url: "https://hook.example/in" }]);
    await network.until(() => network.received().length > 0);
    expect(await network.send({ url: "http://hook.example/in" })).toEqual(["delivered"]);
    const targets = network.received().map(({ path }) => path);
    expect(targets).toEqual(["11.0.0.1:443", "http://11.0.0.1/in"]);
  });
});
