/** Every count that is a link leads to a list with exactly that many messages. */
import { Database } from "bun:sqlite";
import { expect, test } from "bun:test";
import type { QueryParams } from "../../src/web/shapes.ts";
import { withStatus } from "../../src/web/page/url.ts";
import { DISPATCH, sh, Workstation } from "../support/workstation.ts";
import { build, NOW, STATES } from "../cli/states.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { homeIn } from "../fixtures/web/week.ts";
import { Looking, STOPPED } from "./looking.ts";

type Link = readonly [name: string, count: number, look: QueryParams];

/** Returns the counts that the overview shows as links. */
async function linksOn(page: Looking, range: string): Promise<Link[]> {
  const { troubles, figures, destinations, dead } = await page.overview(range);
  return [
    ...troubles.flatMap(({ why, look, lookLabel }): Link[] =>
      look === null || lookLabel !== null ? [] : [[why, Number(/^\d+/.exec(why) ?? 1), look]],
    ),
    ...(figures?.linked ?? []).map((name): Link => [
      name,
      figures?.totals[name] ?? 0,
      figures?.looks[name] ?? {},
    ]),
    ...destinations.flatMap(({ to, waiting, running, look, source, hasAbandoned }): Link[] =>
      hasAbandoned
        ? []
        : [
            [
              `pending to ${to}`,
              waiting,
              { ...look, ...(source && { source }), status: "pending" },
            ],
            [
              `delivering to ${to}`,
              running,
              { ...look, ...(source && { source }), status: "delivering" },
            ],
          ],
    ),
    ...dead.map(({ why, count, look }): Link => [why, count, look]),
  ];
}

/** Compares each link with its list, and returns the names of the links. */
async function checkedLinks(page: Looking, range = "day"): Promise<string[]> {
  const links = await linksOn(page, range);
  for (const [name, count, look] of links) {
    const listed = "id" in look ? 1 : (await page.rows(look)).length;
    expect({ name, count: listed }).toEqual({ name, count });
  }
  return links.map(([name]) => name);
}

test.each([
  ...Object.keys(STATES).filter((name) => name.startsWith("status") && !name.endsWith("-160")),
  "ls-mix",
  "show-killed",
])("the links of %s", async (name) => {
  using place = await build(STATES[name], NOW);
  await checkedLinks(new Looking(place, STOPPED));
});

test.each(["busy", "sources"] as const)("the links and tabs of a %s week", async (state) => {
  using home = await homeIn(state, 1);
  const page = new Looking(home);
  for (const range of ["hour", "week"]) await checkedLinks(page, range);
  const names = (await checkedLinks(page)).join("\n");
  for (const wanted of [/^waiting$/m, /^died$/m, /circuit breaker/, /on hold/, /dead letters in/])
    expect(names).toMatch(wanted);
  const key = (await page.overview()).troubles.find(({ why }) => why.includes("ordering key"));
  expect(key?.lookLabel).toBe(`Show message ${key?.look?.["id"]}`);

  for (const query of [
    "",
    "failing",
    "due-before=1m",
    "to=seat-5",
    "status=dead_letter&reason=rejected",
  ]) {
    const filter = [...new URLSearchParams(query)];
    for (const [tab, { count }] of Object.entries((await page.messages(query)).counts)) {
      const behind = withStatus(filter, tab === "all" ? "" : tab).map((each) => each.join("="));
      expect([tab, (await page.rows(behind.join("&"))).length]).toEqual([tab, count]);
    }
  }
});

test.each(["SQLite", "PostgreSQL"])("a total in %s is a link while it is true", async (engine) => {
  await using opened = new AsyncDisposableStack();
  const host = opened.use(new Workstation());
  const database =
    engine === "SQLite" ? host.file("own.db") : opened.use(await freshSchema()).address;
  host.settings({ database, dispatch: DISPATCH });
  const page = new Looking(host);
  const linked = async () => (await checkedLinks(page)).filter((name) => !name.includes(" "));
  for (const to of ["me", "bad", "bad"]) await host.runLine(`enqueue --kind k --to ${to}`);
  await host.runLine("run --once");
  expect(await linked()).toEqual(["delivered", "died"]);
  await host.runLine("retry 2");
  expect(await linked()).toEqual(["waiting", "delivered"]);
  await host.runLine("purge 1");
  expect(await linked()).toEqual(["waiting"]);
});

test("dead letters that were marked as seen are in neither the count nor its list", async () => {
  using host = new Workstation().settings({ dispatch: DISPATCH });
  const dies = ["enqueue --kind k --to bad", "run --once"];
  for (const command of [...dies, "status --seen", ...dies, ...dies]) await host.runLine(command);
  expect((await checkedLinks(new Looking(host)))[0]).toStartWith("2 dead letters since");
});

test("failed attempts are no link, even if as many messages are failing", async () => {
  using host = new Workstation().settings({ dispatch: { notify_template: sh("exit 1") } });
  await host.runLine("enqueue --kind k --to me");
  await host.runLine("run --once");
  const { figures } = await new Looking(host).overview();
  expect(figures).toMatchObject({ totals: { failed: 1 }, linked: ["waiting"] });
});

test("a problem that counts only a part of a list has a separate link", async () => {
  using host = new Workstation().settings({ dispatch: DISPATCH });
  for (const flags of ["", "", " --delay 1h"])
    await host.runLine(`enqueue --kind k --to me${flags}`);
  expect((await new Looking(host).overview()).troubles).toMatchObject([
    { why: expect.stringMatching(/^2 messages/), lookLabel: "Show related messages" },
  ]);
});

test("a large backlog has an exact total, marked destinations and no invented history", async () => {
  using host = new Workstation();
  const database = host.file("own.db");
  host.settings({ database });
  await host.runLine("enqueue --kind k --to ann");
  using db = new Database(database);
  db.run(`INSERT INTO dispatch_outbox
      (id, kind, deliver_to, payload, next_attempt_at, created_at, updated_at)
    WITH RECURSIVE g (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM g WHERE n < 10000)
    SELECT printf('%032x', n), kind, deliver_to, payload, next_attempt_at, created_at, updated_at
    FROM g, dispatch_outbox`);
  const { figures, destinations } = await new Looking(host).overview("auto");
  expect(destinations).toMatchObject([{ to: "ann", isSampled: true }]);
  expect(figures).toMatchObject({ range: "day", firstBucket: 0, totals: { waiting: 10_001 } });
  expect(figures?.backlog.filter((count) => count !== null)).toEqual([10_001]);
});
