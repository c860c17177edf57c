/** A key that is replaced again and again still gets its turn. */
import { describe, expect } from "bun:test";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { testMatrix } from "../support/matrix.ts";

const REPLACE = { dedup_key: "sync:7", on_duplicate: "replace", ordering_key: "sync:7" } as const;
const FLAGS = "--kind job --to job --dedup-key sync:7 --on-duplicate replace --ordering-key sync:7";

const REPLACERS = {
  enqueue: (app, outbox) => outbox.enqueue(app.db, "job", {}, REPLACE),
  enqueueMany: (app, outbox) =>
    outbox.enqueueMany(
      app.db,
      [1, 2].map((n) => ({ kind: "job", body: { n }, ...REPLACE })),
    ),
  "the CLI": (app) => app.cli("enqueue", ...FLAGS.split(" ")),
};

describe.each([...ENGINES])("%s", (engine) => {
  testMatrix(1, Object.keys(REPLACERS))("replaced by %s, it runs in its turn", async (by) => {
    await using app = await application(engine);
    const outbox = app.outbox({ job: {} });
    const add = async (options = {}) => {
      await outbox.enqueue(app.db, "job", {}, options);
      await Bun.sleep(3); // due times are whole milliseconds
    };
    for (const options of [{}, {}, REPLACE, {}, {}]) await add(options);

    const keys: (string | null)[] = [];
    const job = async ({ dispatch }) => {
      if (keys.push(dispatch.dedup_key) >= 5) return;
      await add();
      await REPLACERS[by](app, outbox);
    };
    const worker = outbox.work({ job }, { concurrency: 1 });
    await until(() => keys.length >= 5);
    await worker.stop();
    expect(keys.slice(0, 5)).toEqual([null, null, "sync:7", null, null]);
    expect(await outbox.list({ status: "replaced" })).not.toEqual([]);
  });
});
