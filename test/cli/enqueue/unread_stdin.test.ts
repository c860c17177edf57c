/**
 * `enqueue` refuses to drop input that was connected for it, stores an alarm whose stdin belongs to
 * another command, and never touches that stdin. test/system/unread_stdin.test.ts has other shells,
 * cron and sshd.
 */
import { expect } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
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

/** Without /proc, outbox cannot tell who connected stdin. */
const IS_LINUX = process.platform === "linux";
const REFUSED = IS_LINUX ? "refused" : "warned";
/** A program that stays the parent of its command. */
const WRAPPER = IS_LINUX ? "timeout 60" : "/usr/bin/time -o /dev/null";

testMatrix(3, [
  ["--kind any --to me --title Disk", REFUSED],
  ["--kind any --to me --text ''", "stored"],
  ["--kind envelope --to me", REFUSED],
  ["--kind any --to me --now", REFUSED],
  ["--kind elsewhere --to me", REFUSED],
  ["--kind hook --to me", REFUSED],
  ["--kind any --to me --body {}", "stored"],
])("enqueue %s at the end of a pipeline is %s", async (flags, outcome) => {
  using home = station();
  expectOutcome(home, await home.sh(pipeline(`outbox enqueue --quiet ${flags}`)), outcome);
});

test("a pipeline whose command has printed nothing yet is refused", async () => {
  using home = station();
  expectOutcome(home, await home.sh(slowPipeline(ALARM)), IS_LINUX ? "refused" : "stored");
});

test("a while read loop stores an alarm for every line", async () => {
  using home = station();
  const enqueue = `outbox enqueue --quiet --kind any --to "$to" --title down`;
  const { code, stderr } = await home.sh(`while read -r to; do false || ${enqueue}; done < in`);
  // At the last line, nothing is left unread.
  expect([code, stderr]).toEqual([0, expect.stringMatching(NOT_READ)]);
  expect(home.rows().map((row) => row.deliver_to)).toEqual(["a", "b"]);
});

rareTest.each(
  [
    ["a wrapper", pipeline(`${WRAPPER} ${ALARM}`)],
    ["nested wrappers", pipeline(`env A=1 nice timeout 60 flock lock ${ALARM}`)],
    ["the npm launcher", pipeline(`${BINARY.replace(/dist\/outbox$/, "bin/")}${ALARM}`)],
    ["a redirected file", `bash -c '${ALARM} < in; exit $?'`],
    ["a file without a size", `bash -c '${ALARM} < /proc/uptime; exit $?'`],
    ["a here-string", `bash -c '${ALARM} <<< full; exit $?'`],
  ].filter(() => IS_LINUX),
)("the input is refused with %s", async (_, script) => {
  using home = station();
  expectOutcome(home, await home.sh(script), "refused");
});

rareTest.each([
  ["a loop behind a pipe", `cat in | while read -r _; do ${ALARM}; break; done`],
  ["a wrapper in a loop", `cat in | while read -r _; do ${WRAPPER} ${ALARM}; break; done`],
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
  ["a pipeline", pipeline(ALARM), REFUSED],
])("in a delivery command, enqueue with %s", async (_, script, outcome) => {
  const line = `{ ${script.replaceAll("outbox ", `"${BINARY}" `)}; } 2> said; echo $? > code`;
  using home = station({ first: { notify_template: sh(line) } });
  await home.runLine("enqueue --kind first --to me --now");
  home.sql("DELETE FROM dispatch_outbox WHERE kind = 'first'");
  const stderr = readFileSync(home.file("said"), "utf8");
  expectOutcome(home, { code: Number(home.lines("code")[0]), stderr }, outcome);
});

rareTest.each([
  ["refuses a pipeline", pipeline(ALARM), IS_LINUX ? 2 : 0],
  ["stores the alarm of a loop", `while read -r _; do ${ALARM} || exit; done < in`, 0],
])("with a mistake in the settings, enqueue %s", async (_, script, code) => {
  using home = station().settingsText("dispatch: { stdin text }");
  expect(await home.sh(script)).toMatchObject({ code });
  expect(existsSync(home.database)).toBe(code === 0);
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
