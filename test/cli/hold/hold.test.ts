/** Holds: what they stop, for how long, and how they end. */
import { describe, expect, setDefaultTimeout } from "bun:test";
import { Database } from "bun:sqlite";
import { yearsAhead } from "../../support/clocks.ts";
import { ID, TestHome } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const workstation = (): Workstation =>
  new Workstation().settings({ dispatch: { notify_template: sh("exit 0") } });

const UNKNOWN = { stderr: /^outbox: no recent message has the destination "a.*"\n$/ };

test("a hold stops existing and new messages, and resume releases them all", async () => {
  using place = workstation();
  await place.enqueue({}, { kind: "other" }, { deliver_to: "seat-2" });
  await place.run(["hold", "--to", "seat-1"], {
    stdout: /to seat-1 .* until resumed/,
  });
  await place.enqueue({});
  expect(await place.drain()).toMatchObject({ attempted: 1, delivered: 1 });
  expect(place.rows().map(({ status, attempt }) => `${status} ${attempt}`)).toEqual([
    "pending 0",
    "pending 0",
    "delivered 1",
    "pending 0",
  ]);
  await place.run(["resume", "--to", "seat-1"], { stdout: "1 hold ended\n" });
  expect(await place.drain()).toMatchObject({ attempted: 3, delivered: 3 });
});

rareTest.each([
  [["--kind", "ping"], [2, 3], "messages of kind ping"],
  [["--ordering-key", "a"], [1, 3], "messages with ordering key a"],
  [
    ["--kind", "ping", "--ordering-key", "a", "--to", "seat-1"],
    [1, 2, 3],
    "messages of kind ping with ordering key a to seat-1",
  ],
  [["--all"], [], "all messages"],
])("hold %j lets %j through", async (flags, sent, what) => {
  using place = workstation();
  await place.enqueue(
    { ordering_key: "b", deliver_to: "seat-2" },
    { kind: "other", ordering_key: "a" },
    { kind: "more" },
  );
  await place.runInProcess(["hold", ...flags], {
    stdout: new RegExp(`^${what} are .* until resumed`),
  });
  await place.jsonInProcess(["run", "--once"]);
  expect(place.rows().flatMap(({ seq, status }) => (status === "delivered" ? [seq] : []))).toEqual(
    sent,
  );
});

test("a held message expires all the same", async () => {
  using place = workstation();
  await place.enqueue({ expires_at: 4_000_000_000 });
  await place.runInProcess(["hold", "--all"], { stdout: /./ });
  place.sql("UPDATE dispatch_outbox SET expires_at = created_at, next_attempt_at = created_at");
  expect(await place.jsonInProcess(["run", "--once"])).toMatchObject([
    { attempted: 1, expired: 1 },
  ]);
});

test("hold --until ends at a local time, and a past time leaves the hold as it is", async () => {
  using place = workstation();
  await place.enqueue({});
  const hold = ["hold", "--to", "seat-1", "--until"];
  await place.runInProcess([...hold, "07:00", "--dry-run"], {
    stdout: /would be on hold until .* 07:00/,
  });
  const justPassed = `${new Date(Date.now() - 600_000).toISOString().slice(11, 16)} UTC`;
  const [next] = await place.jsonInProcess([...hold, justPassed]);
  expect(next?.["ends_at"]).toBeGreaterThan(Date.now() / 1_000 + 23 * 3_600);
  const later = `${yearsAhead(2)}-01-01 07:00`;
  await place.runInProcess([...hold, later], { stdout: new RegExp(`until ${later}`) });
  await place.runInProcess([...hold, "2020-01-01"], {
    code: 2,
    stderr: /--until 2020-01-01 is in the past/,
  });
  await place.runInProcess([...hold, "07:00", "--for", "1h"], {
    code: 2,
    stderr: /--for.*--until/,
  });
  await place.runInProcess([...hold, "dawn"], { code: 2, stderr: /--until .*dawn/ });
  await place.runInProcess(["hold", "--until", "07:00"], { code: 2, stderr: /requires --to/ });
  const [{ ends_at } = {}] = await place.jsonInProcess(["hold"]);
  expect(ends_at).toBe(Date.parse(`${later}+01:00`) / 1_000);
  expect(await place.jsonInProcess(["run", "--once"])).toMatchObject([{ attempted: 0 }]);
});

