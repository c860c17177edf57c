/** A preview that would change nothing gives its reason. */
import { expect, test } from "bun:test";
import { Workstation } from "../support/workstation.ts";
import { Serving } from "./serving.ts";

test("every verb says why it has nothing to change", async () => {
  using host = new Workstation();
  await host.runLine("enqueue --kind k --to ann");
  await host.runLine("enqueue --kind k --to bob");
  await host.runLine("cancel 2");
  await using web = await Serving.start(host);

  for (const [query, reason] of Object.entries({
    "verb=retry&to=bob": "No dead-lettered or expired message matches",
    "verb=retry&failing": "No failing message matches",
    "verb=retry&status=dead_letter": "No message that can be retried matches",
    "verb=cancel&to=bob": "No waiting message matches",
    "verb=cancel&id=2": "No selected message allows this change",
    "verb=purge&to=ann": "No finished message matches",
    "verb=purge&tenant-id=acme": "No message matches",
    "verb=resume&all": "There is no hold on all messages",
    "verb=resume&all&force": "There is no hold any more",
    "verb=resume&to=ann&only=hold": "There is no hold on the messages to ann",
    "verb=resume&to=ann&only=circuit": "No circuit breaker or rate limit pause",
    "verb=seen": "still unseen",
  }))
    expect(await web.preview(query)).toMatchObject({
      title: "Nothing to change",
      what: expect.stringContaining(reason),
    });
});
