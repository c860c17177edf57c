/** What outbox makes of each watched agent with its default settings and model, in two versions. */
import { describe, expect, test } from "bun:test";
import { DEFAULT_PING_TEXT as TEXT } from "../../src/core/revival.ts";
import { WITH_DEFAULTS } from "./programs.ts";
import { Seat } from "./seat.ts";

const SET_UP = "outbox init --agents --watch; outbox run --once";
const FAILING = "echo 'API Error: 429 rate limit' >&2; exit 3";

/** Waits until `status` reports this activity, and returns the agent. */
async function reported(seat: Seat, activity: string) {
  const agent = async () => JSON.parse(await seat.run("outbox", "status", "--json")).agents[0];
  await seat.until(async () => (await agent()).activity === activity);
  return agent();
}

async function pingsAfterRun(seat: Seat) {
  await seat.run("outbox", "run", "--once");
  return (await seat.pending()).map(({ seq }) => seq);
}

describe.each(Object.entries(WITH_DEFAULTS))("%s with its defaults", (_, program) => {
  const isGemini = program.name === "gemini";

  test("has stopped only after its own error", async () => {
    await using seat = await new Seat(program).start(false, SET_UP);
    seat.api.reply = "It says: You've hit your usage limit · resets 3pm";
    await seat.say("quote it", "resets 3pm");
    await reported(seat, "idle");

    await seat.keys("!");
    await seat.say(FAILING, "rate limit");
    if (isGemini) await seat.keys("Escape");
    await reported(seat, "idle");

    seat.api.mode = "slow";
    await seat.say("work slowly", "Step 1");
    await reported(seat, "working");
    await seat.keys("Escape");
    await reported(seat, "idle");

    seat.api.mode = "error";
    await seat.say("first task", seat.api.error.message);
    expect((await reported(seat, "failed")).error).toContain(seat.api.error.message);
    expect(await pingsAfterRun(seat)).toEqual([]);
  });

  test("keeps its limit through a slash command, and is woken", async () => {
    await using seat = await new Seat(program).start(false, SET_UP);
    seat.api.mode = "limit";
    await seat.say("first task", "limit");
    const { next_ping_at } = await reported(seat, "limited");
    expect(Math.abs(next_ping_at - seat.api.resetsAt - 30)).toBeLessThanOrEqual(35);
    expect(await pingsAfterRun(seat)).toEqual([1]);

    // The menu takes no command, so the user chooses "Stop".
    if (isGemini) await seat.keys("2");
    await seat.keys("/vim", "Enter");
    expect(await pingsAfterRun(seat)).toEqual([1]);

    seat.api.mode = "ok";
    await seat.retry();
    expect(await seat.heard(TEXT)).toEqual([TEXT]);
    await reported(seat, "idle");
    expect(await pingsAfterRun(seat)).toEqual([]);
  });

  // Gemini CLI retries such a request by itself.
  if (!isGemini)
    test("is woken after a plain 429", async () => {
      await using seat = await new Seat(program).start(false, SET_UP);
      Object.assign(seat.api, { mode: "error", error: { code: 429, message: "Slow down." } });
      await seat.keys("first task", "Enter");
      await reported(seat, "limited");
      expect(await pingsAfterRun(seat)).toEqual([1]);
      seat.api.mode = "ok";
      await seat.retry();
      expect(await seat.heard(TEXT)).toEqual([TEXT]);
    });
});