test("hold --for ends by itself", async () => {
  using place = workstation();
  await place.enqueue({});
  await place.runInProcess(["hold", "--all", "--for", "1h"], {
    stdout: /^all messages .* until \d{4}-/,
  });
  expect(await place.jsonInProcess(["run", "--once"])).toMatchObject([{ attempted: 0 }]);
  place.sql("UPDATE dispatch_holds SET ends_at = created_at");
  await place.runInProcess(["hold"], { stderr: /no active holds/ });
  expect(await place.jsonInProcess(["run", "--once"])).toMatchObject([{ delivered: 1 }]);
});

rareTest(
  "hold alone lists what is held, escaped, and holding the same again changes it",
  async () => {
    using place = new TestHome();
    await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: ID });
    expect(await place.json(["hold"], { stderr: /no active holds/ })).toEqual([]);
    const [first] = await place.json(["hold", "--to", "a\u001b[2J", "--note", "x\ny"], UNKNOWN);
    expect(Object.keys(first ?? {})).toEqual([
      "id",
      "deliver_to",
      "kind",
      "ordering_key",
      "note",
      "created_at",
      "ends_at",
      "actor",
      "moving_to",
    ]);
    const again = await place.run(
      ["hold", "--to", "a\u001b[2J", "--for", "1h", "--force", "--json"],
      {
        stdout: /./,
      },
    );
    expect(JSON.parse(again)).toMatchObject({
      id: 1,
      deliver_to: "a\u001b[2J",
      kind: null,
      note: "x\ny",
    });
    await place.run(["hold", "--kind", "k", "--ordering-key", "o"], { stdout: /./ });
    const table = await place.run(["hold"], {
      stdout: /^TO +KIND +ORDERING KEY +SINCE +ENDS +BY +NOTE\na\\x1b\[2J +any +any +/,
    });
    const me = Bun.spawnSync(["id", "-un"]).stdout.toString().trim();
    expect(table).toMatch(/x\\x0ay\nany +k +o +\S.* - +\S+$/);
    expect(table).toEndWith(` ${me}`);
    expect((await place.json(["hold"])).map(({ id }) => id)).toEqual([1, 2]);
  },
);

rareTest("resume ends exactly the named hold, and exits 1 if there was none", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: ID });
  await place.runInProcess(["hold", "--to", "a", "--kind", "k"], { stdout: /./, ...UNKNOWN });
  await place.runInProcess(["hold", "--all"], { stdout: /./ });
  await place.runInProcess(["resume", "--to", "a"], {
    code: 1,
    stdout: "0 holds ended\n",
    stderr: /nothing to resume.* to a;.*outbox hold/,
  });
  const stderr = /^outbox: all messages stay under the hold .*: outbox resume --all\n$/;
  expect(await place.json(["resume", "--kind", "k", "--to", "a"], { stderr })).toEqual([
    { changed: 1, refused: 0, left_holds: [expect.objectContaining({ deliver_to: null })] },
  ]);
  expect(await place.jsonInProcess(["resume", "--all"])).toEqual([{ changed: 1, refused: 0 }]);
  expect(
    await place.jsonInProcess(["resume", "--all"], {
      code: 1,
      stderr: /no holds/,
    }),
  ).toEqual([{ changed: 0, refused: 0 }]);
});

