/**
 * The metrics, as Prometheus's own reader takes them. `scripts/suites/system.ts` runs this; it
 * needs promtool.
 */
import { expect, test } from "bun:test";
import { prometheus } from "../../src/app/status/prometheus.ts";
import { startListening } from "../cli/listening.ts";
import { Workstation, sh } from "../support/workstation.ts";

/**
 * What promtool says of a page, and what it exits with: 0, 1 for a page that is broken, 3 for names
 * that are unwise.
 */
function promtool(page: string): { readonly code: number; readonly said: string } {
  const { exitCode, stdout, stderr } = Bun.spawnSync(["promtool", "check", "metrics"], {
    stdin: new TextEncoder().encode(page),
  });
  return { code: exitCode, said: stdout.toString() + stderr.toString() };
}

/** Every character up to U+00A0 but NUL. Some are blank, so none stands alone. */
const NAMES = [
  "\\",
  '"',
  "\\\\n",
  "\\\n",
  'x",y="',
  "é😀\u202e\ufeff",
  ...Array.from({ length: 0xa0 }, (_, code) => `${String.fromCharCode(code + 1)}.`),
];

test("promtool accepts the metrics of an empty database and of a full one", async () => {
  using place = new Workstation().settings({
    sources: { shop: "shop.db" },
    dispatch: { notify_template: sh("exit 1"), max_attempts: 1, circuit: { failures: 1 } },
  });
  await place.enqueue({});
  await place.run(["purge", "1"], { stdout: /./ });
  await place.run(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], { stdout: /./ });
  expect(
    promtool(
      await place.run(["status", "--prometheus"], { stdout: /./ }).then((page) => `${page}\n`),
    ),
  ).toEqual({ code: 0, said: "" });
  await place.enqueue(...NAMES.map((name) => ({ kind: name, deliver_to: name })));
  await place.runUnchecked(["run", "--once"]);
  const page = await place.run(["status", "--prometheus"], { stdout: /outbox_circuit_open\{/ });
  expect(page.match(/^outbox_attempts_total\{source="default"/gm)).toHaveLength(101);
  expect(page.match(/^outbox_delivery_lag_seconds_count\{source="default"/gm)).toHaveLength(101);
  expect(await (await (await startListening(place)).get("/metrics")).text().then(promtool)).toEqual(
    { code: 0, said: "" },
  );
  expect(promtool(`${page}\n`)).toEqual({ code: 0, said: "" });
});

test("promtool catches a broken page and a badly named metric", () => {
  expect(promtool('outbox_attempts_total{kind="a"b"} 1\n').code).not.toBe(0);
  expect(
    promtool("# HELP outbox_attempts x\n# TYPE outbox_attempts counter\noutbox_attempts 1\n").code,
  ).not.toBe(0);
  expect(promtool(prometheus([]))).toEqual({ code: 0, said: "" });
});

test.each([
  ["check", "../../docs/alerts.yaml"],
  ["test", "../fixtures/alerts_test.yaml"],
])("the example alerts pass promtool %s rules", (verb, file) => {
  const { exitCode, stderr } = Bun.spawnSync(["promtool", verb, "rules", file], {
    cwd: import.meta.dir,
  });
  expect([exitCode, stderr.toString().trim()]).toEqual([0, ""]);
});
