/** A cancel or an erasure changes one source, and fails while another one has matches. */
import { describe, expect, test } from "bun:test";
import { twoSources } from "../../fixtures/two_sources.ts";
import { ENGINES } from "../../support/engine_home.ts";
import { onceOnPostgres } from "../../support/long.ts";

describe.each(ENGINES)("with a second source on %s", (engine) => {
  const test = onceOnPostgres(engine);

  test.each([
    "purge --user-id 42",
    "cancel --to me",
    "cancel --all --dry-run",
    "purge --tenant-id acme --kind note",
    "purge --to me",
    "purge --to me --status pending",
  ])("%s exits 1, and its JSON names the source that it leaves", async (line) => {
    await using place = await twoSources(engine);
    const { home } = place;
    expect(
      await home.jsonInProcess(line.split(" "), { code: 1, stderr: /1 in shop.*--source/ }),
    ).toMatchObject([{ other_sources: [{ source: "shop", matching: 1 }] }]);
    expect(await home.listField("status", "--source shop")).toEqual(["pending"]);
  });
});

test("an erasure succeeds with --source or --db, and once no other source matches", async () => {
  await using place = await twoSources();
  const { home } = place;
  await home.runLine("purge --user-id 42 --source default --dry-run");
  await home.runLine(`purge --user-id 42 --db ${place.shop}`);
  await place.addTeam("missing");
  const [result] = await home.jsonInProcess(["purge", "--user-id", "42"]);
  expect(result).toMatchObject({ changed: 1 });
  expect(result).not.toHaveProperty("other_sources");
});

test.each(["retry --status pending", "purge --status pending --kind note"])(
  "%s only mentions the matches in other sources",
  async (line) => {
    await using place = await twoSources();
    const [result] = await place.home.jsonInProcess(line.split(" "), { stderr: /1 in shop/ });
    expect(result).not.toHaveProperty("other_sources");
  },
);

test("a source that cannot be read may have matches", async () => {
  await using place = await twoSources();
  await place.addTeam("damaged");
  expect(
    await place.home.jsonInProcess(["purge", "--user-id", "7"], { code: 1, stderr: /in team/ }),
  ).toMatchObject([{ other_sources: [{ source: "team", matching: null }] }]);
});

test("so may a source that a mistake in the settings hides", async () => {
  await using place = await twoSources();
  await place.addTeam("misconfigured");
  expect(await place.home.runLine("cancel --user-id 7", { code: 1 })).toContain("other sources");
  await place.home.runLine("cancel --user-id 7 --source default");
});
