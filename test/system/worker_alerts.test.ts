/**
 * The code and the rules of docs/reference/monitoring.md#library-workers. promtool evaluates the
 * rules over pages that prom-client wrote beside a real worker.
 */
import { expect, setDefaultTimeout, spyOn, test } from "bun:test";
import { symlinkSync } from "node:fs";
import { dirname, join } from "node:path";
import { Gauge, register } from "prom-client";
import { createOutbox, type Kinds, Permanent, type Worker } from "../../src/index.ts";
import { blockWith } from "../docs/pages.ts";
import { ROOT } from "../docs/reader.ts";
import { type Answer, batch, customers, ignore } from "../fixtures/customers.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";

setDefaultTimeout(60_000);

const printed = (file: string): string => blockWith("docs/reference/monitoring.md", file).text;
const KINDS: Kinds = { event: { retry_for: "3d", expires_in: "3d" }, mail: {}, heartbeat: {} };

interface Example {
  metrics(outbox: object): Promise<string>;
  startWorker(outbox: object, handlers: object, options: object): Worker;
}

function samplesOf(page: string): Map<string, number> {
  const lines = page.matchAll(/^(outbox_\S+) (\S+)$/gm);
  return new Map(Array.from(lines, ([, series = "", value]) => [series, Number(value)]));
}

/** One page a minute. In each further minute, a counter grows as between the last two pages. */
function seriesOf(pages: readonly string[]) {
  const samples = pages.map(samplesOf);
  return [...new Set(samples.flatMap((each) => [...each.keys()]))].map((series) => {
    const values = samples.map((each) => each.get(series));
    const last = values.pop();
    const step = series.includes("_total") ? (last ?? 0) - (values.at(-1) ?? 0) : 0;
    const rest = last === undefined ? "stale" : `${last}+${step}x240`;
    return { series, values: [...values.map((value) => value ?? "_"), rest].join(" ") };
  });
}

async function monitored(engine: (typeof ENGINES)[number], kinds = KINDS) {
  const app = await application(engine);
  const outbox = app.outbox(kinds);
  // A second stands for a minute.
  const code = app.write("metrics.mjs", printed("~/metrics.mjs").replace('"1m"', '"1s"'));
  symlinkSync(join(ROOT, "node_modules"), join(dirname(code), "node_modules"));
  register.clear();
  const example = (await import(code)) as Example;
  const rule_files = [app.write("rules.yaml", printed("~/worker-alerts.yaml"))];
  const scrape = (from: object = outbox) => example.metrics(from);
  const count = async (kind: string, result: string): Promise<number> =>
    samplesOf(await scrape()).get(`outbox_attempts_total{kind="${kind}",result="${result}"}`) ?? 0;
  return {
    ...app,
    outbox,
    scrape,
    count,
    work(handlers: object) {
      const worker = example.startWorker(outbox, handlers, { concurrency: 256, on_event: ignore });
      return { [Symbol.asyncDispose]: () => worker.stop({ grace: "0s" }).then(ignore) };
    },
    async nextPage(): Promise<string> {
      const beats = await count("heartbeat", "transport_ok");
      await until(async () => (await count("heartbeat", "transport_ok")) > beats);
      return scrape();
    },
    /** Checks which alerts fire at any time within four hours. */
    expectAlerts(pages: readonly string[], names: readonly string[]): void {
      const check = {
        expr: 'max by (alertname) (max_over_time(ALERTS{alertstate="firing"}[4h]))',
        eval_time: "4h",
        exp_samples: names.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
      };
      const tests = [{ interval: "1m", input_series: seriesOf(pages), promql_expr_test: [check] }];
      const file = app.write("rules_test.yaml", JSON.stringify({ rule_files, tests }));
      const { exitCode, stdout, stderr } = Bun.spawnSync(["promtool", "test", "rules", file]);
      expect(exitCode, `${stdout.toString()}${stderr.toString()}`).toBe(0);
    },
  };
}

