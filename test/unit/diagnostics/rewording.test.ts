/** Decisions follow fields, so they stay the same when the words around them change. */
import { expect, test } from "bun:test";
import { wrongSettings } from "../../../src/app/status/status.ts";
import { OutboxError } from "../../../src/core/errors.ts";
import type { View } from "../../../src/diagnostics/causes.ts";
import { inShell } from "../../../src/diagnostics/fixes.ts";
import { problem } from "../../../src/diagnostics/problems.ts";
import { decode } from "../../../src/settings/contents.ts";
import { SettingsFileError } from "../../../src/settings/file_error.ts";
import { SettingsError } from "../../../src/settings/mistakes.ts";
import { ServerError } from "../../../src/store/postgres/driver.ts";
import { asOutboxError } from "../../../src/store/postgres/errors.ts";
import { shownProblem } from "../../../src/web/views/problems.ts";
import { explained, problem as errorOf } from "../settings/scratch.ts";

const VIEW: View = {
  now: 0,
  zone: { utcOffsetS: () => 0 },
  naming: { source: null, flags: "" },
  configFlag: "",
  personOf: (actor) => actor,
  shown: (deliverTo) => deliverTo,
  service: "systemd",
};

test("status takes the line of an unreadable character from the error's fields", async () => {
  const why = (error: OutboxError): string => wrongSettings(error, "none", VIEW).why;
  const real = await errorOf(() => decode(new Uint8Array([10, 10, 255]), "F"));
  expect(why(real)).toBe("Invalid settings: invalid UTF-8 (line 3)");
  const mistake = { message: "odd bytes", line: 3 };
  expect(why(new SettingsFileError("settings", "any words", "", { mistake }))).toEndWith(
    "odd bytes (line 3)",
  );
  expect(why(new OutboxError("io", "cannot read /a:1:2: gone"))).toStartWith("Cannot load");
});

test("status offers the command of a permission error, whatever its hint says", () => {
  const error = new SettingsFileError("permission", "no", "any words", { command: "chmod u+r F" });
  expect(wrongSettings(error, "none", VIEW)).toMatchObject({
    whatNext: "",
    fixes: [{ command: "chmod u+r F" }],
  });
  const plain = new OutboxError("permission", "no", "chmod will not help");
  expect(wrongSettings(plain, "none", VIEW).fixes).toEqual([]);
});

test("a typo in the settings is summarized from its fields", () => {
  const typo = { written: "a", meant: "b" };
  const mistake = { position: { line: 7, column: 1 }, message: "any words", typo };
  expect(new SettingsError("F", [mistake]).first).toBe("line 7 has a, not b");
});

test.each([
  ["dispatch:\n  timeot: 1s", "line 2 has timeot, not timeout"],
  ["timeout: 1s", "line 1 has timeout, not dispatch.timeout"],
  ["colour: 1", "colour is not a known setting (line 1)"],
  [
    "dispatch:\n  time out: 1s",
    'dispatch."time out" is not a known setting; did you mean timeout? (line 2)',
  ],
])("the first mistake of %j is summarized", (text, first) => {
  expect(explained(text).wrong?.first).toBe(first);
});

test("an outage keeps its identity when the server's words change", () => {
  const gistOf = (said: string): string | undefined =>
    asOutboxError(new ServerError("53100", new Error(said)), "postgres://h/shop (old)").gist;
  expect(gistOf("file 1")).toStartWith("database postgres://h/shop (old) ");
  expect(gistOf("file 1")).toBe(gistOf("file 2"));
});

test("the dashboard treats a fix by its purpose, whatever its command", () => {
  const fixes = [inShell("A", "a", "list"), inShell("B", "b", "seen"), inShell("C", "outbox ls c")];
  const shown = shownProblem(problem({ weight: "lost", why: "", count: 2, fixes }));
  expect(shown.remedies).toMatchObject([
    { label: "B", verb: "seen" },
    { label: "C", verb: null },
  ]);
});
