/** "Run now" enqueues the message of a schedule once, under the rules of every other change. */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import { rareTest, test } from "../support/matrix.ts";
import { DISPATCH, until, Workstation } from "../support/workstation.ts";
import { asUser } from "../fixtures/postgres/connecting.ts";
import { freshRole } from "../fixtures/postgres/database.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { Looking } from "./looking.ts";
import { Serving } from "./serving.ts";

const STANDUP = { cron: "0 9 * * mon-fri", kind: "reminder", to: "team" };
const RUN = "verb=run&schedule=standup";
const POST = { method: "POST" };

function withStandup(more: object = {}, settings: object = {}): Workstation {
  const schedules = { standup: { ...STANDUP, ...more } };
  return new Workstation().settings({ dispatch: DISPATCH, schedules, ...settings });
}

test("a paused schedule runs once for two requests, even before there is a database", async () => {
  using host = withStandup({ paused: true });
  const { schedules } = await new Looking(host).overview();
  expect(schedules).toMatchObject([{ next: "paused", nextAt: null, mayRun: true }]);
  await using web = await Serving.start(host);
  const { plan, ...preview } = await web.preview(RUN);
  expect(preview).toMatchObject({
    destinations: [{ to: "team", count: 1 }],
    command: "outbox schedules run standup",
  });
  const path = `api/change?plan=${plan}`;
  expect(await web.status(path, { authorization: null }, POST)).toBe(401);
  expect(await web.status(path, { origin: "https://other.example" }, POST)).toBe(403);
  const statuses = await Promise.all([web.status(path, {}, POST), web.status(path, {}, POST)]);
  expect(statuses.toSorted((one, other) => one - other)).toEqual([200, 409]);
  expect(host.rows()).toMatchObject([{ kind: "reminder", deliver_to: "team", status: "pending" }]);
  expect((await new Looking(host).overview()).schedules).toEqual([
    { ...schedules[0], last: expect.stringMatching(/^pending, /), look: { id: "1" } },
  ]);
});

rareTest("the report names the message in its source, and warns if it has no route", async () => {
  await using team = await reusedSchema();
  const dispatch = { routes: { other: DISPATCH } };
  using host = withStandup({ source: "team" }, { dispatch, sources: { team: team.address } });
  await using web = await Serving.start(host);
  const preview = await web.preview(RUN);
  expect(await web.change(preview)).toEqual({
    isDone: true,
    id: "team:1",
    says: ["Schedule standup enqueued a message", expect.stringMatching(/^No command is set/)],
  });
  await host.runLine(preview.command.replace("outbox ", ""));
  expect(await host.listField("deliver_to", "--source team")).toEqual(["team", "team"]);
});

rareTest("a read-only dashboard or role cannot run it", async () => {
  await using team = await reusedSchema();
  using host = withStandup({}, { database: team.address });
  const role = await freshRole();
  await host.runLine(`migrate --grant ${role} look`);
  for (const flags of [["--read-only"], ["--db", asUser(role, team.address)]]) {
    const { schedules } = await new Looking(host, {}, flags).overview();
    expect(schedules).toMatchObject([{ mayRun: false }]);
  }
  await using wall = await Serving.start(host, ["--read-only"]);
  expect(await wall.preview(RUN)).toMatchObject({ isReadOnly: true, plan: null });
  await using web = await Serving.start(host, ["--db", asUser(role, team.address)]);
  expect(await (await web.ask(`api/preview?${RUN}`)).text()).toContain("read-only access");
});

rareTest("only the schedule that the dialog showed is run", async () => {
  using host = withStandup();
  await host.runLine("run --once");
  await using web = await Serving.start(host);
  const { plan } = await web.preview(RUN);
  host.settings({ dispatch: DISPATCH, schedules: { standup: { ...STANDUP, to: "everybody" } } });
  expect(await (await web.ask(`api/change?plan=${plan}`, {}, POST)).text()).toContain(
    "out of date",
  );
  host.settings({ dispatch: DISPATCH });
  expect(await web.status(`api/preview?${RUN}`)).toBe(404);
  expect((await new Looking(host).overview()).schedules).toMatchObject([{ mayRun: false }]);
  expect(host.rows()).toEqual([]);
});

rareTest("the server answers while a run waits for a lock", async () => {
  using host = withStandup();
  await host.runLine("run --once");
  await using web = await Serving.start(host);
  const preview = await web.preview(RUN);
  using other = new Database(host.database);
  other.run("BEGIN IMMEDIATE");
  const { begun } = web.sleeps;
  const report = web.change(preview);
  await until(() => web.sleeps.begun > begun);
  expect(await web.status("")).toBe(200);
  other.run("ROLLBACK");
  expect(await report).toMatchObject({ isDone: true, id: "1" });
  expect(host.rows()).toHaveLength(1);
});
