/** One page covers the whole library. `npm run docs` keeps its signatures current. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { readLibraryApi } from "../../scripts/docs/api.ts";
import * as library from "../../src/index.ts";
import { textOf } from "./pages.ts";

const PAGE = textOf("docs/reference/library.md");
const { calls, types } = await readLibraryApi();

/** Returns the text from a heading to the next one. */
function sectionOf(heading: string): string {
  const sections = PAGE.split(/^#{1,3} /m);
  return sections.find((text) => text.startsWith(`${heading}\n`)) ?? "";
}

/** Returns the names in the first column of a section's tables. */
function rowsOf(heading: string): string[] {
  const cells = sectionOf(heading).match(/^\| `[^|]+/gm) ?? [];
  return cells.flatMap((cell) => cell.split("`").filter((_, at) => at % 2 === 1));
}

function namesIn(object: object, prefix = ""): string[] {
  return Object.entries(object).flatMap(([key, value]) =>
    key === "inbox" ? namesIn(value as object, `${prefix}inbox.`) : prefix + key,
  );
}

const FIELDS = ["outbox.kinds", "outbox.outboxParts"];

const headingsOf = (page: string): string[] => page.match(/(?<=^### ).+/gm) ?? [];

test("the reference has one heading for each export and method, and for nothing else", async () => {
  using db = new Database(":memory:");
  const outbox = new library.OutboxClient(db);
  await outbox.install();
  const worker = outbox.work({ ship() {} });
  await worker.stop();
  const names = [
    ...namesIn(library),
    ...namesIn(outbox, "outbox.").filter((name) => !FIELDS.includes(name)),
    ...namesIn(worker, "worker."),
    ...namesIn(outbox.forTenant("acme"), "tenant."),
  ].toSorted();
  expect(headingsOf(PAGE).toSorted()).toEqual(names);
  const [contents = ""] = PAGE.split("\n## ");
  expect(headingsOf(PAGE).filter((name) => !contents.includes(`[\`${name}\`](#`))).toEqual([]);
  const hasSignature = (name: string): boolean =>
    calls.has(name) && sectionOf(name).includes(`<!-- ${name} -->`);
  expect(names.filter((name) => !hasSignature(name))).toEqual(["SQLITE_TABLES", "worker.done"]);
});

test("the reference lists each exported type once", () => {
  expect(rowsOf("Types").toSorted()).toEqual([...types.keys()].toSorted());
});

test.each([
  ["AckOutcome", "outbox.ack"],
  ["Answer", "outbox.enqueue"],
  ["Attempt", "outbox.attempts"],
  ["Changed", "Changing messages"],
  ["ErrorKind", "Errors"],
  ["Filter", "Filters"],
  ["Hold", "outbox.holds"],
  ["KindCounts", "outbox.count"],
  ["KindOptions", "Kinds"],
  ["Metrics", "outbox.stats"],
  ["OpenCircuit", "outbox.circuits"],
  ["OperatorOptions", "Changing messages"],
  ["OutboxErrorOptions", "OutboxError"],
  ["OutboxOptions", "OutboxClient"],
  ["RevivalOptions", "outbox.revive"],
  ["WebhookTarget", "webhook"],
  ["WorkCounts", "worker.done"],
  ["WorkOptions", "outbox.work"],
])("each field or value of %s is explained under %s", (type, heading) => {
  const members = (types.get(type) ?? []).map((member) => member.replaceAll('"', ""));
  expect(members).not.toBeEmpty();
  expect(members.filter((member) => !rowsOf(heading).includes(member))).toEqual([]);
});

test.each([
  ["DrainOptions", "WorkOptions", "outbox.drain"],
  ["OutboxListFilter", "Filter", "outbox.list"],
  ["OutboxRetryOptions", "OperatorOptions", "outbox.retry"],
])("the fields that %s adds to %s are explained under %s, and no others", (type, base, heading) => {
  const added = new Set(types.get(type)).difference(new Set(types.get(base)));
  expect(added).not.toBeEmpty();
  expect(new Set(rowsOf(heading))).toEqual(added);
});
