/** Commands that only look: ls, show and status. */
import { Database } from "bun:sqlite";
import { expect } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { OutboxClient } from "../../../src/index.ts";
import { ID, TestHome } from "../../support/home.ts";
import { inProcess } from "../../support/in_process.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, until, WAITS, Workstation } from "../../support/workstation.ts";

async function filled(place: TestHome, count: number): Promise<void> {
  const stdin = Array.from(
    { length: count },
    (_, at) => `{"kind":"k${at % 2}","deliver_to":"d${at % 3}"}\n`,
  ).join("");
  await place.runInProcess(["enqueue", "--batch", "-"], { stdout: /./ }, { stdin });
}
const seqs = (rows: readonly Record<string, unknown>[]) => rows.map((row) => row["seq"]);

test.each([
  [["ls"]],
  [["show", "1"]],
  [["status", "--json"]],
  [["cancel", "1"]],
  [["retry", "1"]],
  [["purge", "1"]],
  [["ack", "1", "t"]],
  [["migrate"]],
  [["hold"]],
  [["hold", "--all"]],
  [["resume", "--all"]],
])("%j reports a missing database, and does not create it", async (args) => {
  using place = new TestHome();
  await place.runInProcess(args, { code: 1, stderr: /^outbox: no database at .*outbox\.db; / });
  expect(existsSync(place.database)).toBeFalse();
});

test("ls prints a table, newest first", async () => {
  using place = new TestHome();
  await filled(place, 3);
  const lines = (await place.run(["ls"], { stdout: /./ })).split("\n");
  expect(lines[0]).toMatch(
    /^ID {2}STATUS {3}DETAILS +DESTINATION {2}KIND {2}ATTEMPT +AGE {2}TEXT$/,
  );
  expect(lines.slice(1).map((line) => line.trim().split(/ +/)[0])).toEqual(["3", "2", "1"]);
});

test("ls --json has no payload and no token", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--ack"], { stdout: ID });
  const [row] = await place.json(["ls"]);
  for (const secret of ["payload", "ack_token", "lock_token"])
    expect(row).not.toHaveProperty(secret);
  expect(row).toMatchObject({ seq: 1, ack_required: 1, metadata: {} });
});

test("ls filters, limits and paginates", async () => {
  using place = new TestHome();
  await filled(place, 12);
  expect(
    seqs(await place.jsonInProcess(["ls", "--kind", "k0", "--to", "d0", "--to", "d1"])),
  ).toEqual([11, 7, 5, 1]);
  expect(seqs(await place.jsonInProcess(["ls", "--limit", "2"]))).toEqual([12, 11]);
  expect(seqs(await place.jsonInProcess(["ls", "--limit", "2", "--after", "11"]))).toEqual([10, 9]);
  expect(
    seqs(await place.jsonInProcess(["ls", "--limit", "2", "--after", "11", "--oldest"])),
  ).toEqual([12]);
  const [first] = await place.jsonInProcess(["ls", "--limit", "1"]);
  expect(
    seqs(await place.jsonInProcess(["ls", "--limit", "1", "--after", String(first?.["id"])])),
  ).toEqual([11]);
  expect(seqs(await place.jsonInProcess(["ls", "--reason", "enqueued", "--limit", "1"]))).toEqual([
    12,
  ]);
  expect(seqs(await place.jsonInProcess(["ls", "--since", "1h", "--limit", "1"]))).toEqual([12]);
});

test("an empty list is a sentence on stderr and nothing on stdout", async () => {
  using place = new TestHome();
  await filled(place, 1);
  await place.run(["ls", "--kind", "nope"], { stderr: /no messages.* --kind nope\n$/ });
  expect(
    await place.jsonInProcess(["ls", "--before", "1h"], { stderr: /no messages match\n$/ }),
  ).toEqual([]);
});