describe("a destination with an open circuit breaker", () => {
  const dispatch = (command: string, cooldown: string) => ({
    dispatch: {
      notify_template: sh(command),
      circuit: { failures: 1, cooldown },
      backoff: { base: 0 },
    },
  });

  rareTest(
    "is tried again after resume --to, but not after a wider or narrower resume",
    async () => {
      using place = workstation().settings(dispatch("exit 1", "1h"));
      await place.enqueue({}, {});
      await place.jsonInProcess(["run", "--once"], { stderr: /seat-1 keeps failing/ });
      await place.runInProcess(["hold", "--to", "seat-1"], { stdout: /./ });
      place.settings(dispatch("exit 0", "1h"));
      for (const other of [
        ["--kind", "ping", "--to", "seat-1"],
        ["--to", "seat-2"],
      ])
        await place.runInProcess(["resume", ...other], {
          code: 1,
          stdout: "0 holds ended\n",
          stderr: /nothing to resume/,
        });
      const both = (ended: string): string =>
        `1 hold ${ended}\nthe circuit breaker pause for seat-1 ${ended}\n`;
      await place.runInProcess(["resume", "--to", "seat-1", "--dry-run"], {
        stdout: both("would be ended"),
      });
      expect(await place.jsonInProcess(["run", "--once"])).toMatchObject([{ attempted: 0 }]);
      await place.runInProcess(["resume", "--to", "seat-1"], { stdout: both("ended") });
      expect(await place.jsonInProcess(["run", "--once"])).toMatchObject([{ delivered: 2 }]);
    },
  );

  rareTest("counts as one change where nothing is held", async () => {
    using place = workstation().settings(dispatch("exit 1", "1h"));
    await place.enqueue({});
    await place.jsonInProcess(["run", "--once"], { stderr: /seat-1 keeps failing/ });
    expect(await place.jsonInProcess(["resume", "--to", "seat-1", "--dry-run"])).toEqual([
      { changed: 1, refused: 0 },
    ]);
    expect(await place.jsonInProcess(["resume", "--to", "seat-1"])).toEqual([
      { changed: 1, refused: 0 },
    ]);
    expect(
      await place.jsonInProcess(["resume", "--to", "seat-1"], { code: 1, stderr: /./ }),
    ).toEqual([{ changed: 0, refused: 1 }]);
  });

  rareTest("is tried again as soon as the settings of an active runner allow it", async () => {
    using place = workstation().settings(dispatch("exit 1", "1h"));
    await place.enqueue({});
    const runner = place.background("run");
    await until(() => /seat-1 keeps failing/.test(runner.readStderr()));
    expect(await place.jsonInProcess(["run", "--once", "--dry-run"])).toEqual([]);
    place.settings(dispatch("exit 0", "1ms"));
    await until(() => place.row(1).status === "delivered");
  });
});

test("--dry-run says what would be held or ended, and changes nothing", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: ID });
  await place.runInProcess(["hold", "--kind", "k", "--dry-run"], {
    stdout: /kind k would .* until resumed/,
  });
  expect(await place.jsonInProcess(["hold", "--kind", "k", "--dry-run"])).toMatchObject([
    { id: null, kind: "k" },
  ]);
  await place.runInProcess(["resume", "--all", "--dry-run"], {
    code: 1,
    stdout: "0 holds would be ended\n",
    stderr: /no holds/,
  });
  await place.runInProcess(["hold", "--kind", "k"], { stdout: /./ });
  await place.runInProcess(["resume", "--kind", "k", "--dry-run"], {
    stdout: "1 hold would be ended\n",
  });
  expect(await place.jsonInProcess(["hold"])).toHaveLength(1);
});

test("hold and resume leave one audit row each", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: ID });
  await place.runInProcess(["hold", "--to", "a", "--note", "why"], { stdout: /./, ...UNKNOWN });
  await place.runInProcess(["resume", "--to", "a"], { stdout: /./ });
  await place.runInProcess(["resume", "--to", "a"], { code: 1, stdout: /./, stderr: /./ });
  using db = new Database(place.database, { readonly: true });
  const events = db
    .query<{ action: string; actor: string; details: string }, []>(
      "SELECT action, actor, details FROM admin_events",
    )
    .all();
  expect(events.map(({ action }) => action)).toEqual(["dispatch.hold", "dispatch.resume"]);
  expect(events[0]?.actor).toMatch(/^uid \d+$/);
  expect(JSON.parse(events[0]?.details ?? "")).toMatchObject({
    deliver_to: "a",
    kind: null,
    note: "why",
  });
});

rareTest.each([
  [["hold", "--for", "1h"], /hold .*--to, --kind, --ordering-key or --all/],
  [["hold", "--force"], /hold .*--to, --kind, --ordering-key or --all/],
  [["hold", "--dry-run"], /hold .*--to, --kind, --ordering-key or --all/],
  [["hold", "--all", "--for", "0"], /--for .*than 0/],
  [["resume"], /resume .*--to, --kind, --ordering-key or --all/],
  [["hold", "--all", "--to", "a"], /--all .*combined.* --to/],
  [["hold", "--to="], /--to .*empty/],
])("%j is refused", async (words, stderr) => {
  using place = new TestHome();
  // The built program runs one case of each command. The others run in this process.
  await (words.length === 1 || words[1] === "--dry-run"
    ? place.run(words, { code: 2, stderr })
    : place.runInProcess(words, { code: 2, stderr }));
});
