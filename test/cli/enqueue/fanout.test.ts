/** `enqueue` with a repeated `--to`, on both engines. */
import { describe, expect } from "bun:test";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { rareTest } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";

const KEY = ["--dedup-key", "k"];

function to(...destinations: readonly string[]): string[] {
  return ["enqueue", "--kind", "note", ...destinations.flatMap((each) => ["--to", each])];
}

async function column(place: Workstation, name: string, ...filter: string[]): Promise<string> {
  const rows = await place.jsonInProcess(["ls", ...filter]);
  return rows
    .toSorted((a, b) => Number(a["seq"]) - Number(b["seq"]))
    .map((row) => row[name])
    .join(" ");
}

async function idsOf(place: Workstation, ...args: readonly string[]): Promise<unknown[]> {
  return (await place.jsonInProcess(args)).map(({ id }) => id);
}

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const declaring =
    (declare: typeof test) =>
    (name: string, body: (place: Workstation) => Promise<void>): void => {
      declare(name, async () => {
        await using server = engine === "SQLite" ? null : await reusedSchema();
        using place = new Workstation().settings({
          ...(server && { database: server.address }),
          dispatch: { notify_template: sh('test "$OUTBOX_DELIVER_TO" != down') },
        });
        await body(place);
      });
    };
  const scenario = declaring(test);
  const rareScenario = declaring(rareTest);

  scenario("each destination gets a key once, however the calls are grouped", async (place) => {
    const [a] = await idsOf(place, ...to("a"), ...KEY);
    const [b, ...rest] = await idsOf(place, ...to("b", "a", "b"), ...KEY);
    expect(rest).toEqual([a]);
    expect(await idsOf(place, ...to("b"), ...KEY)).toEqual([b]);
    expect((await idsOf(place, ...to("c", "b"), ...KEY))[1]).toBe(b);
    expect(await column(place, "deliver_to")).toBe("a b c");
  });

  rareScenario("long destinations stay distinct, and URLs stay out of keys", async (place) => {
    const url = `https://example.com/${"s".repeat(2_000)}`;
    const args = [...to(`${url}1`, `${url}2`), ...KEY];
    const ids = await idsOf(place, ...args);
    expect(new Set([...ids, ...(await idsOf(place, ...args))]).size).toBe(2);
    expect(await column(place, "dedup_key")).not.toContain("example");
  });

  rareScenario("a conflict or invalid input stores nothing", async (place) => {
    await idsOf(place, ...to("a", "b"), ...KEY);
    const conflict = [...to("c", "b"), ...KEY, "--on-duplicate", "fail"];
    await place.runInProcess(conflict, { code: 1, stderr: /already used/ });
    await place.runInProcess([...conflict, "--now"], { code: 1, stderr: /already used/ });
    await place.runInProcess(to("c", " "), { code: 65, stderr: /deliver_to/ });
    await place.runInProcess([...to("c", "d"), "--dedup-key", "k".repeat(1_024)], {
      code: 65,
      stderr: /too long/,
    });
    expect(await column(place, "deliver_to")).toBe("a b");
  });

  rareScenario("replace affects only its destinations, and filters match all", async (place) => {
    await idsOf(place, ...to("a", "b"), ...KEY);
    await idsOf(place, ...to("b", "c"), ...KEY, "--on-duplicate", "replace");
    for (const key of ["k 2", "k2"]) await idsOf(place, ...to("d"), "--dedup-key", key);
    expect(await column(place, "status", ...KEY)).toBe("pending expired pending pending");
    await place.jsonInProcess(["cancel", ...KEY]);
    expect(await column(place, "deliver_to", "--status", "pending")).toBe("d d");
  });

  scenario("batch lines fan out unless they name a destination", async (place) => {
    const stdin = '{"dedup_key":"k"}\n{"deliver_to":"c"}\n{"dedup_key":"k"}\n{}';
    await place.runInProcess([...to("a", "b"), "--batch", "-", "--quiet"], {}, { stdin });
    expect(await column(place, "deliver_to")).toBe("a b c a b");
  });

  rareScenario("--now tries every destination once, also along an ordering key", async (place) => {
    await place.jsonInProcess([...to("a", "down", "b"), ...KEY, "--now"], { stderr: /down/ });
    await place.jsonInProcess([...to("a", "c"), ...KEY, "--now"], { stderr: /already exists/ });
    await place.jsonInProcess([...to("a", "b"), "--ordering-key", "o", "--now"]);
    expect(await column(place, "deliver_to", "--status", "delivered")).toBe("a b c a b");
    expect(await column(place, "attempt")).toBe("1 1 1 1 1 1");
  });
});
