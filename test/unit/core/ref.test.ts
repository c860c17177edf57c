import { expect, test } from "bun:test";
import { commandFor, commandIn, readRef, refOf } from "../../../src/core/ref.ts";

const ID = "01a228dedfd875f7b1de4aacb20abf48";

test.each([
  ["417", { source: null, ref: { seq: 417 } }],
  [ID, { source: null, ref: { id: ID } }],
  ["shop:417", { source: "shop", ref: { seq: 417 } }],
  [`shop:${ID}`, { source: "shop", ref: { id: ID } }],
  ["default:1", { source: "default", ref: { seq: 1 } }],
  ["shop:", { source: "shop", ref: null }],
  ["shop:shop:1", { source: "shop", ref: null }],
  [":1", { source: null, ref: null }],
  ["shop:1\n", { source: "shop", ref: null }],
  ["", { source: null, ref: null }],
])("readRef() reads %p", (text, given) => expect(readRef(text)).toEqual(given));

test("a message is named with its source, and a command for it has the flags that it needs", () => {
  const shop = { source: "shop", flags: "" };
  const unnamed = { source: null, flags: " --db '/srv/my shop.db'" };
  expect([shop, unnamed].map((naming) => refOf(417, naming))).toEqual(["shop:417", "417"]);
  expect([shop, unnamed].map((naming) => commandFor("retry", 417, naming))).toEqual([
    "outbox retry shop:417",
    "outbox retry 417 --db '/srv/my shop.db'",
  ]);
  expect([shop, unnamed].map((naming) => commandIn("hold", naming))).toEqual([
    "outbox hold --source shop",
    "outbox hold --db '/srv/my shop.db'",
  ]);
});
