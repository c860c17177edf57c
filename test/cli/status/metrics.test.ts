/** `outbox status` for monitoring: --prometheus and --check. Looking and idling write nothing. */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout } from "bun:test";
import {
  chmodSync,
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { hostClock } from "../../../src/platform/host.ts";
import { BINARY, ID } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const WEIRD = 'a"b\\c\nd\te\u001b[2J';
const ESCAPED = 'a\\"b\\\\c\\nd\\\\x09e\\\\x1b[2J';
const lines = (page: string, prefix: string): readonly string[] =>
  page.split("\n").filter((line) => line.startsWith(prefix));

test("status --prometheus reports all sources in one page, whatever kinds and destinations are called", async () => {
  using place = new Workstation().settings({
    sources: { shop: "shop.db", gone: "gone.db" },
    dispatch: { notify_template: sh("exit 1"), circuit: { failures: 1 }, max_attempts: 1 },
  });
  await place.enqueue(
    { kind: WEIRD, deliver_to: WEIRD },
    { kind: "later", not_before: hostClock.now() + 3_600 },
  );
  await place.runInProcess(["enqueue", "--kind", "ping", "--to", "d", "--source", "shop"], {
    stdout: ID,
  });
  await place.runInProcess(["hold", "--to", "d", "--source", "shop"], { stdout: /./ });
  await place.runUnchecked(["run", "--once", "--source", "default"]);
  const left = {
    code: 74,
    stderr: /^outbox: skipped source gone: no database at .*gone\.db; /,
  };
  const page = await place.run(["status", "--prometheus"], { ...left, stdout: /./ });
  expect(lines(page, "outbox_attempts_total")).toEqual([
    `outbox_attempts_total{source="default",kind="${ESCAPED}",result="max_attempts"} 1`,
  ]);
  expect(lines(page, "outbox_dead_letters_total")).toEqual([
    `outbox_dead_letters_total{source="default",kind="${ESCAPED}",reason="max_attempts"} 1`,
    ...["unresolvable", "rejected", "ack_timeout"].map(
      (reason) =>
        `outbox_dead_letters_total{source="default",kind="${ESCAPED}",reason="${reason}"} 0`,
    ),
  ]);
  expect(lines(page, "outbox_circuit")).toEqual([
    `outbox_circuit_open{source="default",to="${ESCAPED}"} 1`,
    'outbox_circuits_open{source="default"} 1',
    'outbox_circuits_open{source="shop"} 0',
  ]);
  expect(lines(page, "outbox_holds")).toEqual([
    'outbox_holds{source="default"} 0',
    'outbox_holds{source="shop"} 1',
  ]);
  const [own, held] = lines(page, "outbox_oldest_due_seconds");
  expect(own).toBe('outbox_oldest_due_seconds{source="default"} 0'); // its messages are due later
  expect(held).toMatch(/^outbox_oldest_due_seconds\{source="shop"\} (?!0$)/); // it is held and due
  expect(
    lines(page, 'outbox_dispatches{source="default"').filter((line) => !line.endsWith(" 0")),
  ).toEqual([
    'outbox_dispatches{source="default",status="pending"} 1',
    'outbox_dispatches{source="default",status="dead_letter"} 1',
  ]);
  const types = lines(page, "# TYPE ");
  expect([types.length, new Set(types).size]).toEqual([14, 14]);
  expect(lines(page, "outbox_source_up")).toEqual(
    ["default", "shop"]
      .map((name) => `outbox_source_up{source="${name}"} 1`)
      .concat('outbox_source_up{source="gone"} 0'),
  );
});

rareTest(
  "no metric has more of a URL than its host, because the rest is often a secret",
  async () => {
    using place = new Workstation().settings({
      dispatch: { notify_template: sh("exit 1"), circuit: { failures: 1, cooldown: "1h" } },
    });
    await place.enqueue(
      ...["one", "two"].map((name) => ({
        deliver_to: `https://me:secret@hooks.example.com/secret/${name}`,
      })),
    );
    await place.runUnchecked(["run", "--once"]);
    const [metrics] = await place.jsonInProcess(["status"]);
    expect(metrics?.["troubles"]).toMatchObject([
      { why: expect.stringMatching(/^2 messages.*circuit breaker.* https:\/\/hooks.example.com$/) },
    ]);
    expect(metrics?.["circuits"]).toMatchObject([
      { deliver_to: "https://hooks.example.com", destinations: 2 },
    ]);
    const page = await place.runInProcess(["status", "--prometheus"], { stdout: /./ });
    expect(lines(page, "outbox_circuit_open")).toEqual([
      'outbox_circuit_open{source="default",to="https://hooks.example.com"} 2',
    ]);
    expect(JSON.stringify(metrics) + page).not.toContain("secret");
  },
);

test("status --prometheus FILE makes a file that others may read and nobody else may change", async () => {
  using place = new Workstation().settings({});
  await place.enqueue({});
  const old = process.umask(0);
  try {
    await place.runInProcess(["status", "--prometheus", "outbox.prom"]);
  } finally {
    process.umask(old);
  }
  expect(statSync(place.file("outbox.prom")).mode & 0o777).toBe(0o644);
});

test("status --prometheus FILE replaces the file in one step, also when a source cannot be read", async () => {
  using place = new Workstation().settings({ sources: { gone: "gone.db" } });
  await place.enqueue({});
  const file = place.file("outbox.prom");
  writeFileSync(file, "as it was\n");
  chmodSync(file, 0o640);
  // A program that has the old file open can read it to its end.
  const before = openSync(file, "r");
  const left = {
    code: 74,
    stderr: /^outbox: skipped source gone: no database at .*gone\.db; /,
  };
  await place.run(["status", "--prometheus", "outbox.prom"], left);
  expect(readFileSync(before, "utf8")).toBe("as it was\n");
  closeSync(before);
  expect(lines(readFileSync(file, "utf8"), "outbox_source_up")).toEqual([
    'outbox_source_up{source="default"} 1',
    'outbox_source_up{source="gone"} 0',
  ]);
  expect(statSync(file).mode & 0o777).toBe(0o640);
  await place.runInProcess(["status", "--prometheus", "outbox.prom", "--source", "gone"], {
    code: 74,
    stderr: /^outbox: no database at .*gone\.db; /,
  });
  expect(readFileSync(file, "utf8").match(/^outbox_.*$/gm)).toEqual([
    'outbox_source_up{source="gone"} 0',
    'outbox_needs_attention{source="gone"} 1',
  ]);
  expect(readdirSync(place.home).filter((name) => name.startsWith("outbox.prom"))).toEqual([
    "outbox.prom",
  ]);
});

test.each([
  ["a directory that is not there", "none/outbox.prom", 74, /^outbox: cannot write .*directory/],
  [
    "a device, which would be replaced by a file",
    "/dev/null",
    74,
    /^outbox: .*\/dev\/null.*regular file/,
  ],
])("status --prometheus FILE refuses %s", async (_, file, code, stderr) => {
  using place = new Workstation();
  await place.enqueue({});
  await place.runInProcess(["status", "--prometheus", file], { code, stderr });
});

test("the due count is reported while messages wait and is 0 after the drain; a live claim is not due", async () => {
  using place = new Workstation().settings({
    dispatch: { notify_template: sh('echo > "$HOME/begun"; cat "$HOME/go"'), timeout: "20s" },
  });
  const oldest = async (): Promise<number> =>
    Number((await place.jsonInProcess(["status"]))[0]?.["oldest_due_age"]);
  Bun.spawnSync(["mkfifo", place.file("go")]);
  await place.enqueue({});
  expect(await oldest()).toBeGreaterThan(0);
  const runner = place.background("run", "--once");
  await until(() => existsSync(place.file("begun")));
  expect(await oldest()).toBe(0);
  writeFileSync(place.file("go"), "");
  expect(await runner.exited).toBe(0);
  expect((await place.jsonInProcess(["status"]))[0]).toMatchObject({
    depth: 0,
    oldest_due_age: 0,
    lag: { count: 1 },
    attempts: [{ kind: "ping", result: "transport_ok", count: 1 }],
  });
});

test("status --check is silent within its limits, and reports each exceeded limit of each source", async () => {
  using place = new Workstation().settings({ sources: { shop: "shop.db" } });
  await place.enqueue({}, {});
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], {
    stdout: ID,
  });
  await place.runInProcess([
    "status",
    "--check",
    "--max-age",
    "1h",
    "--max-dead",
    "0",
    "--max-pending",
    "2",
  ]);
  await place.run(["status", "--check", "--max-age", "0", "--max-pending", "1"], {
    code: 1,
    stdout:
      /^default: .*oldest.*limit: 0s\)\ndefault: 2 unfinished.*limit: 1\)\nshop: .*oldest.*limit: 0s\)\n$/,
  });
  place.sql("UPDATE dispatch_outbox SET next_attempt_at = next_attempt_at - 1000");
  await place.runInProcess(["status", "--check", "--max-age", "15m"], {
    code: 1,
    stdout: /^default: .*oldest.* 16m\d+s.*limit: 15m\)\n$/,
  });
  await place.runInProcess(["status", "--check", "--max-dead", "0"]);
});

