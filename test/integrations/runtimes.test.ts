/** The library on other versions of Bun and SQLite than the one that builds outbox. */
import { expect, test } from "bun:test";
import { scratch } from "../support/basics.ts";
import { BUN_VERSIONS, bunPath, run, sqlitePath } from "./project.ts";

const RESULT = JSON.stringify({
  outcome: "duplicate",
  delivered: 3,
  dead_letter: 1,
  recorded: [true, false],
  left: [{ status: "dead_letter" }],
});

async function tour(bun: string, client: string): Promise<string> {
  using dir = scratch();
  return await run([bun, "../fixtures/library_tour.ts", dir.file("a.db"), client]);
}

test.each([...BUN_VERSIONS])("Bun %s binds names and counts changes", async (version) => {
  for (const mode of ["strict", "loose"])
    expect(await tour(bunPath(version), mode)).toStartWith(RESULT);
});

test("SQLite 3.42 applies retention without octet_length", async () => {
  expect(await tour(process.execPath, sqlitePath("3.42.0"))).toStartWith(RESULT);
});

test("SQLite 3.39 is refused with the version that is needed", async () => {
  const output = await tour(process.execPath, sqlitePath("3.39.4")).catch(String);
  expect(output).toMatch(/OutboxError: .* needs SQLite 3\.41 or later/);
  expect(output).not.toContain("report this bug");
});
