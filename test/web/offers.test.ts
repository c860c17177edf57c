/** What the views offer: Resume, the values of menus, matches beside a search, and a range. */
import { describe, expect, test } from "bun:test";
import { dirname } from "node:path";
import { cropped, ticksOf } from "../../src/web/page/overview/scale.ts";
import { fixesOn } from "../../src/web/page/steps.ts";
import { attemptsText } from "../../src/web/page/words.ts";
import { DISPATCH, sh, Workstation } from "../support/workstation.ts";
import { build, NOW, STATES } from "../cli/states.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { BINARY } from "../support/home.ts";
import { only } from "../support/world.ts";
import { Looking, STOPPED } from "./looking.ts";
import { onceOnPostgres } from "../support/long.ts";

describe("Resume", () => {
  test.each([
    ["--to ann", "to=ann", true],
    ["--to ann", "to=ann&status=pending", true],
    ["--to ann", "to=ann&kind=k&status=pending", false],
    ["--to ann", "to=ann&to=bob", false],
    ["--to ann --kind k", "to=ann", false],
    ["--kind k", "kind=k", true],
    ["--kind k", "to=ann", false],
    ["--ordering-key o", "ordering-key=o", true],
    ["--all", "", true],
    ["--all", "to=ann", false],
  ])("of a hold %s is above the list %p, which has its scope: %p", async (scope, query, isHeld) => {
    using host = new Workstation();
    await host.runLine("enqueue --kind k --to ann --ordering-key o");
    await host.runLine(`hold ${scope} --note lunch`);
    const page = new Looking(host);
    const list = await page.messages(query);
    const command = `outbox resume ${scope}`;
    expect(list).toMatchObject({ isHeld, blockers: [{ said: "lunch", remedies: [{ command }] }] });
    await host.runLine(command.replace("outbox ", ""));
    expect(await page.messages(query)).toMatchObject({ isHeld: false, blockers: [] });
  });

  test("keeps to the destination and the source of its hold", async () => {
    using host = new Workstation();
    host.settings({ sources: { shop: host.file("shop.db") } });
    for (const source of ["default", "shop"])
      await host.runLine(`enqueue --source ${source} --kind k --to ann`);
    await host.runLine("hold --source shop --to ann");
    const page = new Looking(host);
    const terms = { to: "ann", source: "shop" };
    expect(await page.messages("to=ann")).toMatchObject({
      isHeld: false,
      blockers: [{ why: expect.stringMatching(/^shop: On hold/), remedies: [{ terms }] }],
    });
    expect((await page.messages(terms)).isHeld).toBe(true);
    for (const query of ["to=bob", "kind=k", "to=ann&source=default"])
      expect((await page.messages(query)).blockers).toEqual([]);
    const { destinations } = await page.overview();
    expect(destinations.map(({ resume }) => resume?.terms)).toEqual([undefined, terms]);
  });

  test("is wherever an open circuit breaker is shown", async () => {
    using place = await build(STATES["status-circuit"], NOW);
    const page = new Looking(place, STOPPED);
    const { troubles, destinations } = await page.overview();
    const destination = destinations.find(({ state }) => state.startsWith("circuit breaker"));
    const list = await page.messages({ ...destination?.look, status: "pending" });
    const message = await page.message(list.rows[0]?.ref ?? "");
    const resume = { verb: "resume", terms: { to: destination?.to } };
    expect([troubles[0], destination, message]).toMatchObject([{ resume }, { resume }, { resume }]);
    const retry = { label: "Retry failing" };
    expect(list).toMatchObject({ isHeld: false, blockers: [{ remedies: [retry, resume] }] });
    expect(fixesOn(null, only(troubles.slice(0, 1)))[0]).toMatchObject(retry);
  });
});

test.each([
  ["status=dead_letter", "max_attempts unresolvable rejected ack_timeout"],
  ["status=expired", "deadline cancelled replaced"],
  ["status=cancelled&status=acked", "cancelled consumer"],
  ["scheduled", "enqueued operator_retry"],
])("the Reason menu of %s has %s", async (query, values) => {
  using host = new Workstation();
  const { reasons } = await new Looking(host).messages(query);
  expect(reasons.map(({ value }) => value).join(" ")).toBe(values);
});

test("every reason has words, and a URL with an impossible one still works", async () => {
  using host = new Workstation();
  const page = new Looking(host);
  const { reasons } = await page.messages();
  expect(reasons).toHaveLength(15);
  expect(reasons.filter(({ label }) => !/^[a-z]+( [a-z]+)+$/.test(label))).toEqual([]);
  expect((await page.messages("status=dead_letter&reason=consumer")).rows).toEqual([]);
});

test.each(["SQLite", "PostgreSQL"])("a search in %s offers other matches", async (engine) => {
  await using opened = new AsyncDisposableStack();
  const host = opened.use(new Workstation());
  const database =
    engine === "SQLite" ? host.file("own.db") : opened.use(await freshSchema()).address;
  const notify_template = sh('echo "Refused by $OUTBOX_KIND, PGPASSWORD=sesame" >&2; exit 1');
  host.settings({ database, dispatch: { notify_template } });
  const to = "https://erp.example/v1/orders";
  await host.runLine(`enqueue --kind invoice --to ${to} --max-attempts 1`);
  await host.runLine("enqueue --kind mail --to ann");
  await host.runLine("run --once");
  const page = new Looking(host);
  for (const [search, looks] of [
    ["ERP.example", [{ to }]],
    ["erp.example/…/orders", [{ to }]],
    ["invoice", [{ kind: "invoice" }, { id: "1" }]],
    ["refused", [{ id: "2" }, { id: "1" }]],
    ["sesame", []],
    [".*", []],
  ] as const) {
    const { rows, suggestions } = await page.messages({ search });
    expect(rows).toEqual([]);
    expect(suggestions.map(({ look }) => look)).toEqual([...looks]);
  }
});

