/** Alerts and `status` name a pane with its directory, whatever characters that name contains. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, renameSync, rmdirSync } from "node:fs";
import { ReplayDesk } from "../fixtures/tmux/replay_desk.ts";

setDefaultTimeout(180_000);

/** Starts a Codex that is asking, in a new directory. */
async function askingIn(desk: ReplayDesk, directory: string, session = "work"): Promise<void> {
  mkdirSync(desk.path(directory), { recursive: true });
  await desk.show("codex-question-pending", session, desk.path(directory));
}

test("an alert and status name the directory, but fields and commands do not", async () => {
  using desk = new ReplayDesk();
  await askingIn(desk, "~/billing");
  await desk.looksAt(0, 15);

  const sentence = "Codex in work:0.0 (billing) has been asking you for 15m";
  expect(desk.alerts()).toMatchObject([
    { text: `${sentence}\nDetails: outbox status`, deliver_to: "work:0.0" },
  ]);
  const { stdout } = await desk.outboxAt(15, "status");
  expect(stdout).toContain(sentence);
  expect(stdout).toMatch(/^Codex +work:0\.0 \(billing\) +none/m);
  expect(stdout).toMatch(/tmux attach -t work:0\.0$/m);

  const { agents } = JSON.parse((await desk.outboxAt(15, "status --json")).stdout);
  expect(agents).toMatchObject([{ pane: "work:0.0" }]);
  expect(JSON.stringify(agents)).not.toContain("billing");
});

test("a pane whose directory changes raises no second alert", async () => {
  using desk = new ReplayDesk();
  await askingIn(desk, "~/billing");
  await desk.looksAt(0, 15);

  renameSync(desk.path("~/billing"), desk.path("~/invoices"));
  await desk.looksAt(30, 60);
  expect((await desk.outboxAt(60, "status")).stdout).toContain("work:0.0 (invoices) has been");
  rmdirSync(desk.path("~/invoices"));
  await desk.looksAt(90, 120);
  expect((await desk.outboxAt(120, "status")).stdout).toContain("work:0.0 (invoices (deleted))");
  expect(desk.alerts()).toHaveLength(1);
});

test("any name of a directory is shown as one line of text", async () => {
  const names: [name: string | Buffer, shown: string][] = [
    ["a\tb\n%0\tc\n", String.raw`a\x09b\x0a%0\x09c\x0a`],
    ["\u001b[2J\u0007\r\u009b", String.raw`\x1b[2J\x07\x0d\x9b`],
    ["a\u202eb\u2028", String.raw`a\u{202e}b\u{2028}`],
    [`#S #{pane_id} %Y %% '"\\ $& {text};`, `#S #{pane_id} %Y %% '"\\ $& {text};`],
    ["請求 👩‍💻", "請求 👩‍💻"],
    [Buffer.from([0x61, 0xff, 0xe2]), "a\ufffd\ufffd"],
    ["x".repeat(255), `${"x".repeat(40)}…`],
    [`${"x".repeat(39)}😀`, `${"x".repeat(39)}…`],
  ];
  using desk = new ReplayDesk();
  for (const [at, [name]] of names.entries()) {
    await askingIn(desk, "~/billing", `s${at}`);
    const renamed = Buffer.concat([Buffer.from(`${desk.home}/`), Buffer.from(name)]);
    renameSync(desk.path("~/billing"), renamed);
  }
  await desk.show("codex-question-pending", "top", "/");
  await desk.looksAt(0, 15);

  const labels = [...names.map(([, shown], at) => `s${at}:0.0 (${shown})`), "top:0.0 (/)"];
  const sentences = labels.map((label) => `Codex in ${label} has been asking you for 15m`);
  expect(desk.alerts().map(({ text }) => text.split("\n").slice(0, -1))).toEqual([sentences]);

  const { stdout } = await desk.outboxAt(15, "status");
  expect(labels.filter((label) => !stdout.includes(label))).toEqual([]);
});