rareTest(
  "status --check exits 74 for an unreadable source, and still checks the others",
  async () => {
    using place = new Workstation().settings({ sources: { gone: "gone.db" } });
    await place.enqueue({});
    const gone = /^outbox: skipped source gone: no database at .*; /;
    await place.run(["status", "--check", "--max-age", "15m"], { code: 74, stderr: gone });
    await place.runInProcess(["status", "--check", "--max-pending", "0"], {
      code: 74,
      stderr: gone,
      stdout: /^default: 1 unfinished.*limit: 0\)\n$/,
    });
    await place.runInProcess(["status", "--check", "--source", "gone"], {
      code: 74,
      stderr: /^outbox: no database at .*gone\.db; /,
    });
  },
);

rareTest(
  "a database from --db is labelled with its source name or else its path, so that two stay distinct",
  async () => {
    using place = new Workstation().settings({ sources: { shop: "shop.db" } });
    const [shop, other] = [join(place.settingsFile, "../shop.db"), place.file("other.db")];
    for (const path of [place.database, shop, other]) {
      await place.runInProcess(
        ["enqueue", "--kind", "k", "--to", "d", ...(path === place.database ? [] : ["--db", path])],
        { stdout: ID },
      );
      const page = await place.runInProcess(["status", "--prometheus", "--db", path], {
        stdout: /./,
      });
      const name = path === shop ? "shop" : path === other ? other : "default";
      expect(lines(page, "outbox_holds")).toEqual([`outbox_holds{source="${name}"} 0`]);
    }
  },
);

