/** "End hold" and "Reset circuit breaker" each do only what they say, unlike `outbox resume`. */
import { describe, expect } from "bun:test";
import { fixesOn, stepsOfFixes } from "../../src/web/page/steps.ts";
import { queryOf } from "../../src/web/page/url.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { Workstation } from "../support/workstation.ts";
import { Looking } from "./looking.ts";
import { Serving } from "./serving.ts";
import { onceOnPostgres } from "../support/long.ts";

const END = "End hold";
const RESET = "Reset circuit breaker";

/** Returns the preview query of each button above the list of ann, by its label. */
async function buttonsOf(host: Workstation): Promise<Record<string, string>> {
  const { blockers } = await new Looking(host).messages("to=ann");
  const steps = blockers.flatMap((problem) => stepsOfFixes(fixesOn(null, problem)));
  return Object.fromEntries(
    steps.map(({ label, verb, params }) => [label, queryOf([["verb", verb], ...params])]),
  );
}

describe.each(["SQLite", "PostgreSQL"])("a destination with both in %s", (engine) => {
  const test = onceOnPostgres(engine);

  async function blocked() {
    await using opened = new AsyncDisposableStack();
    const host = opened.use(new Workstation());
    const database =
      engine === "SQLite" ? host.file("own.db") : opened.use(await reusedSchema()).address;
    host.settings({ database, dispatch: { notify_template: ["false"], circuit: { failures: 1 } } });
    await host.runLine("enqueue --kind k --to ann");
    await host.runUnchecked(["run", "--once"]);
    await host.runLine("hold --to ann");
    const web = opened.use(await Serving.start(host));
    const all = opened.move();
    return { host, web, [Symbol.asyncDispose]: () => all.disposeAsync() };
  }

  const WORDS = {
    [END]: { title: "1 hold will end", says: ["1 hold ended"], note: /circuit breaker stays open/ },
    [RESET]: {
      title: "The circuit breaker will be reset",
      says: ["The circuit breaker for ann was reset"],
      note: /hold stays in effect/,
    },
  };

  test.each([
    [END, RESET],
    [RESET, END],
  ] as const)("keeps the other after %p", async (first, second) => {
    await using both = await blocked();
    const { host, web } = both;
    const buttons = await buttonsOf(host);
    expect(Object.keys(buttons)).toEqual(["Retry failing", RESET, END]);
    const { title, says, note } = WORDS[first];
    const preview = await web.preview(buttons[first] ?? "");
    const late = await web.preview(buttons[first] ?? "");
    expect(await web.change(preview)).toEqual({ isDone: true, says });
    expect(Object.keys(await buttonsOf(host))).toEqual(
      second === END ? [END] : ["Retry failing", RESET],
    );
    // No command does only this.
    expect(preview).toMatchObject({ title, notes: [expect.stringMatching(note)], command: "" });

    expect(await web.change(late)).toMatchObject({ isDone: false });
    expect(await web.preview(buttons[first] ?? "")).toMatchObject({ plan: null });
    const last = await web.preview(buttons[second] ?? "");
    expect(last).toMatchObject({ notes: [], command: "outbox resume --to ann" });
    expect(await web.change(last)).toEqual({ isDone: true, says: WORDS[second].says });
    expect(await buttonsOf(host)).toEqual({});
  });

  test("loses both to a plain resume, and is warned before a retry resets its circuit", async () => {
    await using both = await blocked();
    const { host, web } = both;
    expect((await web.preview("verb=retry&failing")).what).toContain("Circuit breakers");
    expect((await web.preview("verb=retry&id=1")).what).not.toContain("Circuit breakers");
    expect(await web.status("api/preview?verb=resume&to=ann&only=both")).toBe(400);
    await web.change(await web.preview("verb=resume&to=ann"));
    expect(await buttonsOf(host)).toEqual({});
  });
});
