/** A wrong guess at a filter names whole commands, and each of them works. */
import { afterAll, expect, test } from "bun:test";
import { Shop, suggested } from "../two_sources.ts";

/** 1 is delivered, 2 a dead letter, 3 failing, 4 scheduled and 5 cancelled. */
async function mixed(): Promise<Shop> {
  const shop = await Shop.on("SQLite");
  const later = { kind: "report", deliver_to: "my erp", not_before: 4_000_000_000 };
  await shop.add([{}, { deliver_to: "bad" }, { deliver_to: "down" }, later, later]);
  await shop.add([{ deliver_to: "local" }], "--source default");
  await shop.runLine("run --once");
  await shop.runLine("cancel shop:5");
  return shop;
}

const shop = await mixed();
afterAll(() => shop[Symbol.asyncDispose]());

test.each<[string, number[][]]>([
  ["--status failed", [[3], [2]]],
  ["--status ERRORS", [[3], [2]]],
  ["--status faild", [[3], [2]]],
  ["--reason failed", [[3], [2]]],
  ["--status failed --to down", [[3], []]],
  ["--status failed --status cancelled", [[2, 5]]],
  ["--status retrying", [[3]]],
  ["--status waiting", [[3, 4]]],
  ["--status queued", [[3, 4]]],
  ["--status sent", [[1]]],
  ["--status running", [[]]],
  ["--status dead-letter", [[2]]],
  ["--status canceled", [[5]]],
  ["--status scheduled", [[4]]],
  ["--status delivered,dead", [[1, 2]]],
  ["--status rejected", [[2]]],
  ["--reason dead", [[2]]],
  ["--reason dispatch.dead_letter.rejected", [[2]]],
])("ls %s", async (flags, selected) => {
  const { code, stderr } = await shop.sh(`outbox ls ${flags} --source shop --oldest --json`);
  const lists = [];
  for (const line of suggested(stderr))
    lists.push(Array.from((await shop.paste(line)).matchAll(/"seq":(\d+)/g), ([, n]) => Number(n)));
  expect({ code, lists }).toEqual({ code: 2, lists: selected });
});

test.each([
  ["failed", /did you mean --failing or --status dead_letter\? Usage: /],
  ["failed bad", /did you mean --failing or --status dead_letter\? Usage: /],
  ["dead letters", /did you mean --status dead_letter\? Usage: /],
  ...["'my erp'", "report", "shop", "nothing"].map(
    (word) => [word, /filters such as --to, --kind and --search; usage: /] as const,
  ),
])("ls %s names filters, and makes no value of the word", async (words, hint) => {
  const text = await shop.runLine(`ls ${words}`, { code: 2 });
  expect(text).toMatch(hint);
  expect(text.replace(/^.*? is not a message ID/, "")).not.toMatch(
    /bad|my erp|report|shop|nothing/,
  );
});

test("a terminal gets a line for each command", async () => {
  const terminal = { stderr: true };
  expect(await shop.runLine("ls --status failed", { code: 2, terminal })).toBe(
    'outbox: invalid --status "failed"\n' +
      "    Still being retried:  outbox ls --failing\n" +
      "    Dead letters:         outbox ls --status dead_letter",
  );
  expect(await shop.runLine("ls --status xyzzy", { code: 2 })).toContain("use one of pending, ");
});

test.each<[string, RegExp[]]>([
  ["retry --status failed", [/^1 message /, /^1 message /]],
  ["cancel --status failed", [/^1 message cancelled/]],
  ["purge --status failed --dry-run", [/would be purged: 1 pending/, /purged: 1 dead_letter/]],
  ["move --status error --into default", [/^1 message moved/]],
  ["cancel --status held", [/^$/]],
  ["ls --status held", [/shop:4 .*\nshop:3 /, /^$/]],
])("%s names only what the command accepts", async (line, outputs) => {
  await using own = await mixed();
  const lines = suggested(await own.runLine(`${line} --source shop`, { code: 2 }));
  const printed = [];
  for (const each of lines) printed.push(await own.paste(each));
  expect(printed).toEqual(outputs.map((output) => expect.stringMatching(output)));
});

test("a status that the command refuses is not suggested", async () => {
  const text = await shop.runLine("cancel --status sent", { code: 2 });
  expect(text).toMatch(/"sent"; --status delivered: only .* can be cancelled/);
  expect(suggested(text)).toEqual([]);
});

test("retry --status sent leads to the pipe that sends copies", async () => {
  await using own = await mixed();
  const [retry = ""] = suggested(
    await own.runLine("retry --status sent --source shop", { code: 2 }),
  );
  await own.paste(retry);
  expect(await own.listField("status", "--to me")).toEqual(["delivered", "pending"]);
});
