/** What commands record and recognize of the messages that outbox makes itself. */
import { expect } from "bun:test";
import { writeFileSync } from "node:fs";
import { forEachEngine } from "../../support/engines.ts";
import { scenariosIn } from "../status/desk.ts";

const schedules = {
  a: { every: "1m", kind: "tick" },
  b: { every: "1m", kind: "tick", replace: true },
};

forEachEngine((open) => {
  const scenario = scenariosIn(open);

  scenario("an exported occurrence or fallback copy is a duplicate", async (desk, world) => {
    const ping = { notify_template: ["/bin/false"], fallback: { after: "1m", kind: "sms" } };
    desk.configure({ schedules }, { ping, sms: {} });
    await world.enqueue({ max_attempts: 1 });
    await desk.cron(0, 60);
    const exported = (await desk.runLineUnchecked("ls --export")).stdout;
    const answers = async (lines: string): Promise<string[]> => {
      writeFileSync(`${desk.home}/batch`, lines);
      const { stdout } = await desk.runLineUnchecked(`enqueue --json --batch ${desk.home}/batch`);
      return Array.from(
        stdout.matchAll(/"seq":(\d+),"outcome":"(\w+)"/g),
        ([, n, it]) => `${n} ${it}`,
      );
    };
    expect(await answers(exported)).toEqual([
      "5 created",
      "2 duplicate",
      "3 duplicate",
      "4 duplicate",
    ]);
    expect(
      (await desk.runLineUnchecked(`enqueue --on-duplicate fail --batch ${desk.home}/batch`)).code,
    ).toBe(1);
    expect(await world.count("dispatch_outbox")).toBe(5);
    const others = exported
      .replace('"kind":"sms"', '"kind":"x"')
      .replace('"deliver_to":"tick"', '"deliver_to":"x"');
    expect(await answers(others)).toEqual(["6 created", "7 created", "3 duplicate", "8 created"]);
  });

  scenario("the audit log says who ran a schedule", async (desk) => {
    desk.configure({ schedules });
    await desk.runLineUnchecked("schedules run a");
    expect((await desk.runLineUnchecked("audit")).stdout).toContain(
      "ran schedule a, which enqueued message 1",
    );
    expect((await desk.runLineUnchecked("audit 1 --json")).stdout).toContain(
      `"actor":"uid ${process.getuid?.()}"`,
    );
  });
});