describe.each(["SQLite", "PostgreSQL"])("a pasted command on %s", (engine) => {
  const test = onceOnPostgres(engine);

  async function databaseIn(host: Workstation, opened: AsyncDisposableStack): Promise<string> {
    const file = host.file("it's $(my) own.db");
    return engine === "SQLite" ? file : opened.use(await freshSchema()).address;
  }

  test("sends a delivered message again, in spite of its dedup key", async () => {
    await using opened = new AsyncDisposableStack();
    const host = opened.use(new Workstation().settings({ dispatch: DISPATCH }));
    const db = `--db=${await databaseIn(host, opened)}`;
    const message = ["--kind=k", "--to=a'; $(b)", "--text=it's `c`", "--dedup-key=d"];
    await host.runInProcess(["enqueue", db, ...message], { stdout: /./ });
    const resendOf = async (id: string) =>
      (await new Looking(host, {}, [db]).message(id)).remedies.find(
        ({ label }) => label === "Send again",
      );
    expect(await resendOf("1")).toBeUndefined();
    await host.runUnchecked(["run", "--once", db]);
    const { command = "", verb } = (await resendOf("1")) ?? {};
    expect(verb).toBeNull();
    await host.runInProcess(["show", "1", db], { stdout: /Send again: +outbox ls --export 1 / });
    await paste(host, command);
    expect(await host.jsonInProcess(["ls", db, "--search=it's `c`"])).toMatchObject([
      { status: "pending", deliver_to: "a'; $(b)" },
      { status: "delivered" },
    ]);
  });

  test.each(["ls", "retry", "purge"])("finds the errors that %s --search missed", async (verb) => {
    await using opened = new AsyncDisposableStack();
    const notify_template = sh(`echo "-can't \\$connect" >&2; exit 1`);
    const host = opened.use(new Workstation().settings({ dispatch: { notify_template } }));
    const db = `--db=${await databaseIn(host, opened)}`;
    for (const to of ["ann", "bob"])
      await host.runInProcess(["enqueue", db, "--kind=k", `--to=${to}`, "--max-attempts=1"], {
        stdout: /./,
      });
    await host.runUnchecked(["run", "--once", db]);
    const line = [verb, db, "--to=ann", "--search=-CAN'T $"];
    const { stderr } = await host.runUnchecked(line);
    expect(stderr).toContain("search the last errors: outbox ls");
    const listed = await paste(host, stderr.replace(/^.*last errors: /, ""));
    expect(listed).toMatch(/^ID.*\n +1 .*can't \$connect +ann .*\n$/);
    await host.runInProcess([...line, "--error=connect"], {
      stdout: /^/,
      stderr: /^(outbox: no messages match\n)?$/,
    });
  });
});

/** Runs a command line in a shell, and returns its output. */
async function paste(host: Workstation, command: string): Promise<string> {
  const env = { ...host.env(), PATH: `${dirname(BINARY)}:${process.env["PATH"]}` };
  return Bun.$`sh -c ${command}`.cwd(host.home).env(env).text();
}

describe("the chart", () => {
  test.each([
    ["5m", "hour", 12],
    ["40m", "hour", 41],
    ["6h", "day", 25],
    ["3d", "day", 97],
  ] as const)("of an outbox that is %s old shows the %s in %d bars", async (age, range, bars) => {
    using place = await build({ scene: (past) => past.runner(age) }, NOW);
    const { figures } = await new Looking(place, STOPPED).overview("auto");
    const { from = 0, stepS = 0, buckets = [] } = figures === null ? {} : cropped(figures);
    expect([figures?.range, buckets.length]).toEqual([range, bars]);
    expect(from + bars * stepS).toBeGreaterThan(NOW);
    expect(ticksOf(range, { from, to: from + bars * stepS }).length).toBeGreaterThan(1);
  });

  test("keeps an outage that began before the range", async () => {
    using place = await build({ scene: (past) => past.cron("3d").runner("5m") }, NOW);
    const { figures } = await new Looking(place, STOPPED).overview("auto");
    expect(figures).toMatchObject({ range: "day", firstBucket: 0 });
  });
});

test("a retried message accounts for its attempts, and has its audit log in words", async () => {
  using host = new Workstation().settings({ dispatch: DISPATCH });
  const page = new Looking(host);
  await host.runLine("enqueue --kind k --to bad --max-attempts 2");
  const texts = [];
  for (const command of ["run --once", "retry 1", "run --once"]) {
    await host.runLine(command);
    texts.push(attemptsText(await page.message("1")));
  }
  expect(texts).toEqual([
    "1 of 2",
    "1 before a manual retry, 0 of 2 after it",
    "1 before a manual retry, 1 of 2 after it",
  ]);
  expect((await page.message("1")).audit).toMatchObject([
    { action: "dispatch.retry", text: expect.stringMatching(/^retried the message/) },
  ]);
});
