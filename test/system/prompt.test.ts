/** The terminal of Linux silently drops the end of a long line. */
import { expect, test } from "bun:test";
import { ASKED, converse } from "../support/converse.ts";
import { BINARY } from "../support/home.ts";
import { Workstation } from "../support/workstation.ts";

const TELEGRAM = [BINARY, "config", "route", "telegram"];

test("an answer that the terminal has cut off is refused", async () => {
  using home = new Workstation();
  const { code, screen } = await converse(home, TELEGRAM, [[ASKED, `1:${"a".repeat(5_000)}\r5\r`]]);
  expect([code, screen.includes("too long for a terminal")]).toEqual([65, true]);
});
