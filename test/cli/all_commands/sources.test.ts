/**
 * Several databases, which commands that look show together, and commands that change treat one by
 * one.
 */
import { copyFileSync, rmSync, writeFileSync } from "node:fs";
import { expect, setDefaultTimeout, test } from "bun:test";
import { Database } from "bun:sqlite";
import * as fc from "fast-check";
import { ID } from "../../support/home.ts";
import { Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

/** Makes a workstation whose settings name these databases besides its own. */
function withSources(...names: readonly string[]): Workstation {
  const place = new Workstation();
  return place.settings({
    database: place.database,
    sources: Object.fromEntries(names.map((name) => [name, place.file(`${name}.db`)])),
    dispatch: { notify_template: ["/bin/true"] },
  });
}

async function enqueue(
  place: Workstation,
  source = "default",
  ...flags: string[]
): Promise<string> {
  const line = ["enqueue", "--kind", "k", "--to", "d", "--source", source, ...flags];
  return place.runInProcess(line, { stdout: ID });
}

const refs = async (place: Workstation, ...flags: string[]): Promise<unknown[]> =>
  (await place.jsonInProcess(["ls", ...flags])).map(({ ref }) => ref);

test.concurrent("ls lists the messages of all sources by the time of their enqueue", async () => {
  using place = withSources("shop", "blog");
  for (const source of ["default", "shop", "default", "blog", "shop"]) await enqueue(place, source);
  const all = ["1", "shop:1", "2", "blog:1", "shop:2"];
  expect(await refs(place)).toEqual(all.toReversed());
  expect(await refs(place, "--oldest", "--limit", "4")).toEqual(all.slice(0, 4));
  expect(await refs(place, "--source", "shop")).toEqual(["shop:2", "shop:1"]);
  expect(await refs(place, "--db", place.file("blog.db"))).toEqual(["blog:1"]);
  const table = await place.run(["ls"], { stdout: /./ });
  expect(table.split("\n").map((line) => line.trim().split(" ")[0])).toEqual([
    "ID",
    ...all.toReversed(),
  ]);
  // This variable makes one database the only one.
  const env = { OUTBOX_DB: place.file("shop.db") };
  await place.runInProcess(["ls"], { stdout: /^ +ID .*\nshop:2 .*\nshop:1 .*\n$/ }, { env });
});

test.concurrent(
  "ls merges the sources and stops at the limit, however the messages are distributed",
  async () => {
    using place = withSources("shop", "blog");
    const names = ["default", "shop", "blog"];
    for (const name of names) await enqueue(place, name);
    const rows = fc.array(fc.record({ source: fc.nat(2), at: fc.integer({ min: 1, max: 9 }) }), {
      maxLength: 12,
    });
    await fc.assert(
      fc.property(
        rows,
        fc.integer({ min: 0, max: 14 }),
        fc.boolean(),
        async (all, limit, oldest) => {
          for (const [at, name] of names.entries()) {
            using db = new Database(name === "default" ? place.database : place.file(`${name}.db`));
            db.run("DELETE FROM dispatch_outbox");
            for (const row of all
              .filter(({ source }) => source === at)
              .toSorted((a, b) => a.at - b.at))
              db.run(
                `INSERT INTO dispatch_outbox (id, kind, deliver_to, payload, next_attempt_at, created_at, updated_at)
             VALUES (lower(hex(randomblob(16))), 'k', 'd', '{}', 0, ?, 0)`,
                [row.at],
              );
          }
          const flags = ["--limit", String(limit), ...(oldest ? ["--oldest"] : [])];
          const said = all.length === 0 ? { stderr: /^outbox: no messages.*outbox enqueue/ } : {};
          const listed = await place.jsonInProcess(["ls", ...flags], said);
          const times = all.map(({ at }) => at).toSorted((one, other) => one - other);
          const expected = oldest ? times : times.toReversed();
          expect(listed.map(({ created_at: at }) => at)).toEqual(
            limit === 0 ? expected : expected.slice(0, limit),
          );
        },
      ),
      { numRuns: 60, seed: 18 },
    );
  },
);

test.concurrent("--after pages through one source", async () => {
  using place = withSources("shop");
  for (const source of ["default", "shop", "shop"]) await enqueue(place, source);
  await place.runInProcess(["ls", "--after", "2"], {
    code: 2,
    stderr: /--after.*--source.*default, shop/,
  });
  expect(await refs(place, "--after", "2", "--source", "shop")).toEqual(["shop:1"]);
  expect(await refs(place, "--after", "shop:2")).toEqual(["shop:1"]);
  for (const filter of [[], ["--kind", "k"]])
    await place.runInProcess(["ls", "--after", "shop:1", ...filter], {
      stderr: "outbox: no more messages\n",
    });
});

test.concurrent("an unreachable source does not hide the others", async () => {
  using place = withSources("shop", "team");
  await enqueue(place);
  await enqueue(place, "shop");
  writeFileSync(place.file("team.db"), "x".repeat(5_000));
  const away = /^outbox: source team .*not a database.* outbox ls --source team\n$/;
  expect(
    (await place.jsonInProcess(["ls"], { code: 74, stderr: away })).map(({ ref }) => ref),
  ).toEqual(["shop:1", "1"]);
  rmSync(place.file("team.db"));
  await place.runInProcess(["ls"], { code: 74, stdout: /./, stderr: /no database .*team\.db/ });
});

test.concurrent(
  "an unused default database is no source if the settings do not name it",
  async () => {
    using place = new Workstation();
    place.settings({ sources: { shop: place.file("shop.db") } });
    await enqueue(place, "shop");
    expect(await refs(place)).toEqual(["shop:1"]);
  },
);

test.concurrent(
  "an ID is found in any source, and a number refers to the default source",
  async () => {
    using place = withSources("shop", "team");
    await enqueue(place);
    const id = await enqueue(place, "shop", "--ack");
    writeFileSync(place.file("team.db"), "x".repeat(5_000));
    const [found] = await place.jsonInProcess(["show", id]);
    expect(found).toMatchObject({ id, ref: "shop:1" });
    expect(await place.jsonInProcess(["show", "1", id])).toMatchObject([
      { ref: "1" },
      { ref: "shop:1" },
    ]);
    await place.run(["ack", id, String(found?.["ack_token"])]);
    await place.runInProcess(["purge", id], { stdout: "1 message purged: 1 acked\n" });
    // The message may be in the database that does not answer.
    await place.runInProcess(["show", id], {
      code: 74,
      stderr: new RegExp(
        `^outbox: .*team\\.db.* not a database.*\\noutbox: .*${id} not found: .* purged .*\\n$`,
      ),
    });
    await place.runInProcess(["show", "7"], { code: 1, stderr: / 7 not found\n$/ });
  },
);

test.concurrent("an id that two sources have is refused with both names", async () => {
  using place = withSources("shop");
  await enqueue(place);
  const id = await enqueue(place);
  copyFileSync(place.database, place.file("shop.db"));
  const stderr = new RegExp(`${id}.* 2 and shop:2`);
  await place.runInProcess(["show", id], { code: 1, stderr });
  await place.runInProcess(["cancel", id, "1"], {
    code: 1,
    stdout: "1 message cancelled\n",
    stderr,
  });
  await place.runInProcess(["cancel", "shop:2"], { stdout: "1 message cancelled\n" });
  expect(place.row(2).status).toBe("pending");
});

test.concurrent(
  "a change by filter stays in one database, and says how many match elsewhere",
  async () => {
    using place = withSources("shop", "blog", "none");
    for (const source of ["default", "shop", "shop", "blog"]) await enqueue(place, source);
    await place.runInProcess(["cancel", "--kind", "k", "--dry-run"], {
      code: 1,
      stdout: "1 message would be cancelled\n",
      stderr: / 3 .*2 in shop, 1 in blog.*--source/,
    });
    await place.runInProcess(["cancel", "--all", "--source", "shop", "--source", "blog"], {
      stdout: "3 messages cancelled\n",
    });
    expect(
      (await place.jsonInProcess(["ls"], { code: 74, stderr: /none/ })).map(({ ref, status }) => [
        ref,
        status,
      ]),
    ).toEqual([
      ["blog:1", "expired"],
      ["shop:2", "expired"],
      ["shop:1", "expired"],
      ["1", "pending"],
    ]);
    await place.runInProcess(["cancel", "--all"], { stdout: "1 message cancelled\n" });
    await place.runInProcess(["retry", "1", "--source", "shop", "--source", "blog"], {
      code: 2,
      stderr: /--source.*shop:12/,
    });
  },
);