test.each([
  [["--status", "dead"], /--status.*"dead".*: outbox ls --status dead_letter\n/],
  [["--limit", "-1"], /--limit.*"-1".*999999999/],
  [["--after", "x"], /--after.*"x".* ID/],
  [["--since", "25:00"], /--since.*"25:00".*time/],
])("ls refuses %j", async (flags, stderr) => {
  using place = new TestHome();
  await place.runInProcess(["ls", ...flags], { code: 2, stderr });
});

test("a filter whose invalid bytes were replaced is refused with exit 65", async () => {
  using place = new TestHome();
  await place.runInProcess(["ls", "--to", "a\ufffd"], { code: 65, stderr: /--to .*UTF-8/ });
  await place.runInProcess(["purge", "--kind", "k", "--dedup-key", "\ufffd"], {
    code: 65,
    stderr: /--dedup-key .*UTF-8/,
  });
});

rareTest("3,000 rows arrive whole through a slow pipe, and as in a file", async () => {
  using place = new TestHome();
  await filled(place, 3_000);
  const { code, stdout, stderr } = await place.sh(
    "outbox ls --limit 0 --json > b; outbox ls --limit 0 --json | (sleep 0.2; cat) > a; cmp a b && wc -l < a",
  );
  expect({ code, lines: stdout.trim(), stderr }).toEqual({ code: 0, lines: "3000", stderr: "" });
});

rareTest("a list ends quietly when its reader closes the pipe", async () => {
  using place = new TestHome();
  await filled(place, 3_000);
  const { stdout, stderr } = await place.sh(
    "(outbox ls --limit 0 --json; echo $? >&2) | head -1 | cut -c1-6",
  );
  expect({ stdout, stderr }).toEqual({ stdout: '{"seq"\n', stderr: "0\n" });
});

test("show --body gives back what was enqueued, byte for byte", async () => {
  using place = new TestHome();
  const body = '{"b": 1.0,"a":9007199254740993,"a":"\\u202e\u202e"}';
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--body", body], { stdout: ID });
  const { stdout } = await place.runUnchecked(["show", "1", "--body"]);
  expect(stdout).toBe(body.replace(": ", ":"));
  expect(
    await place.sh("outbox show 1 --body | outbox enqueue --kind k --to other --body-file -"),
  ).toMatchObject({ code: 0 });
  expect((await place.runUnchecked(["show", "2", "1", "--body"])).stdout).toBe(
    `${stdout}\n${stdout}`,
  );
  const terminal = { terminal: { stdout: true } };
  await place.runInProcess(["show", "1", "--body"], { stdout: /"\\u202e\\u202e"\}\n$/ }, terminal);
});

test("a full disk is reported, exit 74", async () => {
  using place = new TestHome();
  await filled(place, 1);
  expect(await place.sh("outbox ls > /dev/full")).toEqual({
    code: 74,
    stdout: "",
    stderr: expect.stringMatching(/stdout: no space left/),
  });
});

test("control characters of stored text are escaped everywhere", async () => {
  using place = new TestHome();
  await place.runInProcess(
    ["enqueue", "--kind", "k\u001b[2J", "--to", "a\nb\u202e\u009b", "--text", "\u001b]0;x\u0007"],
    { stdout: ID },
  );
  for (const args of [["ls"], ["ls", "--json"], ["show", "1"], ["show", "1", "--json"]]) {
    expect(await place.runInProcess(args, { stdout: /./ })).not.toMatch(
      /[\u0000-\u0009\u000b-\u001f\u007f-\u009f\u202e]/,
    );
  }
  expect((await place.jsonInProcess(["ls"]))[0]).toMatchObject({
    kind: "k\u001b[2J",
    deliver_to: "a\nb\u202e\u009b",
  });
});

