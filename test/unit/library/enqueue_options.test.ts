/** The table of enqueue options in the manual. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import { OutboxClient, type OutboxError } from "../../../src/index.ts";
import { textOf } from "../../docs/pages.ts";

test("docs/reference/enqueue.md lists exactly the options that enqueue accepts", async () => {
  const [table = ""] = /^\| Field \|[^]*?\n\n/m.exec(textOf("docs/reference/enqueue.md")) ?? [];
  const documented = table
    .split("\n")
    .filter((row) => !row.endsWith("| SQL |"))
    .flatMap((row) => row.split("|")[1]?.match(/\w+(?=`)/g) ?? []);
  using db = new Database(":memory:");
  const hint = await Promise.try(() =>
    new OutboxClient(db).enqueue(db, "k", {}, { typo: 1 } as object),
  )
    .then(() => "")
    .catch((error: OutboxError) => error.hint);
  const accepted = hint.replace("valid fields: ", "").split(", ");
  expect(documented.toSorted()).toEqual(accepted.toSorted());
});
