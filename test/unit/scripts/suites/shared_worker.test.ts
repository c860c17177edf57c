/** Test files share their process, so a command that runs in it must not endanger later ones. */
import { expect, test } from "bun:test";
import { Workstation } from "../../../support/workstation.ts";

test("a command beside a foreign trigger leaves no watchdog that ends a busy worker", async () => {
  using host = new Workstation();
  await host.runLine("enqueue --kind k --to me");
  host.sql("CREATE TRIGGER mine AFTER INSERT ON dispatch_outbox BEGIN SELECT 1; END");
  await host.runLine("enqueue --kind k --to me");
  // The watchdog allows ten seconds of processor time.
  const before = process.cpuUsage();
  for (let usedS = 0; usedS < 12;) {
    const { user, system } = process.cpuUsage(before);
    usedS = (user + system) / 1e6;
  }
  expect(host.rows()).toHaveLength(2);
}, 300_000);