test("show prints row, body and history; several, and says which is missing", async () => {
  using place = new TestHome();
  const id = await place.runInProcess(
    ["enqueue", "--kind", "k", "--to", "d", "--text", "hello", "--dedup-key", "once"],
    { stdout: ID },
  );
  const text = await place.run(["show", "1"], { stdout: /./ });
  expect(text).toMatch(/^Message 1 .*no command.*\nNo attempts/);
  expect(text).toContain(`\n\n1  ${id}  pending\n  kind         k\n  to           d\n`);
  expect(text).toContain('\n\nBody\n  {\n    "text": "hello"\n  }\n\nHistory\n');
  expect(text).toContain("enqueued kind=k");
  expect(text).not.toMatch(/dispatch_id|"attempt"|ack token/);
  const rows = await place.json(["show", "99", id, "nonsense"], {
    code: 1,
    stderr: /^.* 99 not found\n.* nonsense not found\n$/,
  });
  expect(rows).toHaveLength(1);
  expect(rows[0]).toMatchObject({
    id,
    history: [{ previous_status: null, status: "pending", evidence_refs: [] }],
    audit: [],
  });
});

test.each([true, false])("show prints the ack token once (terminal: %p)", async (stdout) => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--ack"], { stdout: ID });
  const [row] = await place.jsonInProcess(["show", "1"]);
  const token = String(row?.["ack_token"]);
  expect(JSON.stringify(row?.["payload"])).toContain(token);
  const text = await place.runInProcess(["show", "1"], { stdout: /./ }, { terminal: { stdout } });
  expect(text.split("\n").filter((line) => line.includes(token))).toEqual([
    expect.stringMatching(/^ *ack token +\w+$/),
  ]);
});

test("status --json counts by status", async () => {
  using place = new TestHome();
  await filled(place, 3);
  await place.run(["cancel", "1"], { stdout: "1 message cancelled\n" });
  const [metrics] = await place.json(["status"]);
  expect(metrics).toMatchObject({ depth: 2, status: { pending: 2, expired: 1, delivered: 0 } });
  const keys = [
    "depth",
    "oldest_due_age",
    "status",
    "open_circuits",
    "paused_destinations",
    "holds",
    "circuits",
    "source",
    "path",
  ];
  const added = ["dead_letters", "lag", "attempts", "dead_letters_total"];
  const health = ["happened", "jobs", "needs_person", "runner", "troubles"];
  expect(Object.keys(metrics ?? {}).toSorted()).toEqual([...keys, ...added, ...health].toSorted());
});

rareTest(
  "status --json reports every database of the settings, and exits 74 if one cannot be read",
  async () => {
    using place = new Workstation().settings({ sources: { shop: "shop.db", gone: "gone.db" } });
    const shop = join(place.settingsFile, "../shop.db");
    await filled(place, 3);
    await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], {
      stdout: ID,
    });
    const left = {
      code: 74,
      stderr: /^outbox: skipped source gone: no database at .*gone\.db; /,
    };
    const all = await place.jsonInProcess(["status"], left);
    expect(all.map(({ source, depth }) => [source, depth])).toEqual([
      ["default", 3],
      ["shop", 1],
    ]);
    expect(all[1]?.["path"]).toBe(shop);
    await place.runInProcess(["status"], {
      code: 1,
      stdout: /\nSource gone .*no database.*gone\.db\n/,
    });
    expect(
      (await place.jsonInProcess(["status", "--source", "shop"])).map(({ source }) => source),
    ).toEqual(["shop"]);
    await place.runInProcess(["status", "--json", "--source", "gone"], {
      code: 1,
      stderr: /^outbox: no database at /,
    });
  },
);

test("status, ls and show report an open circuit", async () => {
  using place = new Workstation().settings({
    dispatch: {
      notify_template: sh("echo broken >&2; exit 1"),
      circuit: { failures: 1, cooldown: "1h" },
      backoff: { base: 0 },
    },
  });
  await place.enqueue({}, { kind: "later" });
  await place.runUnchecked(["run", "--once"]);
  expect((await place.jsonInProcess(["status"]))[0]).toMatchObject({
    open_circuits: 1,
    paused_destinations: 0,
    circuits: [{ deliver_to: "seat-1" }],
  });
  await place.runInProcess(["status"], {
    code: 1,
    stdout: /\n\d messages? .*circuit breaker.* seat-1\n {4}broken\n.* for \d.* in \d/,
  });
  await place.runInProcess(["ls"], { stdout: / circuit breaker.* in \S+: broken / });
  await place.runInProcess(["show", "1"], {
    stdout: /^Message 1 .*circuit breaker/,
  });
});

