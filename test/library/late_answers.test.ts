/** A message that was reported as `lost` gets no further event, whatever arrives afterwards. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { OutboxClient } from "../../src/index.ts";
import { application, until } from "../fixtures/library.ts";
import { latch, output, sleep } from "../fixtures/output.ts";
import { SERVER_URL } from "../fixtures/postgres/database.ts";
import { Relay } from "../fixtures/postgres/relay.ts";

setDefaultTimeout(60_000);

test("an answer that arrives after stop() has given up emits nothing", async () => {
  await using app = await application("postgres");
  using _ = output();
  using relay = await Relay.to(SERVER_URL);
  await using pool = app.pool({ port: Number(new URL(relay.address).port) });
  const outbox = new OutboxClient(pool, { schema: app.schema });

  const heard: string[] = [];
  const on_event = ({ type }) => {
    if (type !== "error") heard.push(type);
    if (type === "lost") relay.thaw();
  };
  const worker = outbox.work({ job() {} }, { on_event });
  await app.outbox().enqueue(app.db, "job", {});
  await until(() => heard.length === 1);

  const frozen = relay.at(`"status":"delivered"`, "freeze answer");
  await app.outbox().enqueue(app.db, "job", {});
  await frozen;
  await worker.stop({ grace: "0s", abandon: true }).catch(() => heard.push("gave up"));
  await sleep(100);
  expect(heard).toEqual(["delivered", "lost", "gave up"]);
  expect((await app.outbox().get(2))?.status).toBe("delivered");
});

test("nor does a handler that returns just after it was abandoned", async () => {
  await using app = await application("sqlite");
  const outbox = app.outbox();
  await outbox.enqueue(app.db, "job", {});

  const [started, finish] = [latch(), latch()];
  const heard: string[] = [];
  const on_event = ({ type }) => (heard.push(type), finish.open());
  const worker = outbox.work({ job: () => (started.open(), finish.opened) }, { on_event });
  await started.opened;
  await worker.stop({ grace: "0s", abandon: true });
  expect(heard).toEqual(["lost"]);
});
