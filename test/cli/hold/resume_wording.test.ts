/** The words for what `resume` has ended, and for a retry in the history. */
import { test } from "bun:test";
import { receiver } from "../../unit/transport/http/receiver.ts";
import { Workstation } from "../../support/workstation.ts";

test.each([
  [429, "rate limit"],
  [500, "circuit breaker"],
])("after HTTP %d, resume ends the %s pause", async (status, name) => {
  using server = receiver(() => new Response("no", { status }));
  const dispatch = { circuit: { failures: 1 }, http: { url: server.url } };
  using place = new Workstation().settings({ dispatch });
  await place.enqueue({ deliver_to: "me" });
  await place.runUnchecked(["run", "--once"]);
  await place.runInProcess(["resume", "--to", "me"], {
    stdout: `the ${name} pause for me ended\n`,
  });
});

test("the history says retried, and JSON keeps the stored summary", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  await place.enqueue({});
  await place.runUnchecked(["cancel", "1"]);
  await place.runUnchecked(["retry", "1"]);
  await place.runInProcess(["show", "1"], { stdout: /retried by an operator from expired/ });
  await place.runInProcess(["show", "1", "--json"], {
    stdout: /requeued by an operator from expired/,
  });
});
