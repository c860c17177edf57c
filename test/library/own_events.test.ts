/** The worker of a kind hears how the overdue messages of that kind end. */
import { describe, expect, setDefaultTimeout } from "bun:test";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { latch } from "../fixtures/output.ts";
import { testMatrix } from "../support/matrix.ts";

setDefaultTimeout(60_000);

describe.each(ENGINES)("%s", (engine) => {
  testMatrix(1, ["has no free slot", "is stopping"])(
    "a worker that %s gets the expired events of its kind",
    async (state) => {
      await using app = await application(engine);
      const outbox = app.outbox({ mail: {}, other: {} });
      const heard: string[] = [];
      const listen = (name: string) => ({
        on_event: ({ type }) => void (type === "expired" && heard.push(name)),
      });

      const [started, finish] = [latch(), latch()];
      const mail = () => (started.open(), finish.opened);
      await outbox.enqueue(app.db, "mail", {});
      const own = outbox.work({ mail }, { concurrency: 1, prefetch: 0, ...listen("own") });
      const other = outbox.work({ other() {} }, listen("other"));
      await started.opened;
      if (state === "is stopping") void own.stop({ grace: "5m" });

      for (let n = 0; n < 3; n++) await outbox.enqueue(app.db, "mail", {}, { expires_in: "200ms" });
      await until(() => heard.length === 3);
      finish.open();
      await Promise.all([own.stop(), other.stop()]);
      expect(heard).toEqual(["own", "own", "own"]);
    },
  );
});
