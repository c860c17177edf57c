/** The dashboard's links and changes, if there are several sources. */
import { describe, expect, test } from "bun:test";
import { stepsOfFixes } from "../../src/web/page/steps.ts";
import { queryOf } from "../../src/web/page/url.ts";
import { twoSources } from "../fixtures/two_sources.ts";
import { ENGINES } from "../support/engine_home.ts";
import { Looking } from "./looking.ts";
import { Serving } from "./serving.ts";
import { onceOnPostgres } from "../support/long.ts";

test("a destination's link covers all sources, and a tenant's link keeps its source", async () => {
  await using place = await twoSources();
  const page = new Looking(place.home);
  const looks = (await page.message("shop:1")).fields.map(({ look }) => look);
  expect(looks).toContainEqual({ to: "me" });
  expect(looks).toContainEqual({ "tenant-id": "acme", source: "shop" });
  const { destinations } = await page.overview();
  expect(destinations.map(({ look }) => look)).toEqual([{ to: "me" }, { to: "me" }]);
});

test("a destination that fails in two sources counts once", async () => {
  await using place = await twoSources();
  const { home } = place;
  const dispatch = { notify_template: ["false"], circuit: { failures: 1 } };
  home.settings({ sources: { shop: place.shop }, dispatch });
  for (const source of ["default", "shop"])
    await home.runLine(`enqueue --kind note --to ann --source ${source}`);
  await home.runUnchecked(["run", "--once"]);
  const { troubles } = await new Looking(home).overview();
  expect(troubles[0]?.why).toEndWith("circuit breaker is open for 2 destinations");
  expect(await home.runLine("status", { code: "any" })).toContain("open for 2 destinations");
});

describe.each(ENGINES)("with a second source on %s", (engine) => {
  const test = onceOnPostgres(engine);

  test.each([
    "verb=purge&tenant-id=acme",
    "verb=cancel&user-id=42&status=pending",
    "verb=purge&tenant-id=acme&status=pending",
  ])("%s in one source is not done until no other has matches", async (query) => {
    await using place = await twoSources(engine);
    await using web = await Serving.start(place.home);
    const left = expect.stringMatching(/^In shop: 1 matching message/);
    const preview = await web.preview(`${query}&source=default`);
    expect(preview).toMatchObject({ count: 1, notes: [left] });
    expect(await web.change(preview)).toEqual({ isDone: false, says: [expect.any(String), left] });

    const last = await web.preview(`${query}&source=shop`);
    expect(await web.change(last)).toMatchObject({ isDone: true });
  });

  test("Hold and its end leave the library's hold, in any source", async () => {
    await using place = await twoSources(engine);
    for (const source of ["default", "shop"]) await place.holdByLibrary(source);
    await using web = await Serving.start(place.home);
    for (const query of ["verb=hold&for=1h", "verb=hold"])
      expect(await web.change(await web.preview(`${query}&to=me`))).toMatchObject({ isDone: true });

    const preview = await web.preview("verb=resume&only=hold&to=me");
    expect(preview.notes).toContainEqual(expect.stringMatching(/^In shop: .*by library/));
    expect(await web.change(preview)).toMatchObject({ isDone: true });
    for (const source of ["default", "shop"])
      expect(await place.holdsIn(source)).toMatchObject([{ actor: "library", ends_at: null }]);
  });

  test.each([
    ["shop: On hold .*by library", ["default uid", "shop uid"], ""],
    ["shop: On hold .*by (?!library)", ["default uid", "shop library"], "--source shop"],
    ["default: On hold", ["shop library", "shop uid"], "--source default"],
  ])("End hold beside %p ends only that hold", async (beside, left, command) => {
    await using place = await twoSources(engine);
    await place.holdByLibrary("shop");
    await place.home.runLine("hold --to me");
    await using web = await Serving.start(place.home);

    const { blockers } = await new Looking(place.home).messages("to=me");
    const problem = blockers.find(({ why }) => new RegExp(beside).test(why));
    const [{ verb, params }] = stepsOfFixes(problem?.remedies ?? []);
    const preview = await web.preview(queryOf([["verb", verb], ...params]));
    // No command ends the library's hold without the operator's.
    expect(preview).toMatchObject({
      title: "1 hold will end",
      what: expect.stringContaining(
        `messages to me that an ${command ? "operator" : "application"}`,
      ),
      command: command && `outbox resume --to me ${command}`,
    });

    await web.change(preview);
    const holds = await place.home.jsonInProcess(["hold"]);
    expect(holds.map(({ source, actor }) => [source, actor.split(" ")[0]].join(" "))).toEqual(left);
  });
});

test.each([
  "verb=cancel&status=pending&to=me&source=default",
  "verb=retry&status=pending&tenant-id=acme&source=default",
  "verb=purge&tenant-id=acme",
])("%s is done, whatever another source has", async (query) => {
  await using place = await twoSources();
  await using web = await Serving.start(place.home);
  expect(await web.change(await web.preview(query))).toMatchObject({ isDone: true });
});

test.each([
  ["verb=hold&to=me", "missing", false],
  ["verb=hold&to=me", "damaged", false],
  ["verb=hold&to=me", "misconfigured", false],
  ["verb=hold&to=me&source=shop", "damaged", true],
  ["verb=purge&user-id=42", "damaged", false],
  ["verb=purge&user-id=42", "misconfigured", false],
  ["verb=purge&user-id=42", "missing", true],
  ["verb=cancel&to=me", "damaged", false],
  ["verb=retry&status=pending", "damaged", true],
] as const)("%s beside a %s source is done: %p", async (query, state, isDone) => {
  await using place = await twoSources();
  await place.addTeam(state);
  await using web = await Serving.start(place.home);
  expect(await web.change(await web.preview(query))).toMatchObject({ isDone });
});

test("an erasure in one source looks at the others again afterwards", async () => {
  await using place = await twoSources();
  await place.home.runLine("purge shop:1");
  await using web = await Serving.start(place.home);
  const preview = await web.preview("verb=purge&user-id=42&source=default");
  expect(preview.notes).toEqual([]);
  await place.addTeam("damaged");
  expect(await web.change(preview)).toMatchObject({
    isDone: false,
    says: [expect.any(String), expect.stringMatching(/^In team: /)],
  });
});

test("equal holds of the library each keep their own End hold", async () => {
  await using place = await twoSources();
  for (const source of ["default", "shop"]) await place.holdByLibrary(source);
  const { destinations } = await new Looking(place.home).overview();
  expect(destinations.map(({ resume }) => resume?.terms["source"])).toEqual(["default", "shop"]);
});
