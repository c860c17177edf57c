/** When the outage of a runner with several databases ends. */
import { expect, test } from "bun:test";
import { sourcesOf } from "../../../src/app/database/databases.ts";
import { RunnerAlerts } from "../../../src/app/direct/runner_alerts.ts";
import { contextOf } from "../../../src/cli/args/context.ts";
import { loadSettings } from "../../../src/settings/mistakes.ts";
import { Phone } from "../../cli/direct/phone.ts";
import { ioIn } from "../../support/in_process.ts";

const NO_FLAGS = { text: () => undefined, on: () => false, takes: () => false };

test("the recovery waits until every database has answered", async () => {
  using phone = new Phone({ sources: { shop: "shop.db" } });
  await phone.at(0, "enqueue --source shop --kind k --to d --delay 1d");
  await phone.at(0, "run --once");
  phone.corrupt();
  expect(await phone.minutesHeard([1, 6], "run --once")).toEqual([6]);
  phone.repair();

  const io = ioIn({ cwd: phone.home, env: phone.env(), clock: phone.clock });
  const context = contextOf(NO_FLAGS, io);
  const loaded = loadSettings(context);
  const sources = sourcesOf(context, loaded.settings);
  const { stop, now } = io.interrupts();
  const alerts = new RunnerAlerts(context, { stop, now, once: true, log() {}, onEvent() {} });
  const checkWith = (answered: readonly string[]): Promise<void> => {
    const states = sources.map(({ name, path }) => {
      const outage = { hasAnswered: answered.includes(name), current: null };
      return { name, path, outage, failure: null, unansweredMs: 0 };
    });
    return alerts.checkSources(loaded, sources, states);
  };

  await checkWith(["default"]);
  await checkWith(["shop"]);
  expect(phone.news()).toEqual([]);

  await checkWith(["default", "shop"]);
  expect(phone.news()).toMatchObject([{ reason: "runner_recovered" }]);
});
