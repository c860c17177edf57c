/** `hold` and `resume` cover every source. */
import { rmSync } from "node:fs";
import { describe, expect, test } from "bun:test";
import { twoSources } from "../../fixtures/two_sources.ts";
import { ENGINES } from "../../support/engine_home.ts";
import { onceOnPostgres } from "../../support/long.ts";

describe.each(ENGINES)("with a second source on %s", (engine) => {
  const test = onceOnPostgres(engine);

  test("hold --all stops every source, until resume --all", async () => {
    await using place = await twoSources(engine);
    const { home } = place;
    await home.runInProcess(["hold", "--all"], {
      stdout:
        "all messages are on hold until resumed (source default)\n" +
        "all messages are on hold until resumed (source shop)\n",
    });
    expect(await home.drain()).toMatchObject({ attempted: 0 });
    await home.runInProcess(["hold"], { stdout: /^SOURCE +TO .*\ndefault +any .*\nshop +any / });

    await home.runInProcess(["resume", "--all"], {
      stdout: "1 hold ended (source default)\n1 hold ended (source shop)\n",
    });
    expect(await home.drain()).toMatchObject({ attempted: 2 });
  });

  test("a nightly hold --all and resume --all leave and name the other holds", async () => {
    await using place = await twoSources(engine);
    const { home } = place;
    await home.runLine("hold --kind note --source shop --note incident");
    await place.holdByLibrary("default", { actor: "billing", note: "unpaid" });
    await home.runLine("hold --all");
    await home.runInProcess(["resume", "--all"], {
      stdout: "1 hold ended (source default)\n1 hold ended (source shop)\n",
      stderr: new RegExp(
        "^outbox: in source default.*billing \\(unpaid\\).*: outbox resume --to me --force --source default\\n" +
          "outbox: in source shop.*\\(incident\\).*: outbox resume --kind note --source shop\\n$",
      ),
    });
    expect(await home.drain()).toMatchObject({ attempted: 0 });

    await home.runInProcess(["resume", "--all", "--force"], {
      stdout: "1 hold ended (source default)\n1 hold ended (source shop)\n",
    });
    expect(await home.drain()).toMatchObject({ attempted: 2 });
  });

  test.each([
    ["has the same end", {}, ""],
    ["ends sooner", { for: "1h" }, ""],
    ["lasts longer", {}, " --for 1h --force"],
  ] as const)("hold and resume leave a hold of the library that %s", async (_, own, more) => {
    await using place = await twoSources(engine);
    const { home } = place;
    await place.holdByLibrary("shop", { ...own, note: "unpaid" });
    const before = await place.holdsIn("shop");
    await home.runLine(`hold --to me --note lunch${more}`);
    expect(await place.holdsIn("shop")).toMatchObject([{ note: "unpaid" }, { note: "lunch" }]);

    await home.runLine("resume --to me");
    expect([await place.holdsIn("default"), await place.holdsIn("shop")]).toEqual([[], before]);
  });

  test("resume leaves a hold that the library placed during a longer one", async () => {
    await using place = await twoSources(engine);
    const { home } = place;
    await home.runLine("hold --to me");
    await place.holdByLibrary("shop", { for: "1h" });
    await place.holdByLibrary("shop", { for: "2h", note: "stocktaking" });
    expect(await place.holdsIn("shop")).toMatchObject([{ ends_at: null }, { actor: "library" }]);

    expect(await home.runLine("resume --to me")).toContain("hold by library (stocktaking)");
    expect(await home.drain()).toMatchObject({ attempted: 1 });
  });

  test("--source changes nothing about the library's hold, but resume --force ends it", async () => {
    await using place = await twoSources(engine);
    const { home } = place;
    await place.holdByLibrary("shop");
    await home.runLine("hold --to me --source shop --for 1h --force");
    expect(await place.holdsIn("shop")).toMatchObject([
      { actor: "library", ends_at: null },
      { ends_at: expect.any(Number) },
    ]);

    await home.runLine("resume --to me --source shop");
    expect(await home.runLine("resume --to me --source shop", { code: 1 })).toContain("--force");
    expect(await home.runLine("resume --to me --source shop --force")).toBe("1 hold ended");
  });

  test("--json names each source, and --dry-run changes none", async () => {
    await using place = await twoSources(engine);
    const { home } = place;
    const both = [{ source: "default" }, { source: "shop" }];
    expect(await home.jsonInProcess(["hold", "--all", "--dry-run"])).toMatchObject(both);
    expect(await place.holdsIn("shop")).toEqual([]);
    expect(await home.jsonInProcess(["hold", "--all"])).toMatchObject(both);

    await place.holdByLibrary("shop");
    const left_holds = [{ source: "shop", actor: "library", deliver_to: "me" }];
    for (const flags of [["--dry-run"], []])
      expect(
        await home.jsonInProcess(["resume", "--all", ...flags], { stderr: /library/ }),
      ).toMatchObject([{ changed: 2, refused: 0, left_holds }]);
    expect(await home.jsonInProcess(["hold"])).toMatchObject(left_holds);
  });
});

