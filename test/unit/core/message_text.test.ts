/** What a route sends as the text of a message: whole, cut, or replaced by its title. */
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { cutMiddle, sizeOf } from "../../../src/core/cut.ts";
import { fieldOf, fill } from "../../../src/core/http_text.ts";
import { messageOf, placeholderValue } from "../../../src/core/template.ts";

const message = (body: object) => ({
  id: "0".repeat(32),
  kind: "note",
  created_at: 0,
  payload: JSON.stringify({ body }),
});

test("a cut keeps whole characters of both ends, and as many as fit", async () => {
  const unit = fc.constantFrom("a", "é", "e\u0301", "日", "😀", "🇩🇪", "👩‍👩‍👧", "\r\n");
  const limits = fc.record({
    size: fc.integer({ min: 3, max: 90 }),
    unit: fc.constantFrom("bytes", "characters"),
  });
  await fc.assert(
    fc.property(fc.array(unit, { minLength: 91, maxLength: 120 }), limits, (units, limit) => {
      const cut = cutMiddle(units.join(""), limit);
      const [start, end] = cut.split("…");
      const starts = units.map((_, count) => units.slice(0, count).join(""));
      const ends = units.map((_, count) => units.slice(units.length - count).join(""));
      expect([starts.includes(start), ends.includes(end)]).toEqual([true, true]);

      const longer = `${start}…${ends[ends.indexOf(end) + 1]}`;
      expect(sizeOf(cut, limit.unit)).toBeLessThanOrEqual(limit.size);
      expect(sizeOf(longer, limit.unit)).toBeGreaterThan(limit.size);
      expect(sizeOf(start, limit.unit)).toBeLessThanOrEqual(limit.size / 2);
    }),
  );
});

test.each([
  [{ text: "", title: "Disk" }, "{text}", "Disk"],
  [{ text: " \n", title: "a\nb" }, "{kind} {text}", "note a b"],
  [{ text: "", title: "Disk" }, "{title} {text}", "Disk "],
  [{ text: "", title: "Disk" }, "{body.title} {text}", "Disk "],
  [{ text: "", title: "Disk" }, "{body.text}", ""],
  [{ text: "full", title: "Disk" }, "{text}", "full"],
  [{ text: "\n" }, "{text}", "\n"],
])("a request makes %j with %s into %j", (body, value, expected) => {
  const parts = value.split(/( )/).map((text) => fieldOf(text) ?? { text });
  expect(fill(parts, message(body), null).join("")).toBe(expected);
});

test("a command gets the title in place of a blank text, as an argument and on stdin", () => {
  const settings = { runnerEnv: {}, settingsEnv: {}, database: "/db", config: null };
  const command = { ...settings, template: ["mail", "{title}", "{text}"], stdin: "text" };
  const { argv, stdin } = messageOf(message({ text: "", title: "Disk" }), command);
  expect([argv, Buffer.from(stdin).toString()]).toEqual([["mail", "Disk", "Disk"], "Disk"]);
});

test.each([
  [{ text: "is\n\tfull\n", title: "Disk" }, "Disk: is full"],
  [{ text: "job failed on nas", title: "job failed" }, "job failed on nas"],
  [{ text: "", title: "Disk" }, "Disk"],
  [{ text: "" }, "note"],
  [{ text: "\u001b[31mred\u001b[0m" }, "red"],
  [{ order: 7 }, 'note: {"order":7}'],
  [{ text: "<!channel> &lt;", title: "<@U1>" }, "&lt;@U1&gt;: &lt;!channel&gt; &amp;lt;"],
  [{ text: "<".repeat(201) }, `${"&lt;".repeat(199)}…`],
])("Slack's summary of %j is %j", (body, expected) => {
  expect(placeholderValue(message(body), "slack_summary")).toBe(expected);
});
