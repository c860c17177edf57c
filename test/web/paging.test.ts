/** A search that stops early neither loses messages nor changes their order. */
import { expect, test } from "bun:test";
import { type PageEntry, pageOf, Cursor } from "../../src/web/views/paging.ts";

function entry(source: string, seq: number, createdAt: number, isReached = true): PageEntry {
  const shown = isReached ? { ref: `${source}:${seq}` } : null;
  return { naming: { source, flags: "" }, row: { seq }, createdAt, shown } as PageEntry;
}

test("a page ends where the search of one source stopped, and the next goes on there", async () => {
  const stopped = [entry("a", 900, 9), entry("a", 500, 5, false)];
  const whole = [entry("b", 2, 7), entry("b", 1, 3)];
  expect(await pageOf([stopped, whole], new Cursor("away:7"))).toMatchObject({
    rows: [{ ref: "a:900" }, { ref: "b:2" }],
    next: "away:7,a:501,b:2",
  });
});
