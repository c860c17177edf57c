/**
 * The documents once more, with the python3 and the sqlite3 of this machine.
 * `scripts/suites/system.ts` runs this.
 */
import { expect, setDefaultTimeout, test } from "bun:test";
import { Database } from "bun:sqlite";
import { firstWrong } from "../docs/follow.ts";
import { blocksOf } from "../docs/markdown.ts";
import { LOCAL_PAGES, readerOf, textOf } from "../docs/pages.ts";

setDefaultTimeout(120_000);

/** test/docs.test.ts follows the other pages in the same way. */
const PAGES = LOCAL_PAGES.filter((page) =>
  blocksOf(textOf(page)).some(({ language, text }) => /python|sqlite3/.test(`${language} ${text}`)),
);

test.each(PAGES)("the examples of %s, in order, with python3 and the sqlite3 shell", (page) => {
  using reader = readerOf(page, true);
  expect(firstWrong(reader, blocksOf(textOf(page)))).toBeNull();
});

test("messages that Python, JavaScript and the sqlite3 shell enqueue are delivered", () => {
  using reader = readerOf("docs/sql.md", true);
  const blocks = blocksOf(textOf("docs/sql.md"));
  expect(firstWrong(reader, blocks)).toBeNull();
  using db = new Database(reader.path("~/shop/shop.db"), { readonly: true });
  const entered = db.query<{ body: string; status: string }, []>(
    "SELECT json(e.body) AS body, o.status FROM dispatch_enqueue e JOIN dispatch_outbox o USING (id) ORDER BY o.seq",
  );
  expect(entered.all()).toEqual(
    [8, 10, 9].map((order) => ({ body: `{"order":${order}}`, status: "delivered" })),
  );
});