test.each([...ENGINES])(
  "%s: failing customers raise no alert, but a stopped worker does",
  async (engine) => {
    const answers: Record<string, Answer> = {
      broken: 500,
      gone: 410,
      limited: [429, { "retry-after": "3600" }],
      silent: "hang",
    };
    await using app = await monitored(engine);
    using receiver = await customers(({ customer }) => answers[customer] ?? 500);
    const { outbox } = app;
    const pages: string[] = [];
    {
      await using _ = app.work({ event: receiver.hook({ permanent_statuses: [410] }) });
      pages.push(await app.nextPage(), await app.nextPage());
      app.expectAlerts(pages, []);
      for (const name of Object.keys(answers))
        await outbox.enqueueMany(app.db, batch("event", 20, name));
      await outbox.enqueue(app.db, "event", {}, { deliver_to: "broken", expires_in: "1s" });
      await until(async () => {
        const { open_circuits, oldest_due_age, status } = await outbox.stats();
        const pauses = receiver.to("limited").length;
        return (
          Math.min(open_circuits, oldest_due_age, status.dead_letter, status.expired, pauses) > 0
        );
      });
      pages.push(await app.nextPage());
      expect(await app.count("event", "transport_ok")).toBe(0);
      app.expectAlerts(pages, []);
    }
    app.expectAlerts([...pages, await app.scrape(), await app.scrape()], ["OutboxWorkerDown"]);
  },
);

test("a live worker does not hide another one that has never started", async () => {
  await using app = await monitored("sqlite", { ...KINDS, heartbeat_mail: {} });
  await using _ = app.work({});
  app.expectAlerts([await app.nextPage(), await app.nextPage()], ["OutboxWorkerDown"]);
});

test("the first dead letter of another kind raises an alert, and an old one does not", async () => {
  await using app = await monitored("sqlite");
  await using _ = app.work({ mail: () => Promise.reject(new Permanent("no such template")) });
  const before = await app.nextPage();
  await app.outbox.enqueue(app.db, "mail", {});
  await until(async () => (await app.count("mail", "rejected")) === 1);
  const after = [await app.nextPage(), await app.nextPage()];
  app.expectAlerts([before, ...after], ["OutboxDeadLetters"]);
  app.expectAlerts(after, []);
});

test("another kind raises an alert if it keeps failing, but not if it recovers", async () => {
  await using app = await monitored("sqlite");
  let isBroken = true;
  await using _ = app.work({ mail: () => isBroken && Promise.reject(new Error("no connection")) });
  const send = async (result: string, total: number): Promise<string> => {
    await app.outbox.enqueue(app.db, "mail", {});
    await until(async () => (await app.count("mail", result)) >= total);
    return app.nextPage();
  };
  const failing = [await send("retry_backoff", 1), await send("retry_backoff", 2)];
  app.expectAlerts(failing, ["OutboxKindFailing"]);
  isBroken = false;
  app.expectAlerts([...failing, await send("transport_ok", 1), await app.nextPage()], []);
});

test.each(["closes connections", "hangs"])(
  "a database that %s raises an alert, and other metrics are still served",
  async (fault) => {
    await using app = await monitored("postgres");
    using _ = spyOn(console, "error").mockImplementation(ignore);
    using server = Bun.listen({
      hostname: "127.0.0.1",
      port: 0,
      socket: { data: (socket) => void (fault === "hangs" || socket.end()) },
    });
    await using pool = app.pool({ host: "127.0.0.1", port: server.port });
    new Gauge({ name: "shop_orders", help: "Orders" }).set(7);
    const before = await app.scrape();
    const during = await app.scrape(createOutbox(pool, { kinds: KINDS }));
    expect(during).toContain("\nshop_orders 7\n");
    expect([...samplesOf(during)]).toEqual([["outbox_up", 0]]);
    app.expectAlerts([before, during], ["OutboxUnreadable"]);
    expect(await app.scrape()).toBe(before);
  },
);

test("an application that is no longer scraped raises an alert", async () => {
  await using app = await monitored("sqlite");
  app.expectAlerts([await app.scrape(), ""], ["OutboxUnreadable"]);
});
