/** `enqueue` refuses to drop input that was probably meant as the text, and never touches it. */
import { expect, test } from "bun:test";
import { closeSync, existsSync, openSync, readFileSync } from "node:fs";
import * as libc from "../../../src/platform/libc.ts";
import { BINARY } from "../../support/home.ts";
import { sh, Workstation } from "../../support/workstation.ts";
import { matrix, rareTest } from "../../support/matrix.ts";

const REFUSAL = /^outbox: stdin has data.*nothing was stored.*--text-file -.*--text ''.*\n$/;
const URL = "http://127.0.0.1:1/hook";

function station(routes: object = {}) {
  return new Workstation().settings({
    dispatch: {
      notify_template: ["true"],
      stdin: "text",
      routes: {
        argument: { notify_template: ["echo", "{text}"] },
        envelope: { notify_template: ["true"] },
        ping: { notify_template: ["echo", "{deliver_to}"], stdin: "body" },
        elsewhere: null,
        chat: { http: { url: URL, body: { content: "[{kind}] {text}" } } },
        plain: { http: { url: URL, body: "text" } },
        field: { http: { url: URL, body: { content: "{body.text}" } } },
        hook: { http: { url: URL } },
        mixed: { http: { to: { me: { url: URL }, you: { url: URL, body: "text" } } } },
        ...routes,
      },
    },
  });
}

/** With a FIFO that the shell holds open, the script decides when the data arrives. */
const OPEN_PIPE = "mkfifo fifo && exec 3<>fifo && rm fifo";

test.each(
  matrix(3, [
    ["--kind any --to me --title Disk", "refused"],
    ["--kind any --to me --text ''", "stored"],
    ["--kind envelope --to me", "stored"],
    ["--kind any --to me --now", "refused"],
    ["--kind argument --to me", "refused"],
    ["--kind chat --to me", "refused"],
    ["--kind plain --to me", "refused"],
    ["--kind field --to me", "refused"],
    ["--kind mixed --to me --to you", "refused"],
    ["--kind mixed --to me", "stored"],
    ["--kind ping --to me", "stored"],
    ["--kind elsewhere --to me", "stored"],
    ["--kind hook --to me", "stored"],
    ["--kind any --to me --body {}", "stored"],
  ]),
)("enqueue %s with data in a pipe is %s, and leaves the data", async (flags, outcome) => {
  using host = station();
  const enqueue = `outbox enqueue --quiet ${flags} <&3; echo $?`;
  const script = `${OPEN_PIPE}; echo failed >&3; ${enqueue}; head -n 1 <&3`;
  const { stdout, stderr } = await host.sh(script);
  const isRefused = outcome === "refused";
  expect(stderr).toMatch(isRefused ? REFUSAL : /^$/);
  expect(stdout).toBe(`${isRefused ? 2 : 0}\nfailed\n`);
  expect(existsSync(host.database)).toBe(!isRefused);
});

const ENQUEUE = "outbox enqueue --quiet --kind any --to me";

test.each(
  matrix(2, [
    ["a closed, empty pipe, as under cron", `true | { cat; ${ENQUEUE}; }`],
    ["a pipe that stays open and empty, as under ssh", `mkfifo fifo; ${ENQUEUE} <> fifo`],
    ["the pipe of a silent command", `mkfifo fifo; cat fifo | { ${ENQUEUE}; : > fifo; }`],
    ["an empty file", `: > in; ${ENQUEUE} < in`],
    ["a file that was read to its end", `echo a > in; { read -r _; ${ENQUEUE}; } < in`],
    ["/dev/null", `${ENQUEUE} < /dev/null`],
    ["/dev/zero", `${ENQUEUE} < /dev/zero`],
    ["a directory", `${ENQUEUE} < .`],
    ["a closed descriptor", `${ENQUEUE} <&-`],
  ]),
)("the message is stored if stdin is %s", async (_, script) => {
  using host = station();
  expect(await host.sh(script)).toMatchObject({ code: 0, stderr: "" });
  expect(host.rows()).toHaveLength(1);
});

rareTest.each([
  ["a file with data", `echo failed > in; ${ENQUEUE} < in`],
  ["a closed pipe with data", `mkfifo fifo; echo a > fifo & { wait; ${ENQUEUE}; } < fifo`],
  ...(process.platform === "linux" ? [["a file without a size", `${ENQUEUE} < /proc/uptime`]] : []),
])("the message is refused if stdin is %s", async (_, script) => {
  using host = station();
  const { code, stderr } = await host.sh(script);
  expect(stderr).toMatch(REFUSAL);
  expect(code).toBe(2);
});

rareTest.each([
  ["sends data", "echo late", true],
  ["ends without data", "true", false],
])("the wait for input ends when a slow command %s", async (_, command, expected) => {
  using host = station();
  await host.sh("mkfifo fifo");
  const fifo = host.file("fifo");
  await using writer = Bun.spawn(["sh", "-c", `exec > "$0"; sleep 0.3; ${command}`, fifo]);
  const descriptor = openSync(fifo, "r");
  // A wait that nothing ends would outlast the test's timeout.
  expect(libc.awaitInput(descriptor, 3_600_000)).toBe(expected);
  closeSync(descriptor);
  expect(await writer.exited).toBe(0);
});

rareTest("a while read loop with --text '' gets every line", async () => {
  using host = station();
  const enqueue = `outbox enqueue --quiet --kind any --to "$to" --text ''`;
  await host.sh(`printf 'a\\nb\\nc\\n' > in; while read -r to; do ${enqueue}; done < in`);
  expect(host.rows().map((row) => row.deliver_to)).toEqual(["a", "b", "c"]);
});

test.each(
  matrix(1, [
    ["its own stdin", ENQUEUE, 0],
    ["its own stdin through inbox run", `outbox inbox run -- ${ENQUEUE}`, 0],
    ["a pipe with data", `${OPEN_PIPE}; echo a >&3; ${ENQUEUE} <&3`, 2],
    ["a file with data", `echo a > in; ${ENQUEUE} < in`, 2],
  ]),
)("in a delivery command, enqueue with %s", async (_, script, code) => {
  const line = `${script.replaceAll("outbox ", `"${BINARY}" `)} 2> said; echo $? > code`;
  using host = station({ first: { notify_template: sh(line) } });
  await host.runLine("enqueue --kind first --to me --now");
  expect(host.lines("code")).toEqual([String(code)]);
  expect(readFileSync(host.file("said"), "utf8")).toMatch(code === 0 ? /^$/ : REFUSAL);
  expect(host.rows()).toHaveLength(code === 0 ? 2 : 1);
});

rareTest("data is refused if broken settings leave the route unknown", async () => {
  using host = new Workstation();
  await host.runLine("init");
  host.settingsText(
    readFileSync(host.file(".config/outbox/settings.yaml"), "utf8").replace(
      "stdin: text",
      "stdin text",
    ),
  );
  const { code, stderr } = await host.sh("echo full > in; outbox enqueue --title Disk < in");
  expect([code, stderr]).toEqual([2, expect.stringContaining("stdin has data")]);
});
