import { expect, test } from "bun:test";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { receiver } from "../unit/transport/http/receiver.ts";
import { Workstation } from "../support/workstation.ts";

test("an HTTP route waits out a 429, records statuses and reports a missing secret", async () => {
  const statuses = [429];
  const headers = { "retry-after": "0.05" };
  using server = receiver(() => new Response("a\0b", { status: statuses.pop() ?? 201, headers }));
  await using schema = await reusedSchema();
  const to = { good: { url: server.url }, bad: { url: "${HOOK}" } };
  using host = new Workstation().settings({ database: schema.address, dispatch: { http: { to } } });
  await host.enqueue({ deliver_to: "good" }, { deliver_to: "bad" });
  await host.runLine("run --once", { code: 78 });
  expect(await host.runLine("show 1")).toMatch(
    /attempt 1: HTTP 429[^]*attempt 1: HTTP 201.*\n.*ab/,
  );
  expect(await host.runLine("status", { code: 1 })).toContain("HOOK");
  await host.runLine("run --once", { env: { HOOK: server.url } });
  expect(await host.listField("status")).toEqual(["delivered", "delivered"]);
});