rareTest("ls and show distinguish a stopped runner from a killed one", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: WAITS } }).makeWaitPipe();
  await place.enqueue({});
  const next = async (): Promise<readonly string[]> =>
    Promise.all([["ls"], ["show", "1"]].map((words) => place.runInProcess(words, { stdout: /./ })));
  const runner = place.background("run");
  await until(() => existsSync(place.file("log")));
  {
    // Hold the write lock, so that the runner cannot be stopped while it has the lock.
    using db = new Database(place.database);
    db.run("PRAGMA busy_timeout = 10000");
    db.run("BEGIN IMMEDIATE");
    runner.kill("SIGSTOP");
    for (const text of await next()) expect(text).toMatch(/ running for [\d.]+m?s/);
    db.run("ROLLBACK");
  }
  place.ageLeases();
  for (const text of await next()) expect(text).toMatch(/ unresponsive for 59m\d+s\b/);
  runner.kill("SIGKILL");
  await runner.exited;
  for (const text of await next()) expect(text).toContain("runner exited");
  place.release();
});

test("ls and show report waits for an ordering key, and holds with their note", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: ["/bin/true"] } });
  const step = ["enqueue", "--kind", "k", "--to", "d"];
  await place.runInProcess([...step, "--ordering-key", "job-7"], { stdout: ID });
  await place.runInProcess([...step, "--ordering-key", "job-7"], { stdout: ID });
  await place.runInProcess([...step], { stdout: ID });
  const table = await place.runInProcess(["ls", "--oldest"], {
    stdout: /^ID {2}STATUS {3}DETAILS /,
  });
  expect(table).toMatch(/\n +2 {2}pending +behind message 1 .* +d +k +0\/8 +\S+\n/);
  expect(seqs(await place.jsonInProcess(["ls", "--ordering-key", "job-7"]))).toEqual([2, 1]);
  expect((await place.jsonInProcess(["ls"])).map(({ waits_for }) => waits_for)).toEqual([
    null,
    1,
    null,
  ]);
  await place.runInProcess(["hold", "--to", "d", "--note", "broken\u001b[2J", "--for", "1h"], {
    stdout: /./,
  });
  const text = await place.runInProcess(["show", "3"], { stdout: /./ });
  expect(text).toMatch(/^Message 3 .*on hold.* to d\nbroken\\x1b\[2J\n.* ends in 59m\d+s\.\n/);
  expect(text).toMatch(/\n {2}on hold +since .*, until .*, by uid \d+: broken\\x1b\[2J\n/);
  expect((await place.jsonInProcess(["show", "2"]))[0]).toMatchObject({
    ordering_key: "job-7",
    waits_for: 1,
    held_by: 1,
    open_until: null,
  });
});

test("a very long ID gives an error of one readable line", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "t"], { stdout: ID });
  for (const command of ["show", "retry", "purge"]) {
    await place.runInProcess([command, "a".repeat(100_000)], {
      code: 1,
      stdout: /^/,
      stderr: /^[^]{0,1999}$/,
    });
  }
});

