/** A text or a time in the other command's form gets the line of `send` to paste. */
import { expect } from "bun:test";
import { withBody } from "../../../src/core/envelope.ts";
import { RECORDING } from "../../support/engine_home.ts";
import { rareTest, testMatrix } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

testMatrix(2, [
  [
    `enqueue "it's done" --now --quiet --to ops`,
    { deliver_to: "ops", body: { text: "it's done" } },
  ],
  ["enqueue --at 2999-01-01 --text 'a b'", { status: "pending", body: { text: "a b" } }],
  ["enqueue '-5 C' --kind k --title T", { kind: "k", body: { text: "-5 C", title: "T" } }],
  ["enqueue --delay 1h tea", { status: "pending", body: { text: "tea" } }],
  ["send --text=-v", { status: "delivered", body: { text: "-v" } }],
  ["send -m hi --not-before 2999-01-01", { status: "pending", body: { text: "hi" } }],
  ["notify hi", { status: "delivered", body: { text: "hi" } }],
  ["push hi --to=-100", { deliver_to: "-100", body: { text: "hi" } }],
])("the hint for %s can be pasted", async (line, message) => {
  using home = new Workstation().settings({ dispatch: RECORDING });
  const { code, stderr } = await home.sh(`outbox ${line}`);
  const [, offered = "false"] = /[Tt]ry: (outbox send .*)\n$/.exec(stderr) ?? [];
  expect([code, await home.sh(offered)]).toEqual([2, { code: 0, stdout: "", stderr: "" }]);
  expect(home.rows().map(withBody)).toMatchObject([message]);
});

rareTest.each([
  ["enqueue --dedup-key k hello", "goes after --text"],
  ["enqueue --at 9am --text hi --dedup-key k", "--not-before"],
  ["enqueue --text disk is full", "put plain quotes"],
  ["notify 5 --to", "--to"],
  ["remind 5m tea", "send --in DURATION"],
  ["send hi --dedup-key k", "is a flag of enqueue"],
  ["send hi --dedup-key k --throttle 1h", "--dedup-key and --dedup-window are flags of enqueue"],
  ["send hi --every 1d", "outbox config edit"],
  ["send --subject T hi", "--title"],
  ["jobs rm sync", "jobs forget NAME"],
  ["jobs log sync", "outbox show REPORT"],
  ["send rsync -av failed", "put quotes around"],
  ["send --file report", "outbox send < FILE"],
])("%s is offered no line that would drop a part of it", async (line, hint) => {
  using home = new Workstation();
  const text = await home.runLine(line, { code: 2 });
  expect(text).toContain(hint);
  expect(text).not.toMatch(/ry: outbox send/);
});
