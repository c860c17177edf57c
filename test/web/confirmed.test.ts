/** A confirmed change applies to the messages that its preview has counted, and to no others. */
import { describe, expect } from "bun:test";
import { ENGINES, homeOn, later } from "../support/engine_home.ts";
import { Serving } from "./serving.ts";
import { onceOnPostgres } from "../support/long.ts";

const THREE = [{}, {}, {}];

describe.each([...ENGINES])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  const cancelsAfterAttempt = async (filter: string): Promise<void> => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.enqueue(...THREE);
    await using web = await Serving.start(home);
    const preview = await web.preview(`verb=cancel&${filter}`);
    await place.failDue();
    await home.enqueue({});
    expect(await web.change(preview)).toEqual({ isDone: true, says: ["3 messages cancelled"] });
    expect(await home.listField("seq", "--status pending")).toEqual([4]);
  };
  test("a cancel reaches messages that were attempted meanwhile, and no later one", () =>
    cancelsAfterAttempt("status=pending"));
  test.each(["reason=enqueued", "due-before=1s", "id=1&id=2&id=3"])(
    "so does a cancel with %s",
    cancelsAfterAttempt,
  );

  test.each([
    ["status=pending", /^1 message was not cancelled: .*now delivered/],
    ["id=1&id=2&id=3", /^Cannot cancel 1: its status is delivered/],
  ])("a cancel with %s says which messages it left, and why", async (filter, why) => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.enqueue({}, later(), later());
    await using web = await Serving.start(home);
    const preview = await web.preview(`verb=cancel&${filter}`);
    await home.drain();
    await home.runLine("purge 2");
    const { isDone, says } = await web.change(preview);
    expect([isDone, says[0], says.at(-1)]).toEqual([
      false,
      "2 of 3 messages were left unchanged",
      "1 message cancelled",
    ]);
    expect(says).toContainEqual(expect.stringMatching(why));
    expect(says).toContainEqual(expect.stringMatching(/^1 message was not .*deleted or moved/));
  });

  test.each(["failing", "id=1&id=2"])(
    "a retry with %s leaves a message that was cancelled meanwhile, or began to match",
    async (filter) => {
      await using place = await homeOn(engine);
      const { home } = place;
      await home.enqueue({}, {}, later());
      await place.failDue();
      await using web = await Serving.start(home);
      const preview = await web.preview(`verb=retry&${filter}`);
      await home.runLine("cancel 1");
      await home.runLine("retry 3");
      await place.failDue();
      expect((await web.change(preview)).says.join()).toMatch(/1 of 2 .*now cancelled/);
      expect(await home.listField("seq", "--reason operator_retry")).toEqual([2]);
    },
  );

  test("a purge of dead letters leaves one that was retried meanwhile", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.enqueue({ max_attempts: 1 }, { max_attempts: 1 });
    await place.failDue();
    await using web = await Serving.start(home);
    const preview = await web.preview("verb=purge&status=dead_letter");
    await home.runLine("retry 1");
    expect((await web.change(preview)).says.join()).toMatch(/1 of 2 .*now pending/);
    expect(await home.listField("seq")).toEqual([1]);
  });

  test("an erasure reports a late message in a source that had none", async () => {
    await using place = await homeOn(engine, { sources: { shop: "~/shop.db" } });
    const { home } = place;
    await home.runLine("enqueue --text a --tenant-id acme");
    await home.runLine("enqueue --text b --source shop");
    await using web = await Serving.start(home);
    const preview = await web.preview("verb=purge&tenant-id=acme");
    await home.runLine("enqueue --text c --tenant-id acme --source shop");
    const { isDone, says } = await web.change(preview);
    expect([isDone, says.at(-1)]).toEqual([
      false,
      expect.stringMatching(/^In shop: 1 message arr/),
    ]);
  });

  test("a purge of finished messages reports one that has finished since", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.runLine("enqueue --text a --now");
    await home.runLine("enqueue --text b");
    await using web = await Serving.start(home);
    const preview = await web.preview("verb=purge&to=me");
    await home.drain();
    expect(await web.change(preview)).toEqual({
      isDone: false,
      says: [
        expect.stringMatching(/^1 message purged/),
        expect.stringMatching(/^1 message finished after/),
      ],
    });
  });

  test("a hold's dialog says that it removes the end of the earlier hold", async () => {
    await using place = await homeOn(engine);
    await place.home.runLine("enqueue --text a");
    await place.home.runLine("hold --to me --for 1h");
    await using web = await Serving.start(place.home);
    const { notes } = await web.preview("verb=hold&to=me&note=mine");
    expect(notes).toEqual([expect.stringMatching(/^This removes the end of the hold .* until /)]);
  });

  test("an erasure leaves a message that arrived after its preview, and says so", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.enqueue({ tenant_id: "acme" }, { tenant_id: "acme", ...later() });
    await using web = await Serving.start(home);
    const preview = await web.preview("verb=purge&tenant-id=acme");
    await home.drain();
    await home.enqueue({ tenant_id: "acme" });
    expect(await web.change(preview)).toEqual({
      isDone: false,
      says: [
        "2 messages purged: 1 pending, 1 delivered",
        expect.stringMatching(/^1 message arrived after the preview/),
      ],
    });
    expect(await home.listField("seq")).toEqual([3]);
  });

  test("a change of several batches in two sources keeps to what it counted", async () => {
    await using other = await homeOn(engine);
    await other.home.enqueue(...THREE);
    const { database = other.home.database } = await Bun.file(other.home.settingsFile).json();
    await using place = await homeOn(engine, { sources: { other: database } });
    const { home } = place;
    await home.enqueue(
      ...Array.from({ length: 2_500 }, (_, at) => ({ ordering_key: `${at % 7}` })),
    );
    await using web = await Serving.start(home);
    const preview = await web.preview("verb=cancel&all");

    await home.runLine("retry --status pending --delay 1h");
    await other.home.drain();
    for (const each of [home, other.home]) await each.enqueue({});
    expect((await web.change(preview)).says).toEqual([
      "3 of 2503 messages were left unchanged",
      "In default: 2500 messages cancelled",
      expect.stringMatching(/^In other: 3 messages were not cancelled: .*now delivered/),
      "In other: 0 messages cancelled",
    ]);
    expect(await home.listField("status", "--status pending")).toHaveLength(2);
  });
});
