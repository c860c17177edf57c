/** A retry by filter and an export send no news that was withdrawn, or that is not due yet. */
import { describe, expect, test } from "bun:test";
import { ENGINES, homeOn, RECORDING } from "../../support/engine_home.ts";
import { Serving } from "../../web/serving.ts";
import { onceOnPostgres } from "../../support/long.ts";

const PRICE = "enqueue --dedup-key price --on-duplicate replace --max-attempts 1 --text";

describe.each([...ENGINES])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test.each([
    ["superseded", "1", `${PRICE} 12`],
    ["cancelled", "9", "cancel 1"],
  ])("the dead copy of a %s message is not retried or exported", async (_, attempts, withdraw) => {
    const routes = { note: { fallback: { kind: "sms", to: "phone", after: "1s" } } };
    await using place = await homeOn(engine, {
      dispatch: { ...RECORDING, max_attempts: 1, routes },
    });
    const { home } = place;
    await home.drain();
    await home.runLine(`enqueue --dedup-key price --max-attempts ${attempts} --text 10`);
    await place.failDue();
    await Bun.sleep(1_100);
    for (const _ of [1, 2]) await place.failDue();
    expect(await home.listField("status", "--kind sms")).toEqual(["dead_letter"]);
    await home.runLine(withdraw);

    await using web = await Serving.start(home);
    expect(await web.preview("verb=retry&kind=sms")).toMatchObject({ count: 0 });
    expect(await home.runLine("retry --kind sms")).toContain("1 message was skipped");
    expect(await home.runLine("ls --export")).not.toContain('"10"');
    expect(await home.runLine("ls --export 2")).toContain('"10"');
  });

  test("a key that only begins like that of a copy is an ordinary key", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    const enqueue = PRICE.replace("price", "fallback-of:123");
    await home.runLine(`${enqueue} 10`);
    await place.failDue();
    await home.runLine(`${enqueue} 12`);
    expect(await home.runLine("retry --all")).toContain("1 message was skipped");
  });

  test("a cancelled message is skipped if a newer one has taken its key", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    for (const line of [`${PRICE} 10`, "cancel 1", `${PRICE} 12`]) await home.runLine(line);
    expect(await home.runLine("retry --status cancelled")).toContain("1 message was skipped");
    expect(await home.runLine("retry --status cancelled --force")).toContain("1 message retried");
  });

  test("a retry by filter skips a superseded message, unless it is forced", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.runLine(`${PRICE} 10`);
    await home.runLine("enqueue --max-attempts 1 --text other");
    await place.failDue();
    await home.runLine(`${PRICE} 12`);

    expect(await home.runLine("retry --all --dry-run --json")).toStartWith(
      '{"changed":1,"refused":0,"skipped":1}',
    );
    expect(await home.runLine("retry --all")).toMatch(
      /^1 message retried\n.*1 message was skipped: it is superseded.*--force$/,
    );
    expect(await home.listField("status")).toEqual(["dead_letter", "pending", "pending"]);
    expect(await home.runLine("retry 1 --dry-run")).toStartWith("1 message would be retried");
    expect(await home.runLine("retry --all --force")).toMatch(/^1 message retried\n.*after it$/);
  });

  test("a retry by filter skips a scheduled message, unless the filter asks for it", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.runLine("enqueue --text reminder --delay 13d");
    await home.runLine("enqueue --text now");
    const [due] = await home.listField("next_attempt_at");

    for (const flags of ["", " --force", " --search reminder", " --rate 9/s", " --delay 20d"]) {
      const output = await home.runLine(`retry --status pending${flags} --dry-run`);
      expect(output).toMatch(/1 message would be skipped: it is scheduled.*--scheduled/);
    }
    expect(await home.runLine("retry --status pending")).toStartWith("1 message retried\n");
    expect((await home.listField("next_attempt_at"))[0]).toBe(due);
    for (const flags of ["--scheduled", "--due-before 14d", "1"])
      expect(await home.runLine(`retry ${flags} --dry-run --json`)).toEndWith('"sent_early":1}');
  });

  test("an export skips cancelled and replaced messages, unless they are asked for", async () => {
    await using place = await homeOn(engine);
    const { home } = place;
    await home.runLine("enqueue --text offer");
    await home.runLine("cancel 1");
    for (const price of ["ten", "twelve"]) await home.runLine(`${PRICE} ${price}`);
    const texts = async (flags: string): Promise<unknown> =>
      (await home.runLine(`ls --export${flags}`)).match(/offer|ten\b|twelve|skipped \d|No mess/g);

    expect(await texts("")).toEqual(["twelve", "skipped 2"]);
    expect(await texts(" --status expired")).toEqual(["skipped 2"]);
    expect(await texts(" --status expired --status cancelled")).toEqual(["offer", "skipped 1"]);
    expect(await texts(" --status replaced")).toEqual(["ten"]);
    expect(await texts(" --reason cancelled")).toEqual(["offer"]);
    expect(await texts(" 1")).toEqual(["offer"]);
  });

  test("an export skips a message that was replaced while it is running", async () => {
    const script = `outbox ${PRICE} twelve; outbox ls --export > exported`;
    await using place = await homeOn(engine, {
      dispatch: { notify_template: ["sh", "-c", `test -e exported || { ${script}; }`] },
    });
    const { home } = place;
    await home.runLine(`${PRICE} ten`);
    await home.sh("outbox run --once");
    const exported = await Bun.file(home.file("exported")).text();
    expect(exported.match(/ten\b|twelve/g)).toEqual(["twelve"]);
  });
});

test("the manual's repair after a clock that was ahead sends what that clock stranded", async () => {
  await using place = await homeOn("sqlite");
  const { home } = place;
  await home.runLine("enqueue --text failed");
  await home.runLine("enqueue --text reminder --delay 900d");
  home.aheadS = 365 * 86_400;
  await Bun.write(home.file("down"), "");
  await home.runLine("run --once");
  await Bun.file(home.file("down")).delete();
  await home.runLine("enqueue --text stranded");

  home.aheadS = 0;
  const since = Math.round(Date.now() / 1_000) + 86_400;
  for (const flags of ["--scheduled", "--status pending"])
    expect(await home.runLine(`retry ${flags} --since ${since}`)).toStartWith("1 message retried");
  await home.runLine("run --once");
  expect(await home.listField("status")).toEqual(["delivered", "pending", "delivered"]);
});
