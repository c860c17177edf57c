/** The reference's handler that waits for a child recovers once that child has been dead-lettered. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { TestHome } from "../support/home.ts";
import { blockWith } from "./pages.ts";

const LIBRARY = join(import.meta.dir, "../../src/index.ts");

const OUTAGE = `
const invoice = outbox.enqueue(db, "invoice", {});
async function attempted() {
  for (;;) {
    const { status, attempt } = await outbox.get(invoice.id);
    if (attempt === 1 && status !== "delivering") return status;
    await Bun.sleep(5);
  }
}
const during = await attempted();
isDown = false;
await outbox.retry(invoice.id);
console.log(during, await attempted(), (await outbox.get(invoice.id)).result);
await Promise.all([parents.stop(), children.stop()]);`;

test("the next attempt of the parent runs its dead child again", async () => {
  const { text } = blockWith("docs/reference/library.md", "// ~/shop/api/children.ts");
  const workers = text
    .slice(0, text.indexOf("const invoices ="))
    .replace('from "outbox";', `from "${LIBRARY}"; let isDown = true;`)
    .replace("() => 42", '() => (isDown ? Promise.reject(new Permanent("down")) : 42)');

  using place = new TestHome();
  const file = join(place.home, "children.ts");
  await Bun.write(file, workers + OUTAGE);
  expect(await Bun.$`${process.execPath} ${file}`.text()).toBe("pending delivered 42 EUR\n");
});
