/** A schedule takes the kind and destination that `enqueue` would. */
import { expect, test } from "bun:test";
import { freshSchema } from "../../fixtures/postgres/database.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

const dispatch = {
  notify_template: sh('echo "$OUTBOX_KIND to $OUTBOX_DELIVER_TO" >> "$HOME/log"'),
};
const defaults = { kind: "note", to: "me" };
const TEA = { every: "1s", text: "tea" };

test.each(["sqlite", "postgres"])(
  "a schedule uses the defaults for what it does not set, on %s",
  async (engine) => {
    await using schema = engine === "sqlite" ? null : await freshSchema();
    const schedules = {
      a: TEA,
      b: { ...TEA, to: "you" },
      c: { ...TEA, kind: "tea" },
      d: { ...TEA, kind: "memo" },
    };
    using host = new Workstation().settings({
      database: schema?.address,
      defaults,
      dispatch: { ...dispatch, routes: { memo: dispatch } },
      schedules,
    });
    const addresses = ["note to me", "note to you", "tea to me", "memo to memo"];

    const listed = await host.jsonInProcess(["schedules"]);
    expect(listed.map(({ kind, deliver_to }) => [kind, deliver_to].join(" to "))).toEqual(
      addresses,
    );

    host.background("run");
    await until(() => new Set(host.lines("log")).size >= addresses.length);
    expect(new Set(host.lines("log"))).toEqual(new Set(addresses));
  },
);

test("after init, cron and text are enough", async () => {
  using host = new Workstation();
  await host.runLine("init");
  await host.sh(`echo 'schedules: { tea: { cron: "@daily", text: tea } }' >> ${host.settingsFile}`);
  await host.runInProcess(["config", "check"], { stdout: /: ok\n$/ });

  await host.runLine("schedules run tea");
  await host.runLine("enqueue --text tea");
  const [scheduled, enqueued] = host.rows();
  const { kind, deliver_to, max_attempts } = enqueued;
  expect(scheduled).toMatchObject({ kind, deliver_to, max_attempts });
});

test("config show names the line that gives a schedule its kind and destination", async () => {
  using host = new Workstation().settingsText(`defaults:
  kind: note
  to: me
schedules:
  a: { every: 1h }
  b: { every: 1h, to: you }
  c: { every: 1h, kind: tea }
`);
  const shown = await host.runLine("config show");
  const rows = shown.matchAll(/^schedules\.(\w\.(?:kind|to)) +(\w+) +\S+:(\d)$/gm);
  expect([...rows].map((row) => row.slice(1).join(" "))).toEqual([
    "a.kind note 2",
    "a.to me 3",
    "b.kind note 2",
    "b.to you 6",
    "c.kind tea 7",
    "c.to me 3",
  ]);
});

test.each([
  [{}, "needs a kind, because defaults.kind is not set"],
  [{ to: "me" }, "needs a kind, because defaults.kind is not set"],
])("with the defaults %j, it is refused as enqueue is", async (partial, error) => {
  using host = new Workstation().settings({ defaults: partial, dispatch, schedules: { a: TEA } });
  expect(await host.runLine("config check", { code: 78 })).toEndWith(`schedules.a ${error}`);
  await host.runLine("enqueue --text tea", { code: 2 });
});

test("a misspelled kind is a mistake, and is not replaced by the default", async () => {
  const schedules = { a: { ...TEA, knid: "tea" } };
  using host = new Workstation().settings({ defaults, dispatch, schedules });
  for (const line of ["config check", "schedules run a", "run --once"])
    expect(await host.runLine(line, { code: 78 })).toContain("did you mean kind?");

  host.aheadS = 60;
  await host.runLine("run --once", { code: 78 });
  expect(host.lines("log")).toEqual([]);
});

test("a runner follows a change of the defaults", async () => {
  const schedules = { tea: TEA };
  using host = new Workstation().settings({ defaults, dispatch, schedules });
  host.background("run");
  await until(() => host.lines("log").length > 0);
  expect(host.lines("log")[0]).toBe("note to me");

  host.settings({ defaults: { kind: "memo", to: "you" }, dispatch, schedules });
  await until(() => host.lines("log").includes("memo to you"));
});
