/** No suggested retry shortens the life of a message. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { stepsFor } from "../../../src/web/page/steps.ts";
import { many } from "../../fixtures/store/reading.ts";
import { fail } from "../../fixtures/store/trouble.ts";
import { T0 } from "../../support/basics.ts";
import { forEachEngine } from "../../support/engines.ts";
import type { World } from "../../support/world.ts";
import { scenariosIn } from "./desk.ts";
import { onceOnPostgres } from "../../support/long.ts";

setDefaultTimeout(60_000);

const DAY = 86_400;
const [PAST, FAR] = [T0 + 30, T0 + 30 * DAY];

function deadLetters(world: World, expiries: readonly (number | null)[], destinations = 1) {
  const requests = expiries.map((expires_at, at) => ({
    expires_at,
    max_attempts: 1,
    deliver_to: `c${at % destinations}`,
  }));
  return fail(world, requests, "down");
}

function retriesOn(screen: string): string[] {
  return [...screen.matchAll(/ {2}outbox (retry .*)/g)].map(([, line = ""]) => line);
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));

  for (const ageS of [60, 2 * DAY])
    for (const [name, expiries, destinations] of [
      ["one with time left", [FAR], 1],
      ["some with time left", [FAR, null], 1],
      ["expired ones", many(21).map(() => PAST), 1],
      ["both sorts", [PAST, FAR, null, PAST], 1],
      ["20 of each sort", many(20).flatMap(() => [PAST, FAR]), 5],
      ["21 of each sort", many(21).flatMap(() => [PAST, null]), 1],
    ] as const)
      scenario(
        `only expired dead letters get a new expiry: ${name}, ${ageS}s old`,
        async (desk, world) => {
          await deadLetters(world, expiries, destinations);
          await world.advanceClock(ageS);
          // Too many to name take two rounds, and the filter of the first refuses the expired ones.
          const codes = [];
          for (let round = 0; round < (expiries.length > 40 ? 2 : 1); round++)
            for (const line of retriesOn((await desk.runLineUnchecked("status")).stdout))
              codes.push((await desk.runLineUnchecked(line)).code);
          expect(codes.filter((code) => code !== 0)).toEqual(expiries.length > 40 ? [1] : []);
          expect(
            await world.sql("SELECT status, expires_at FROM dispatch_outbox ORDER BY seq"),
          ).toEqual(
            expiries.map((at) => ({
              status: "pending",
              expires_at: at === PAST ? world.now + DAY : at,
            })),
          );
        },
      );

  scenario("a retry with a new expiry spares later dead letters", async (desk, world) => {
    await deadLetters(world, [PAST, PAST]);
    await world.advanceClock(60);
    const screen = await desk.status(1);
    await deadLetters(world, [FAR]);
    await desk.paste(screen, "retry");
    expect(await world.row(2)).toMatchObject({ status: "pending" });
    expect(await world.row(3)).toMatchObject({ expires_at: FAR });
  });

  scenario("the dashboard links to the dead letters of both sorts", async (desk, world) => {
    await deadLetters(world, [PAST, FAR]);
    await world.advanceClock(60);
    const [problem] = (await desk.overview()).troubles;
    expect(problem?.look).toEqual({ status: "dead_letter", since: "1d" });
  });
});

test.each(["cancelled", "replaced"])("the dashboard offers no expiry for %s messages", (reason) => {
  const flagsFor = (each: string) =>
    stepsFor([
      ["status", "expired"],
      ["reason", each],
    ]).flatMap(({ params }) => params.map(([flag]) => flag));
  expect(flagsFor(reason)).not.toContain("expires-in");
  expect(flagsFor("deadline")).toContain("expires-in");
});
