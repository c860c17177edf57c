/** A log of any length arrives with its start and its end, and kills no job. */
import { expect } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const BODY_LIMIT = 120 * 1_024;
const MARK = /\n\[… shortened from \d+ bytes …\]\n/;

/** The route takes the whole envelope as an argument, which is the strictest limit. */
function station(more = {}) {
  const notify_template = ["sh", "-c", 'printf %s "$0" > got', "{payload}"];
  return new Workstation().settings({ dispatch: { notify_template }, ...more });
}

const arrived = (home: Workstation) => JSON.parse(readFileSync(home.file("got"), "utf8")).body;

test("a long log keeps its first and its last lines, and says what its size was", async () => {
  using home = station();
  const result = await home.sh("{ seq 500000; echo 'ERROR: disk 2'; } | outbox send --title Scrub");
  expect(result).toEqual({ code: 0, stdout: "", stderr: "" });
  const [start, end] = arrived(home).text.split("\n[… shortened from 3388909 bytes …]\n");
  const whole = `${Array.from({ length: 500_000 }, (_, at) => at + 1).join("\n")}\nERROR: disk 2\n`;
  expect([whole.startsWith(start), whole.endsWith(end)]).toEqual([true, true]);
  expect(Math.min(start.length, end.length)).toBeGreaterThan(45_000);
});

rareTest.each([
  [BODY_LIMIT - 11, false],
  [BODY_LIMIT - 10, true],
  [131_071, true],
  [131_072, true],
  [131_073, true],
  [196_608, true],
])("a text of %d bytes is cut: %p", async (size, isCut) => {
  using home = station();
  await home.runLine("send", { stdin: `<${"a".repeat(size - 2)}>` });
  const { text } = arrived(home);
  expect([MARK.test(text), /^<a+>$/.test(text.replace(MARK, ""))]).toEqual([isCut, true]);
  expect(Buffer.byteLength(JSON.stringify({ text }))).toBeWithin(BODY_LIMIT - 9, BODY_LIMIT + 1);
});

rareTest.each(["日", "👩‍👩‍👧", "🇩🇪", '"\n', "\u001b", "\0\0\0"])(
  "a log of %j is cut between whole characters, and fits",
  async (unit) => {
    using home = station();
    const stdin = `${"start ".repeat(6)}x${unit.repeat(99_999)}end`;
    expect(await home.runLine("send --title T", { stdin })).toBe("");
    const { text } = arrived(home);
    const pieces = text.replace(/^(?:start )+x|end$/g, "").split(MARK);
    const stray = pieces.map((piece: string) =>
      piece.replaceAll(unit, "").replace(/^[\0"\n]+$/, ""),
    );
    expect([stray, text.endsWith(`${unit}end`)]).toEqual([["", ""], true]);
  },
);

rareTest("a smaller limit of the body applies too, also to arguments", async () => {
  using home = station({ limits: { payload: "1KiB" } });
  await home.runInProcess(["send", "--title", "T", `<${"a".repeat(5_000)}>`]);
  expect(arrived(home).text.replace(MARK, "")).toMatch(/^<a{900,}>$/);
});

rareTest("a huge title leaves a short text whole", async () => {
  using home = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  await home.runInProcess(["send", "--title", "T".repeat(BODY_LIMIT), "hi"]);
  expect(JSON.parse(home.row(1).payload).body.text).toBe("hi");
});

rareTest("a long blank input is blank only if its middle is too", async () => {
  using home = station();
  const blank = "\n".repeat(200_000);
  await home.runLine("send", { stdin: blank + blank });
  expect(existsSync(home.database)).toBe(false);
  await home.runLine("send", { stdin: `${blank}a${blank}` });
  expect(arrived(home).text).toMatch(MARK);
});

rareTest("stray bytes in a log do not keep it from arriving", async () => {
  using home = station();
  const stdin = Buffer.from(`${"a line\n".repeat(9)}caf\xe9 \0a\0b\0\n`, "latin1");
  await home.runInProcess(["send"], { stderr: /replaced invalid UTF-8/ }, { stdin });
  expect(arrived(home).text).toEndWith("caf\ufffd \0a\0b\0\n");
});

testMatrix(1, [
  ["-", 300_000],
  ["/dev/stdin", 300_000],
  // This one exceeds the limit only as JSON.
  ["-", 160_000],
])("enqueue --text-file %s lets a job of %d lines finish, and names send", async (file, lines) => {
  using home = station();
  const enqueue = `outbox enqueue --kind k --to me --text-file ${file}`;
  const { code, stderr } = await home.sh(`{ seq ${lines} && touch finished; } | ${enqueue}`);
  expect([code, existsSync(home.file("finished"))]).toEqual([65, true]);
  expect(stderr).toContain("use outbox send");
});
