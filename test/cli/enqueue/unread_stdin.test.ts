/** `enqueue` warns about input that was probably meant as the text, and never touches it. */
import { expect, test } from "bun:test";
import { Workstation } from "../../support/workstation.ts";
import { matrix, rareTest } from "../../support/matrix.ts";

const WARNING = /^outbox: stdin is not read, so the message is empty; use --text-file - .*\n$/;
const URL = "http://127.0.0.1:1/hook";

function station() {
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
      },
    },
  });
}

/** With a FIFO that the shell holds open, the script decides when the data arrives. */
const OPEN_PIPE = "mkfifo fifo && exec 3<>fifo && rm fifo";

rareTest.each(
  matrix(3, [
    ["--kind any --to me", WARNING],
    ["--kind argument --to me", WARNING],
    ["--kind chat --to me", WARNING],
    ["--kind plain --to me", WARNING],
    ["--kind field --to me", WARNING],
    ["--kind mixed --to me --to you", WARNING],
    ["--kind mixed --to me", /^$/],
    ["--kind envelope --to me", /^$/],
    ["--kind ping --to me", /^$/],
    ["--kind elsewhere --to me", /^$/],
    ["--kind hook --to me", /^$/],
    ["--kind any --to me --text ''", /^$/],
    ["--kind any --to me --body {}", /^$/],
  ]),
)("enqueue %s, with data in a pipe now or later, prints %p", async (flags, expected) => {
  using host = station();
  const steps = ["echo failed >&3", `outbox enqueue --quiet ${flags} <&3`];
  for (const order of [steps, steps.toReversed()]) {
    const { stdout, stderr } = await host.sh([OPEN_PIPE, ...order, "head -n 1 <&3"].join(" && "));
    expect(stderr).toMatch(expected);
    expect(stdout).toBe("failed\n");
  }
});

const ENQUEUE = "outbox enqueue --quiet --kind any --to me";

test.each(
  matrix(3, [
    ["a file with data", `echo failed > in; ${ENQUEUE} < in`, WARNING],
    ["an empty file", `: > in; ${ENQUEUE} < in`, /^$/],
    ["a file that was read to its end", `echo a > in; { read -r _; ${ENQUEUE}; } < in`, /^$/],
    ["a closed, empty pipe, as under cron", `true | { cat; ${ENQUEUE}; }`, /^$/],
    [
      "a closed pipe with data",
      `mkfifo fifo; echo a > fifo & { wait; ${ENQUEUE}; } < fifo`,
      WARNING,
    ],
    ["a pipe that stays open and empty", `mkfifo fifo; ${ENQUEUE} <> fifo`, WARNING],
    ["the pipe of a slow command", `mkfifo fifo; cat fifo | { ${ENQUEUE}; : > fifo; }`, WARNING],
    ["/dev/null", `${ENQUEUE} < /dev/null`, /^$/],
    ["/dev/zero", `${ENQUEUE} < /dev/zero`, /^$/],
    ["a closed descriptor", `${ENQUEUE} <&-`, /^$/],
  ]),
)("stdin that is %s", async (_, script, expected) => {
  using host = station();
  const { code, stderr } = await host.sh(script);
  expect(stderr).toMatch(expected);
  expect(code).toBe(0);
  expect(host.rows()).toHaveLength(1);
});

rareTest("a while read loop gets every line", async () => {
  using host = station();
  const loop = 'while read -r to; do outbox enqueue --quiet --kind any --to "$to"; done < in';
  await host.sh(`printf 'a\\nb\\nc\\n' > in; ${loop}`);
  expect(host.rows().map((row) => row.deliver_to)).toEqual(["a", "b", "c"]);
});
