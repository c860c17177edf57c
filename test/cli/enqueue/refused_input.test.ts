/** Input that `enqueue` refuses because of its size or its expiry, and the titles of a batch. */
import { expect } from "bun:test";
import { existsSync } from "node:fs";
import { runCommandLine } from "../../../src/cli/command_line.ts";
import { T0 } from "../../support/basics.ts";
import { clockAt } from "../../support/clocks.ts";
import { ioIn } from "../../support/in_process.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const ENQUEUE = ["enqueue", "--kind", "k", "--to", "d", "--quiet"];
const BATCH = [...ENQUEUE, "--batch", "-"];
const YEAR_2000 = 946_684_800;
const MIB = 1_048_576;

testMatrix(1, ["3600", "0", "@60", "1970-06-01", "86400000", String(YEAR_2000 - 1)])(
  "--expires-at %s is refused, without a warning",
  async (time) => {
    using home = new Workstation();
    const stderr = /^outbox: --expires-at is in the year 19\d\d, .*--expires-in.*\n$/;
    const clock = clockAt(T0);
    await home.runInProcess([...ENQUEUE, "--expires-at", time], { code: 2, stderr }, { clock });
    expect(existsSync(home.database)).toBe(false);
  },
);

rareTest.each([3600, 0.5, "3600"])("a batch with the expiry %p is refused", async (expires_at) => {
  using home = new Workstation();
  const stdin = JSON.stringify([{}, { expires_at }]);
  const stderr = /^outbox: batch line 1, item 2: expires_at is in the year 1970, .*"in 1h".*\n$/;
  await home.runInProcess(BATCH, { code: 65, stderr }, { stdin, clock: clockAt(T0) });
  expect(existsSync(home.database)).toBe(false);
});

rareTest.each([
  [`enqueue --kind k --to d --expires-at ${YEAR_2000}`, T0, YEAR_2000],
  ["enqueue --kind k --to d --expires-in 1h", 60, 3_660],
  ["enqueue --kind k --to d --expires-at @3600", 60, 3_600],
  ["revive seat --reset-epoch @60 --ttl 1h", T0, 3_660],
])("%s is stored when the clock shows %d", async (line, now, expires_at) => {
  using home = new Workstation();
  await home.runInProcess(line.split(" "), { stdout: /./, stderr: /^/ }, { clock: clockAt(now) });
  expect(home.rows()).toMatchObject([{ expires_at }]);
});

testMatrix(1, [
  [{ title: "Disk", text: "full" }, [], { text: "full", title: "Disk" }],
  [{ title: "Disk" }, [], { text: "", title: "Disk" }],
  [{ title: "Disk" }, ["--text", "flag"], { text: "flag", title: "Disk" }],
  [{ title: "Disk", text: "own" }, ["--body", "{}"], { text: "own", title: "Disk" }],
  [{ title: "", text: "full" }, [], { text: "full" }],
])("a batch takes %j with the flags %j", async (line, flags, body) => {
  using home = new Workstation();
  await home.runInProcess([...BATCH, ...flags], {}, { stdin: JSON.stringify(line) });
  expect(JSON.parse(home.row(1).payload).body).toEqual(body);
});

rareTest.each([
  [{ title: "Disk", body: {} }, [], /line 1: title cannot be combined with body/],
  [{ title: "Disk" }, ["--body", "{}"], /line 1: title cannot be combined with --body/],
  [{ title: 7 }, [], /line 1: title must be a string/],
])("a batch refuses %j with the flags %j", async (line, flags, stderr) => {
  using home = new Workstation();
  const stdin = JSON.stringify(line);
  await home.runInProcess([...BATCH, ...flags], { code: 65, stderr }, { stdin });
});

testMatrix(1, [
  ["on a line", '{}\n{"body":{"rows":[', "{},", "line 2"],
  ["in an array", '[{},{"body":{"rows":[', "{},", "line 1, item 2"],
  ["pretty-printed", '{\n  "body": {\n  "rows": [', "\n    {},", "line 1"],
  ["with a long text", '{"text":"', "x", "line 1"],
  ["with many escapes", '{"text":"', "\\u00e9", "line 1"],
  ["with many line breaks", '{"text":"\\', "\n", "line 1"],
])("an endless object %s is refused by its size", async (_, start, part, position) => {
  using home = new Workstation();
  const piece = Buffer.from(part.repeat(10_000));
  const said: string[] = [];
  let bytes = 0;
  const code = await runCommandLine(BATCH, {
    ...ioIn({ cwd: home.home, env: home.env() }),
    err: (line) => void said.push(line),
    async *stdin() {
      yield Buffer.from(start);
      for (; bytes < 10 * MIB; bytes += piece.length) yield piece;
    },
  });
  expect(said.join()).toMatch(new RegExp(`${position}: the object is larger .*limits.payload`));
  expect(code).toBe(65);
  expect(bytes).toBeLessThan(7 * MIB);
});

rareTest("each object of a batch may have the largest body, however it is escaped", async () => {
  using home = new Workstation().settings({ limits: { payload: "2MiB" } });
  const length = 2 * MIB - '{"text":""}'.length;
  const to = "d".repeat(8_192);
  const lines = ["<", "\\u003c"].map((char) => `{"to":"${to}","text":"${char.repeat(length)}"}`);
  await home.runInProcess(BATCH, {}, { stdin: lines.join("\n") });
  expect(home.rows()).toHaveLength(2);
});

test("--to can be given 1,000 times, and no more", async () => {
  using home = new Workstation();
  const others = Array.from({ length: 999 }, (_, n) => `--to=d${n}`);
  const stderr = /^outbox: --to .*1001 .*1000.*--batch/;
  await home.runInProcess([...ENQUEUE, ...others, "--to=last"], { code: 2, stderr });
  await home.runInProcess([...ENQUEUE, ...others]);
  expect(home.rows()).toHaveLength(1_000);
});
