/** `defaults` in the settings, and the short names `to` and `text` in a batch. */
import { expect, test } from "bun:test";
import { Workstation } from "../../support/workstation.ts";

const DEFAULTS = { defaults: { kind: "note", to: "me" } };

async function addresses(host: Workstation): Promise<string[]> {
  const rows = await host.jsonInProcess(["ls", "--oldest"], { stderr: /^/ });
  return rows.map((row) => `${String(row["kind"])} to ${String(row["deliver_to"])}`);
}

test.each(["init", "init --tmux"])("after %s, a text alone arrives", async (init) => {
  using host = new Workstation();
  await host.runLine(init);
  await host.run(["enqueue", "--text", "hi"], { stdout: /^[\da-f]{32}\n$/ });
  await host.runLine("run --once");
  await host.runLine("enqueue --text now --now");
  expect(host.lines("messages.txt")).toEqual(["hi", "now"]);
  expect(await host.runLine("config show")).toMatch(/defaults\.kind +note.*\ndefaults\.to +me/);
});

test("flags replace the defaults, and the default kind selects the route's options", async () => {
  using host = new Workstation().settings({
    ...DEFAULTS,
    dispatch: { notify_template: ["true"], routes: { note: { max_attempts: 2 } } },
  });
  for (const flags of ["--text hi", "--kind k", "--to a --to b"])
    await host.runLine(`enqueue ${flags}`);
  expect(await addresses(host)).toEqual(["note to me", "k to me", "note to a", "note to b"]);
  expect(await host.listField("max_attempts")).toEqual([2, 8, 2, 2]);
  await host.runLine("enqueue --text hi --db other.db");
  expect(await host.listField("kind", "--db other.db")).toEqual(["note"]);
});

test.each([
  [{}, "--text hi", "enqueue requires --kind and --to; "],
  [{ defaults: { kind: "note" } }, "--text hi", "enqueue requires --to; "],
  [{ defaults: { to: "me" } }, "--text hi", "enqueue requires --kind; "],
  [DEFAULTS, "--text hi --to=", "--to cannot be empty"],
  [DEFAULTS, "--text hi --kind=", "--kind cannot be empty"],
  [DEFAULTS, "--quiet", "enqueue requires a message; "],
])("with %j, %s is refused", async (settings, flags, error) => {
  using host = new Workstation().settings(settings);
  expect(await host.runLine(`enqueue ${flags}`, { code: 2 })).toContain(error);
});

test("an invalid default is blamed on the settings", async () => {
  using host = new Workstation().settings({ defaults: { kind: "note", to: "" } });
  expect(await host.runLine("enqueue --text hi", { code: 78 })).toContain("defaults.to is empty");
});

test("a mistake in the settings stops no enqueue", async () => {
  using host = new Workstation().settings({
    defaults: { kind: "note", to: [] },
    log: { level: "x" },
  });
  expect(await host.runLine("enqueue --to a")).toContain("runners cannot start");
  expect(await addresses(host)).toEqual(["note to a"]);
});

test("a batch accepts to and text, which replace the flags", async () => {
  using host = new Workstation();
  const stdin =
    '{"to":"a","text":"é \\"x\\""} {"text":""} {"to":null,"deliver_to":"b","text":null}';
  await host.runLine("enqueue --batch - --kind k --to c --text flag", { stdin });
  const lines = (await host.runLine("ls --export")).split("\n");
  expect(lines.map((line): unknown => JSON.parse(line))).toMatchObject([
    { deliver_to: "a", body: { text: 'é "x"' } },
    { deliver_to: "c", body: { text: "" } },
    { deliver_to: "b", body: { text: "flag" } },
  ]);
});

test.each([
  [{ kind: "k", text: "hi" }, /"to" is required.*defaults .* do not apply to a batch/],
  [{ to: "a" }, /"kind" is required.*defaults .* do not apply to a batch/],
  [{ kind: "k", to: "a", deliver_to: "a" }, /to cannot be combined with deliver_to/],
  [{ kind: "k", to: "a", text: "hi", body: {} }, /text cannot be combined with body/],
  [{ kind: "k", to: ["a", "b"] }, /: to must be a string/],
  [{ kind: "k", to: "a", text: 5 }, /: text must be a string/],
  [{ kind: "k", to: "" }, /deliver_to is empty/],
])("the batch line %j is refused", async (line, error) => {
  using host = new Workstation().settings(DEFAULTS);
  const stdin = `{"kind":"k","to":"a"}\n${JSON.stringify(line)}`;
  const said = await host.runLine("enqueue --batch -", { stdin, code: 65 });
  expect(said).toMatch(error);
  expect(said).toMatch(/batch line 2: .*nothing was stored/);
});
