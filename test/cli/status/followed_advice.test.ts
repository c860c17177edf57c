/**
 * Follows the advice for every cause of waiting: alone, during a rate limit pause, without a runner
 * or worker, and with both. Each fix must deliver the message, or lead to a different fix.
 */
import { expect, setDefaultTimeout } from "bun:test";
import { createInspector, surroundingsOf } from "../../../src/app/status/surroundings.ts";
import { causeOf } from "../../../src/diagnostics/waiting_cause.ts";
import { fixesOn, type OperatorStep, stepsOfFixes } from "../../../src/web/page/steps.ts";
import { forEachEngine } from "../../support/engines.ts";
import { only, type World } from "../../support/world.ts";
import { type Desk, scenariosIn } from "./desk.ts";
import { CAUSES, refusal, Sender } from "./waiting_causes.ts";
import { onceOnPostgres, orLong } from "../../support/long.ts";

setDefaultTimeout(60_000);

interface Advice {
  readonly text: string;
  /** The main fix, without the word `outbox`. */
  readonly command: string | undefined;
  readonly button?: OperatorStep | undefined;
}

async function onScreen(desk: Desk, line: string): Promise<Advice> {
  const { stdout: text } = await desk.runLineUnchecked(line);
  return { text, command: /: {2,}outbox (?!cancel)(.*)/.exec(text)?.[1] };
}

function onPage(shown: Parameters<typeof fixesOn>[1][]): Advice {
  const fix = shown.flatMap((it) => fixesOn(null, it)).find(({ verb }) => verb !== "cancel");
  const [button] = stepsOfFixes(fix ? [fix] : []);
  const command = fix?.command.replace("outbox ", "");
  return { text: JSON.stringify(shown), command, button };
}

const PLACES: Record<string, (desk: Desk, seq: number) => Promise<Advice>> = {
  status: (desk) => onScreen(desk, "status"),
  show: (desk, seq) => onScreen(desk, `show ${seq}`),
  "the overview": async (desk) => onPage((await desk.overview()).troubles),
  "the message's page": async (desk, seq) => onPage([await desk.pages().message(`${seq}`)]),
};

/** A list of problems may omit a message that waits for one of these, because that is intended. */
const UNLISTED = ["its due time", "a scheduled message of its key", "an acknowledgement"];

const CASES = Object.entries(CAUSES).flatMap(([cause, ways]) =>
  Object.entries(ways).flatMap(([way, arrange]) =>
    [null, "worker", "runner"].flatMap((missing) =>
      [true, false].flatMap((isPaused) =>
        Object.keys(PLACES).map((place) => ({ cause, way, arrange, missing, isPaused, place })),
      ),
    ),
  ),
);

/** Each way to wait has 24 cases. These four meet every place, every absence, and a pause. */
const USUAL = new Set([3, 4, 9, 22]);
const SAMPLED = orLong(
  CASES.filter((_, at) => USUAL.has(at % 24)),
  CASES,
);

async function currentCause(desk: Desk, { store }: World, seq: number): Promise<string> {
  const { row } = await store.find({ seq });
  const naming = { source: null, flags: "" };
  const explainContext = await surroundingsOf(
    [row],
    store,
    naming,
    createInspector(desk.context()),
  );
  return causeOf(row, explainContext).is;
}

/** Whether the message is delivered or acknowledged, or has moved to another database. */
async function hasArrived({ store }: World, seq: number): Promise<boolean> {
  const found = await store.find({ seq });
  return found === null || ["delivered", "acked"].includes(found.row.status);
}

/** Does what the advice says, and returns a name for that step. */
async function follow(advice: Advice, desk: Desk, sender: Sender): Promise<string> {
  const { text, command, button } = advice;
  if (command === undefined && sender.running.length > 0) {
    await sender.finish();
    return "wait for the running attempt";
  }
  if (command === undefined || /^run\b/.test(command)) {
    if (command === undefined) expect(text).toContain("Start the application");
    await sender.start();
    return "start";
  }

  if (command.startsWith("show")) return follow(await onScreen(desk, command), desk, sender);
  if (command === "config edit") {
    desk.configure({});
    sender.hasCommand = true;
    return command;
  }

  // "End hold" and "End the pause" have the same command, but each button does only what it says.
  if (button) {
    await desk.press(button);
    return button.label;
  }
  expect(await desk.runLineUnchecked(command)).toMatchObject({ code: 0 });
  return command;
}

forEachEngine((open, engine) => {
  const scenario = scenariosIn(open, onceOnPostgres(engine));
  // The engines differ only in their queries, and `status` makes those of the other places too.
  const cases = SAMPLED.filter(({ place }) => engine === "sqlite" || place === "status");

  for (const { cause, way, arrange, missing, isPaused, place } of cases) {
    const besides = `${isPaused ? ", in a pause" : ""}${missing ? `, without a ${missing}` : ""}`;

    scenario(`${place} helps a message that waits for ${way}${besides}`, async (desk, world) => {
      // The pause begins last, when the receiver refuses an attempt that began first.
      const sender = new Sender(world, missing === "worker");
      if (isPaused) await world.enqueue();
      const refused = isPaused ? only(await world.claim({ defaultLeaseS: 86_400 })) : null;
      await arrange(world, desk, sender);
      const seq = await world.count("dispatch_outbox");
      if (refused !== null) {
        await world.settle(refused, refusal(3_600));
        await desk.runLineUnchecked(`cancel ${refused.seq}`);
      }

      await sender.start();
      if (missing !== null || cause === "no runner") await sender.stop();
      if (missing === "worker") sender.hasCommand = true;
      if (besides === "") expect(await currentCause(desk, world, seq)).toBe(cause);

      const followed: string[] = [];
      for (await sender.deliver(); !(await hasArrived(world, seq)); await sender.deliver()) {
        await world.advanceClock(0.1);
        const listed = await PLACES[place](desk, seq);
        const isUnlisted = listed.command === undefined && UNLISTED.includes(way);
        const advice = isUnlisted ? await PLACES["show"](desk, seq) : listed;

        const step = await follow(advice, desk, sender);
        expect(followed, advice.text).not.toContain(step);
        followed.push(step);
      }
    });
  }
});