rareTest("status keeps its exit code even if nobody reads its output", async () => {
  using place = new Workstation().settings({ sources: { shop: "shop.db" } });
  await place.enqueue({});
  // The reader is gone before anything is written.
  const unread = (flags: string): number =>
    Bun.spawnSync(
      ["bash", "-c", `exec 3> >(exec true); wait $!; exec "$0" status ${flags} >&3`, BINARY],
      { env: place.env() },
    ).exitCode;
  expect([
    unread("--check --max-pending 0 --source default"),
    unread("--check --max-age 15m --source default"),
    unread("--source default"),
  ]).toEqual([1, 0, 1]);
  expect([unread("--check --max-pending 0"), unread("--prometheus"), unread("--json")]).toEqual([
    74, 74, 74,
  ]);
});

test.each([
  [["--json", "--prometheus"], "--json .*--prometheus"],
  [["--check", "--json"], "--json .*--check"],
  [["--prometheus", "--check"], "--prometheus .*--check"],
  [["--max-dead", "1"], "--max-dead .*--check"],
  [["--json", "outbox.prom"], "FILE .*--prometheus"],
  [["--check", "--max-dead", "few"], '--max-dead.*"few".*(?:whole number|integer)'],
  [["--check", "--max-age", "5"], '--max-age.*"5".*unit'],
])("status %j is refused", async (flags, said) => {
  using place = new Workstation();
  const refused = { code: 2, stderr: new RegExp(`^outbox: .*${said}`) };
  // The built program runs one of these cases. The others run in this process.
  await (flags[0] === "--max-dead"
    ? place.run(["status", ...flags], refused)
    : place.runInProcess(["status", ...flags], refused));
});

/** Returns hashes of a database and of its log. */
function bytes(path: string): readonly string[] {
  return [path, `${path}-wal`].map((file) =>
    existsSync(file) ? Bun.hash(readFileSync(file)).toString(16) : "none",
  );
}

/** Makes databases with messages in many states, but nothing to do now. */
async function resting(): Promise<Workstation> {
  const place = new Workstation().settings({
    sources: { shop: "shop.db" },
    dispatch: { notify_template: sh("! grep -q broken") },
    run: { interval: "1s" },
    retention: { delivered: "7d" },
  });
  await place.enqueue(
    { kind: "done" },
    { kind: "broken" },
    { kind: "held", deliver_to: "x" },
    { kind: "later", not_before: hostClock.now() + 3_600 },
  );
  await place.runInProcess(["hold", "--to", "x", "--source", "default"], { stdout: /./ });
  await place.runInProcess(["enqueue", "--kind", "done", "--to", "d", "--source", "shop"], {
    stdout: ID,
  });
  await place.runUnchecked(["run", "--once"]);
  await place.runUnchecked(["run", "--once"]); // removes and reports what the first run left
  return place;
}

rareTest("status and ls leave every byte as it was", async () => {
  using place = await resting();
  const databases = [place.database, join(place.settingsFile, "../shop.db")];
  const before = databases.map(bytes);
  expect((await place.json(["status"]))[0]).toMatchObject({
    status: { pending: 3, delivered: 1 },
    holds: 1,
  });
  for (const args of [
    ["status", "--prometheus"],
    ["status", "--check", "--max-dead", "9"],
    ["ls"],
  ]) {
    await place.runUnchecked(args);
    expect([args, databases.map(bytes)]).toEqual([args, before]);
  }
});

rareTest("an idle runner writes nothing, however often it polls", async () => {
  using place = await resting();
  const runner = place.background("run");
  const looks = (): number =>
    Number(
      /^voluntary_ctxt_switches:\s+(\d+)/m.exec(
        readFileSync(`/proc/${runner.pid}/status`, "utf8"),
      )?.[1],
    );
  await until(() => existsSync(`${place.database}-wal`) && looks() >= 20); // its start is over
  const watcher = new Database(place.database, { readonly: true });
  const version = (): unknown => watcher.query("PRAGMA data_version").get();
  const before = { bytes: bytes(place.database), version: version() };
  const began = looks();
  await until(() => looks() - began >= 15);
  expect({ bytes: bytes(place.database), version: version() }).toEqual(before);
  watcher.close();
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
});
