/** Runs contract tests through each claim path: they must find each planted fault. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { FAULTS } from "./faults.ts";
import { runInEachPath } from "./run.ts";

setDefaultTimeout(120_000);

test.each(FAULTS)("the contract tests find that $name", async ({ name, foundBy, onlyIn }) => {
  const [file, title] = foundBy;
  const results = await runInEachPath(file, { title, fault: name });
  const paths = onlyIn ?? results.map(({ path }) => path);
  const failed = results.filter(({ failure }) => failure !== null);
  expect(failed.length).toBeGreaterThan(0);
  // An expectation must fail. Another error would only show that the fault is badly made.
  expect(Object.fromEntries(failed.map(({ path, failure }) => [path, failure]))).toEqual(
    Object.fromEntries(paths.map((path) => [path, expect.stringContaining("expect(received)")])),
  );
});
