/**
 * `enqueue` stores a message whatever its stdin is, warns of unread data, and never touches that
 * data. test/system/stdin.test.ts has other shells, cron and sshd.
 */
import { expect } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { onTerminal } from "../../../scripts/docs/terminal.ts";
import { BINARY } from "../../support/home.ts";
import { sh, Workstation } from "../../support/workstation.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { ALARM, expectOutcome, NOT_READ, pipeline, slowPipeline } from "./stdin.ts";

function station(routes: object = {}) {
  const home = new Workstation().settings({
    dispatch: {
      notify_template: ["true"],
      stdin: "text",
      routes: {
        envelope: { notify_template: ["true"] },
        elsewhere: null,
        hook: { http: { url: "http://127.0.0.1:1/hook" } },
        ...routes,
      },
    },
  });
  writeFileSync(home.file("in"), "a\nb\n");
  return home;
}

testMatrix(3, [
  ["--kind any --to me --title Disk", "warned"],
  ["--kind any --to me --text ''", "stored"],
  ["--kind envelope --to me", "warned"],
  ["--kind any --to me --now", "warned"],
  ["--kind elsewhere --to me", "warned"],
  ["--kind hook --to me", "warned"],
  ["--kind any --to me --body {}", "stored"],
])("enqueue %s at the end of a pipeline is %s", async (flags, outcome) => {
  using home = station();
  expectOutcome(home, await home.sh(pipeline(`outbox enqueue --quiet ${flags}`)), outcome);
});

test("a pipe that is still empty gets a warning only on a terminal", async () => {
  using home = station();
  expectOutcome(home, await home.sh(slowPipeline(ALARM)), "stored");
  const env = home.env({ PATH: `${dirname(BINARY)}:/usr/bin:/bin` });
  const { text } = await onTerminal(`rm sync; ${slowPipeline(ALARM)}`, home.home, env);
  expect(text).toContain("stdin is not read");
});

test("a while read loop stores an alarm for every line", async () => {
  using home = station();
  const enqueue = `outbox enqueue --quiet --kind any --to "$to" --title down`;
  const { code, stderr } = await home.sh(`while read -r to; do false || ${enqueue}; done < in`);
  // At the last line, nothing is left unread.
  expect([code, stderr]).toEqual([0, expect.stringMatching(NOT_READ)]);
  expect(home.rows().map((row) => row.deliver_to)).toEqual(["a", "b"]);
});

rareTest.each([
  ["a redirected file", `${ALARM} < in`],
  ["a here-string", `bash -c '${ALARM} <<< full; exit $?'`],
  ["the end of a subshell behind a pipe", pipeline(`sh -c 'false || ${ALARM}'`)],
  ["a loop behind a pipe", `cat in | while read -r _; do ${ALARM}; break; done`],
  ["a group", `cat in | { read -r _; ${ALARM}; exit $?; }`],
  ["a subshell that has read a line", `bash -c '(read -r _; exec ${ALARM}) < in; exit $?'`],
  ["a script that runs its arguments", pipeline(`sh -c 'read -r _; "$@"; :' sh ${ALARM}`)],
  ["a piped script", `printf 'false || ${ALARM}\\n# end' > in; cat in | bash`],
])("the alarm of %s is stored with a warning", async (_, script) => {
  using home = station();
  expectOutcome(home, await home.sh(script), "warned");
});

rareTest.each([
  ["a closed, empty pipe", `true | { cat; exec ${ALARM}; }`],
  ["a silent pipe that the script inherits", slowPipeline(`sh -c '${ALARM}; exit $?'`)],
  ["an empty file", `: > in; ${ALARM} < in`],
  ["a file that was read to its end", `{ cat > /dev/null; ${ALARM}; } < in`],
  ["/dev/null", `${ALARM} < /dev/null`],
  ["/dev/zero", `${ALARM} < /dev/zero`],
  ["a directory", `${ALARM} < .`],
  ["a closed descriptor", `${ALARM} <&-`],
])("the message is stored silently if stdin is %s", async (_, script) => {
  using home = station();
  expectOutcome(home, await home.sh(script), "stored");
});

rareTest("the check leaves the data in the pipe", async () => {
  using home = station();
  const script = pipeline(`sh -c '${ALARM}; cat'`);
  expect(await home.sh(script)).toMatchObject({ stdout: "a\nb\n" });
});

rareTest("the message of a program that feeds stdin is stored with a warning", async () => {
  using home = station();
  const result = await home.runUnchecked(ALARM.split(" ").slice(1), { stdin: "full" });
  expectOutcome(home, result, "warned");
});

testMatrix(1, [
  ["its own stdin", ALARM, "stored"],
  ["its own stdin through inbox run", `outbox inbox run -- ${ALARM}`, "stored"],
  ["a pipeline", pipeline(ALARM), "warned"],
])("in a delivery command, enqueue with %s", async (_, script, outcome) => {
  const line = `{ ${script.replaceAll("outbox ", `"${BINARY}" `)}; } 2> said; echo $? > code`;
  using home = station({ first: { notify_template: sh(line) } });
  await home.runLine("enqueue --kind first --to me --now");
  home.sql("DELETE FROM dispatch_outbox WHERE kind = 'first'");
  const stderr = readFileSync(home.file("said"), "utf8");
  expectOutcome(home, { code: Number(home.lines("code")[0]), stderr }, outcome);
});

rareTest("with a mistake in the settings, the alarm of a pipeline is stored too", async () => {
  using home = station().settingsText("dispatch: { stdin text }");
  expect(await home.sh(pipeline(ALARM))).toMatchObject({ code: 0 });
  expect(home.rows()).toHaveLength(1);
});

testMatrix(1, [
  ["--text-file", "rest", { text: "rest" }],
  ["--body-file", '{"n":1}', { n: 1 }],
  ["--batch", '{"body":{"n":1}}', { n: 1 }],
])("%s - reads a redirected file from its current offset", async (flag, rest, body) => {
  using home = station();
  writeFileSync(home.file("in"), `header\n${rest}`);
  const enqueue = `outbox enqueue --quiet --kind any --to me ${flag} -`;
  const result = await home.sh(`{ read -r _; ${enqueue}; cat; } < in`);
  expect(result).toEqual({ code: 0, stdout: "", stderr: "" });
  expect(home.rows().map(({ payload }) => JSON.parse(payload).body)).toEqual([body]);
});
