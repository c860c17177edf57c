/** Text, JSON, times and ids in the forms that other programs produce. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommandLine } from "../../../src/cli/command_line.ts";
import { clockAt } from "../../support/clocks.ts";
import { T0 } from "../../support/basics.ts";
import { ioIn } from "../../support/in_process.ts";
import { TestHome } from "../../support/home.ts";

const ENQUEUE = ["enqueue", "--kind", "k", "--to", "d", "--quiet"];
const BATCH = [...ENQUEUE, "--batch", "-"];
const TEXT = "payload ->> '$.body.text'";

function stored(place: TestHome, columns: string): unknown[] {
  using db = new Database(place.database);
  return db.query(`SELECT ${columns} FROM dispatch_outbox ORDER BY seq`).values().flat();
}

test.each<[string[], string, Uint8Array | string, RegExp | string]>([
  [["--text-file", "-"], "caf\ufffd", Buffer.from("café", "latin1"), /replaced/],
  [["--text-file", "-"], "café", "\ufeffcafé", ""],
  [["--text-file", "-"], "a real \ufffd", "a real \ufffd", ""],
  [["--text-file", "-"], "./a b\0./c\0", "./a b\0./c\0", ""],
  [["--text-file", "-"], "a hole\0\0\0\0in a log", "a hole\0\0\0\0in a log", ""],
  [["--text", "caf\ufffd"], "caf\ufffd", "", /replaced/],
  [["--text", "--- FAIL: TestX"], "--- FAIL: TestX", "", ""],
  [["--text", "-bash: x: not found"], "-bash: x: not found", "", ""],
  [["--body-file", "-"], "é", '\ufeff{\r\n"text":"é"\r\n}\r\n', ""],
])("%j stores the text %p", async (flags, text, stdin, stderr) => {
  using place = new TestHome();
  await place.runInProcess([...ENQUEUE, ...flags], { stderr }, { stdin });
  expect(stored(place, TEXT)).toEqual([text]);
});

test("--text - is refused, and --text=- is the text", async () => {
  using place = new TestHome();
  const refusal = { code: 2, stderr: /--text-file -.*--text=-/ };
  await place.run([...ENQUEUE, "--text", "-"], refusal, { stdin: "log" });
  await place.runInProcess([...ENQUEUE, "--text", "-"], refusal);
  await place.runInProcess(["test", "me", "--text", "-"], { code: 2, stderr: /\$\(cat\)/ });
  await place.run([...ENQUEUE, "--text=-"], {}, { stdin: "log" });
  expect(stored(place, TEXT)).toEqual(["-"]);
});

test("a text with NUL is delivered as an argument", async () => {
  using place = new TestHome();
  const settings = 'dispatch: {notify_template: [test, "{text}", "=", "a\\uFFFDb"]}';
  writeFileSync(join(place.home, "s.yaml"), settings, { mode: 0o600 });
  await place.runUnchecked([...ENQUEUE, "--config=s.yaml", "--now", "--text-file=-"], {
    stdin: "a\0b",
  });
  expect(stored(place, "status")).toEqual(["delivered"]);
});

test("revive accepts a negative chat ID and invalid text", async () => {
  using place = new TestHome();
  const args = ["revive", "-100123", "--reset-epoch", "now", "--quiet", "--text", "\ufffd"];
  await place.runInProcess(args, { stderr: /replaced/ });
  expect(stored(place, `deliver_to, ${TEXT}`)).toEqual(["-100123", "\ufffd"]);
});

const TEXTS = ['é"}],{', "\\"];
const OBJECTS = TEXTS.map((text) => ({ body: { text } }));
const PRETTY = OBJECTS.map((object) => JSON.stringify(object, null, 2));

test.each<[string, string | Uint8Array]>([
  ["pretty-printed objects", PRETTY.join("\n")],
  ["objects without a separator", PRETTY.join("")],
  ["an array", JSON.stringify(OBJECTS)],
  ["an array per page", `[${PRETTY.join("]\n[")}][]`],
  ["the output of jq --seq", `\u001e${PRETTY.join("\n\u001e")}`],
  ["concatenated files with byte order marks", `\ufeff${PRETTY.join("\r\n\ufeff")}`],
])("--batch reads %s, whole or byte by byte", async (_, stdin) => {
  using place = new TestHome();
  await place.runInProcess(BATCH, {}, { stdin });
  await runCommandLine(BATCH, {
    ...ioIn({ cwd: place.home, env: place.env() }),
    async *stdin() {
      for (const byte of await new Blob([stdin]).bytes()) yield Uint8Array.of(byte);
    },
  });
  expect(stored(place, TEXT)).toEqual([...TEXTS, ...TEXTS]);
});

test.each([
  ["[{},\n{}", /line 2: .*closing \]/],
  ["[{} {}]", /line 1: expected ","/],
  ["[{},]", /line 1: expected "\{"/],
  ['[{\n},\n{"kind":1}]', /line 3, item 2: kind/],
  ['{}\n{"kind":"k"\n{}', /line 2: .*closing \}/],
])("--batch locates the error in %p", async (stdin, stderr) => {
  using place = new TestHome();
  await place.runInProcess(BATCH, { code: 65, stderr }, { stdin });
});

test("--batch reads times as flags do, and warns once", async () => {
  using place = new TestHome();
  const stdin = JSON.stringify([
    { not_before: "2040-01-02", expires_at: "10am" },
    { expires_at: 204001021000, not_before: "2040-01-01 9:00 PDT" },
    { expires_at: 2209107600, not_before: "2040-01-01 10:00 PDT" },
  ]);
  await place.runInProcess(
    BATCH,
    { stderr: /^outbox: not_before "2040-01-01 9:00 PDT".*\n$/ },
    { stdin, clock: clockAt(T0) },
  );
  expect(stored(place, "expires_at")).toEqual([2209107600, 2209107600, 2209107600]);
});

test("a compact date in the past does not select today's messages", async () => {
  using place = new TestHome();
  await place.runInProcess(ENQUEUE);
  expect(await place.jsonInProcess(["ls", "--before", "202001010000"], { stderr: /^/ })).toEqual(
    [],
  );
  expect(
    await place.jsonInProcess(["ls", "--since", "202001010000"], { stderr: /^/ }),
  ).toHaveLength(1);
});
