/** On a terminal, `config route` asks for its values, and the keys of job control work as usual. */
import { describe, expect } from "bun:test";
import { existsSync } from "node:fs";
import { ASKED, converse, READY } from "../../support/converse.ts";
import { BINARY } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const [CTRL_C, CTRL_D, CTRL_Z] = ["\x03", "\x04", "\x1a"];
const TELEGRAM = [BINARY, "config", "route", "telegram"];

test("it asks for each value, and shows none", async () => {
  using home = new Workstation();
  const { code, screen } = await converse(home, TELEGRAM, [
    [ASKED, "12:SECRETx\x7f\r"],
    [ASKED, "-100987\r"],
  ]);
  expect(code).toBe(0);
  expect(screen).toMatch(/^Telegram bot token .*\r\nTelegram chat ID .*\r\nCreated/);
  expect(screen).not.toMatch(/SECRET|100987/);
  expect(home.lines(".config/outbox/telegram.url").join()).toContain("/bot12:SECRET/");
  expect(home.lines(".config/outbox/telegram.chat")).toEqual(["-100987"]);
});

rareTest.each([CTRL_C, CTRL_D])("%j ends it, and nothing is saved", async (key) => {
  using home = new Workstation();
  const { code } = await converse(home, TELEGRAM, [
    [ASKED, "12:SECRET\r"],
    [ASKED, key],
  ]);
  expect(code).toBe(130);
  expect(existsSync(home.file(".config"))).toBe(false);
});

describe.each([["sh -i"], ["bash --norc -i"]])("in a script under %s", (shell) => {
  const SCRIPT = `sh -c '"$OUTBOX" config route ntfy; touch after'\r`;

  rareTest("Ctrl-Z suspends the script, and fg asks again", async () => {
    using home = new Workstation();
    const { screen } = await converse(home, shell.split(" "), [
      [READY, SCRIPT],
      [ASKED, `ntfy.example/SECRET1${CTRL_Z}`],
      [READY, "fg\r"],
      [ASKED, "ntfy.example/SECRET2\r"],
      [READY, "exit # echoed\r"],
    ]);
    expect(screen).not.toContain("SECRET");
    expect(screen).toContain("exit # echoed");
    expect(home.lines(".config/outbox/ntfy.url")).toEqual(["https://ntfy.example/SECRET2"]);
  });

  rareTest("Ctrl-C ends the script", async () => {
    using home = new Workstation();
    await converse(home, shell.split(" "), [
      [READY, SCRIPT],
      [ASKED, CTRL_C],
      [READY, "exit\r"],
    ]);
    expect(existsSync(home.file("after"))).toBe(false);
  });
});

test("after Ctrl-C, a shell that keeps no modes of its own has its echo back", async () => {
  using home = new Workstation();
  const { screen } = await converse(
    home,
    ["sh", "-i"],
    [
      [READY, '"$OUTBOX" config route ntfy\r'],
      [ASKED, CTRL_C],
      [READY, "exit # echoed\r"],
    ],
  );
  expect(screen).toContain("exit # echoed");
});

rareTest("without job control, Ctrl-Z does not reveal the answer", async () => {
  using home = new Workstation();
  const { code, screen } = await converse(home, TELEGRAM, [
    [ASKED, `${CTRL_Z}12:SECRET\r`],
    [ASKED, "5\r"],
  ]);
  expect([code, screen.includes("SECRET")]).toEqual([0, false]);
});
