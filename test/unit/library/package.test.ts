/** The entry point for Node. test/install covers the installed package. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import * as library from "../../../src/index.ts";

const ROOT = join(import.meta.dir, "../../..");

test("a program in Node is told where to go, whatever it imports", async () => {
  const file = join(ROOT, "src/needs_bun.cjs");
  const names = (await Bun.file(file).text()).matchAll(/exports\.(\w+)/g);
  expect(new Set([...names].map((match) => match[1] ?? ""))).toEqual(new Set(Object.keys(library)));
  expect(import(file)).rejects.toThrow("INSERT INTO dispatch_enqueue");
});