test.each([
  ["damaged", /source team .*not a database/],
  ["missing", /source team .*does not exist yet/],
  ["misconfigured", /sources\.team.*other sources/s],
] as const)(
  "a %s source is named with exit code 1, and the others change",
  async (state, stderr) => {
    await using place = await twoSources();
    const { home } = place;
    await place.addTeam(state);
    const expected = { code: 1, stdout: /default.*\n.*shop/, stderr };
    await home.runInProcess(["hold", "--all"], expected);
    // A source that does not exist has no holds, so the list is complete.
    await home.runInProcess(["hold"], state === "missing" ? { stdout: expected.stdout } : expected);
    await home.runInProcess(["resume", "--all"], expected);
    expect(await place.holdsIn("shop")).toEqual([]);
  },
);

test("a main database that does not exist yet keeps no other source from its hold", async () => {
  await using place = await twoSources();
  rmSync(place.home.database);
  await place.home.runInProcess(["hold", "--all"], {
    code: 1,
    stdout: /^all .*\(source shop\)\n$/,
    stderr: /source default .*does not exist yet/,
  });
  expect(
    await place.home.jsonInProcess(["resume", "--all"], { code: 1, stderr: /source default/ }),
  ).toEqual([{ changed: 1, refused: 0, unreached_sources: ["default"] }]);
});

test("--source, --db and OUTBOX_DB keep a hold and its end to one source", async () => {
  await using place = await twoSources();
  const { home, shop } = place;
  await place.addTeam("damaged");
  await home.runLine("hold --to me --source default");
  expect(await home.runLine("hold --to me", { env: { OUTBOX_DB: shop } })).not.toContain("source");
  expect(await home.runLine(`resume --to me --db ${shop}`)).toBe("1 hold ended");
  expect(await place.holdsIn("default")).toHaveLength(1);
});

test("a suggested resume keeps to the source of its hold", async () => {
  await using place = await twoSources();
  await place.home.runLine("hold --to me --source default");
  expect(await place.home.runLine("show 1")).toContain("outbox resume --to me --source default");
});

test("so does the hold that a move suggests", async () => {
  await using place = await twoSources();
  await place.home.runLine("hold --to me --source shop");
  expect(await place.home.runLine("move shop:1 --into default --dry-run")).toContain(
    "outbox hold --to me --source default",
  );
});

test("a destination that only another source has is no typo", async () => {
  await using place = await twoSources();
  const { home } = place;
  await home.runLine("enqueue --to robot --source shop");
  await home.runInProcess(["hold", "--to", "robot"], { stdout: /./ });
  expect(await home.runLine("hold --to robto")).toEndWith(
    "outbox hold --to robot && outbox resume --to robto",
  );
  expect(await home.runLine("hold --to robto --source default --kind nots")).toEndWith(
    "--kind note --source default && outbox resume --to robto --kind nots --source default",
  );
});

test("an end in the past is a usage error, which changes no source", async () => {
  await using place = await twoSources();
  await place.home.runLine("hold --all --until 2020-01-01", { code: 2 });
  expect(await place.holdsIn("shop")).toEqual([]);
});