rareTest(
  "ls shows the first line of a long error, and show lists an attempt whose runner vanished",
  async () => {
    using place = new Workstation().settings({
      dispatch: { notify_template: sh("kill -9 $PPID; sleep 5") },
    });
    await place.enqueue({ max_attempts: 2 });
    await place.runUnchecked(["run", "--once"]);
    place.ageLeases();
    const long = "x".repeat(2_500);
    place.settings({ dispatch: { notify_template: sh(`(echo ${long}; echo more) >&2; exit 1`) } });
    await place.runUnchecked(["run", "--once"]);
    const shown = await place.runInProcess(["show", "1"], { stdout: /./ });
    expect(shown).toMatch(/^ {2}attempt 1: runner lost, \d{4}-.*$/m);
    expect(shown).toMatch(/^ {2}attempt 2: exit 1 after /m);
    const lines = (await place.runInProcess(["ls"], { stdout: /./ })).split("\n");
    expect(Math.max(...lines.map((line) => line.length))).toBeLessThan(300);
    expect(lines[1]).toContain(" …");
  },
);

rareTest("every list fits a terminal of 60 columns", async () => {
  using place = new Workstation().settings({ dispatch: { notify_template: sh("exit 1") } });
  const long = {
    kind: "k".repeat(40),
    deliver_to: "d".repeat(40),
    ordering_key: "o".repeat(40),
    max_attempts: 1,
  };
  await place.enqueue(long, { ...long, ordering_key: "p" });
  await place.runUnchecked(["run", "--once"]);
  await place.runInProcess(["retry", "1"], { stdout: /./ });
  await place.runInProcess(
    ["hold", "--to", long.deliver_to, "--kind", long.kind, "--note", "n".repeat(60), "--for", "2d"],
    { stdout: /./ },
  );
  const printed = await place.sh(
    `script -qec 'stty cols 60; export TERM=dumb; outbox ls; outbox hold; outbox config show; outbox show 1' /dev/null`,
  );
  const lines = printed.stdout.replaceAll("\r", "").split("\n");
  // Reasons and commands are never cut.
  const tables = lines.filter(
    (line) => !/^(?: {4}| {2}TIME|Message |\d+ messages? waits?)/.test(line),
  );
  expect(tables.filter((line) => Bun.stringWidth(line) > 60)).toEqual([]);
  expect(tables.length).toBeGreaterThan(40);
});

test("a reason that is wider than the terminal widens no other line of ls", async () => {
  using place = new Workstation().settings({
    dispatch: {
      notify_template: ["/bin/true"],
      routes: { fax: { notify_template: ["f".repeat(80)] } },
    },
  });
  await place.enqueue({ kind: "fax" }, {});
  const printed = await place.sh(
    `script -qec 'stty cols 80; export TERM=dumb; outbox ls 2>/dev/null' /dev/null`,
  );
  const lines = printed.stdout.replaceAll("\r", "").split("\n");
  expect(lines.filter((line) => Bun.stringWidth(line) > 80)).toEqual([]);
  expect(lines.slice(1, 5).join("\n")).toMatch(
    /seat-1 +ping .*\n +no runner.*\n.*seat-1 +fax .*\n +command f+…$/,
  );
});

test("ls has every column if the table fits", async () => {
  using place = new Workstation();
  await place.enqueue({});
  const heads = await Promise.all(
    [80, 81, 119, 60].map(async (columns) => {
      const text = await place.runInProcess(["ls"], { stdout: /./ }, { terminal: { columns } });
      return text.split("\n")[0]?.includes("ATTEMPT");
    }),
  );
  expect(heads).toEqual([true, true, true, false]);
});

rareTest("on a terminal, show names the worker of each attempt, if any has a name", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: ID });
  using db = new Database(place.database);
  const fails = { k: () => Promise.reject(new Error("down")) };
  const terminal = { columns: 80, rows: 40, stdout: true };
  const screenAfter = async (name?: string): Promise<string> => {
    await new OutboxClient(db).retry(1);
    await new OutboxClient(db).drain(fails, { name, on_event() {} });
    return (await inProcess(["show", "1"], { cwd: place.home, env: place.env(), terminal })).stdout;
  };
  expect(await screenAfter()).toMatch(/RESULT +OUTPUT\n/);
  expect(await screenAfter("billing")).toMatch(
    /WORKER +OUTPUT\n.*failed +- .*\n.*failed +billing /,
  );
});
