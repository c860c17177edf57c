/** Follows `help webhooks` and `help schedules` as they are printed. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Webhook } from "standardwebhooks";
import { hostClock } from "../../../src/platform/host.ts";
import { receiver } from "../../unit/transport/http/receiver.ts";
import { inProcess } from "../../support/in_process.ts";
import { Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

/** Saves each block of YAML as the settings and runs each other block, up to the first table. */
async function follow(place: Workstation, text: string, afterSaving = ""): Promise<void> {
  for (const block of text.split("\n\n").filter((each) => each.startsWith("  "))) {
    const code = block.replace(/^ {2}/gm, "");
    const isSettings = code.startsWith("dispatch:");
    if (isSettings) place.settingsText(code);
    const lines = isSettings ? `outbox config check\n${afterSaving}` : code;
    expect({ code, result: await place.sh(`set -e\n${lines}`) }).toMatchObject({
      code,
      result: { code: 0 },
    });
  }
}

test("help webhooks sets up a plain, a signed and a chat webhook, and a route per kind", async () => {
  using place = new Workstation();
  using server = receiver();
  const help = await place.runInProcess(["help", "webhooks"], { stdout: /./ });
  const send = "outbox enqueue --kind order --to shop --text hi; outbox run --once";
  await follow(place, help.replaceAll("https://example.com", server.url), send);
  const key = new Webhook(readFileSync(place.file(".config/outbox/hook.key"), "utf8").trim());
  const seen = server.requests.map(({ url, headers, body }) => [
    new URL(url).pathname,
    "webhook-signature" in headers ? { signed: key.verify(body, headers) } : JSON.parse(body),
  ]);
  expect(seen).toEqual([
    ["/hook", { text: "hi" }],
    ["/hook", expect.anything()], // outbox test
    ["/hook", { id: 7 }],
    ["/hook", { signed: { text: "hi" } }],
    ["/services/TOKEN", { text: "[order] hi" }],
    ["/hook", { signed: { text: "hi" } }],
    ["/services/TOKEN", { text: expect.any(String) }], // outbox test
    ["/services/TOKEN", { text: "disk full" }],
  ]);
  expect(server.requests.every(({ headers }) => "webhook-id" in headers)).toBe(true);
});

test("help schedules sets up a message for 9:00 on each day", async () => {
  using place = new Workstation();
  await follow(place, await place.runInProcess(["help", "schedules"], { stdout: /./ }));
  const [{ next_at: next } = {}] = await place.jsonInProcess(["schedules"]);
  const local = new Date(Number(next) * 1_000).toLocaleTimeString("de", {
    timeZone: "Europe/Berlin",
  });
  expect(local).toBe("09:00:00");
  expect(Number(next) - hostClock.now()).toBeLessThanOrEqual(25 * 3_600);
  const clock = { ...hostClock, now: () => Number(next) + 1 };
  const env = place.env({ PATH: "/usr/bin:/bin" });
  await inProcess(["run", "--once"], { cwd: place.home, env, clock });
  expect(place.lines("messages.txt")).toEqual(["Good morning"]);
});

test.each([
  ["webhooks", "webhook http slack routes webhoks Webhooks"],
  ["schedules", "schedule cron recurring shedules"],
  ["settings", "setting configuration setings"],
  ["transport", "transports trasnport"],
  ["time", "duration tiem"],
])("near names lead to help %s", async (topic, names) => {
  using place = new Workstation();
  const stdout = `${await place.runInProcess(["help", topic], { stdout: /./ })}\n`;
  for (const name of names.split(" ")) await place.runInProcess(["help", name], { stdout });
  await place.runInProcess(["--help"], { stdout: new RegExp(`outbox help ${topic} `) });
  await place.runInProcess(["help", "help"], { stdout: new RegExp(`Topics: .*${topic}`) });
  await place.runInProcess(["completion", "bash"], { stdout: new RegExp(`\\b${topic}\\b`) });
});

test("a command's help points to its topic", async () => {
  using place = new Workstation();
  await place.runInProcess(["schedules", "--help"], {
    stdout: /^Usage\n[^]*outbox\shelp\sschedules/m,
  });
  await place.runInProcess(["help", "config"], { stdout: /^Usage\n[^]*outbox\shelp\ssettings/m });
});
