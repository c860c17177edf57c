/**
 * Command lines with mistakes, or that ask for something impossible. Every error says what to write
 * instead.
 */
import { expect } from "bun:test";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { yearsAhead } from "../../support/clocks.ts";
import { ID, TestHome } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";

const ENQUEUE = ["enqueue", "--kind", "ping", "--to", "seat-1"];

rareTest.each([
  [":memory:", "in-memory"],
  ["file:x?mode=memory", "postgres://"],
  ["FILE:x", "postgres://"],
  ["mysql://host/x", "postgres://"],
])("a database is a file, not %s", async (name, said) => {
  using place = new TestHome();
  const refused = {
    code: 2,
    stderr: new RegExp(`--db .*${said}.* \\./${RegExp.escape(name)}\n$`),
  };
  await place.run(["--db", name, ...ENQUEUE], refused);
  for (const command of [["ls"], ["run", "--once"]])
    await place.runInProcess(["--db", name, ...command], refused);
  await place.runInProcess(
    ["ls"],
    { code: 2, stderr: /^outbox: OUTBOX_DB .* is / },
    { env: { OUTBOX_DB: name } },
  );
  expect(readdirSync(place.home)).toEqual([]);
});

test("a file that is really called :memory: is reached by its directory", async () => {
  using place = new TestHome();
  await place.run(["--db", "./:memory:", ...ENQUEUE], { stdout: ID });
  expect(existsSync(join(place.home, ":memory:"))).toBe(true);
});

test("every command refuses a database that is not a regular file", async () => {
  using place = new TestHome();
  spawnSync("mkfifo", [join(place.home, "pipe")]);
  writeFileSync(join(place.home, "s.yaml"), "dispatch: {notify_template: [/bin/true]}\n", {
    mode: 0o600,
  });
  for (const [name, what] of [
    [join(place.home, "pipe"), "a pipe"],
    ["/dev/null", "a device"],
    [place.home, "a directory"],
  ] as const) {
    const at = ["--config", join(place.home, "s.yaml"), "--db", name];
    const refused = {
      code: 74,
      stderr: new RegExp(`${RegExp.escape(name)} .*regular file.*${what}`),
    };
    await place.run([...at, ...ENQUEUE], refused);
    for (const command of [
      ["ls"],
      ["show", "1"],
      ["status", "--json"],
      ["migrate"],
      ["migrate", "--install"],
      ["run", "--once"],
    ])
      await place.runInProcess([...at, ...command], refused);
  }
});

test("a file that has lost a table is reported by every command that needs it, and by migrate", async () => {
  using place = new TestHome();
  await place.runInProcess(ENQUEUE, { stdout: ID });
  const { Database } = await import("bun:sqlite");
  using db = new Database(place.database);
  db.run("DROP TABLE status_transitions");
  const lost = /status_transitions .*missing.*restore/;
  for (const command of [ENQUEUE, ["show", "1"], ["migrate"]])
    await place.runInProcess(command, { code: 74, stderr: lost });
});

test("a file size limit is reported as one, not as a failing disk", async () => {
  using place = new TestHome();
  const { code, stderr } = await place.sh(
    "ulimit -f 8; exec outbox enqueue --kind ping --to seat-1",
  );
  expect([code, stderr]).toEqual([74, expect.stringMatching(/size limit .*4096 bytes.*ulimit -f/)]);
});

test.each([
  ["file/body", "not a directory", 65],
  ["n".repeat(300), "too long", 65],
  [".", "is a directory", 65],
])("a body file that cannot be read is reported in a sentence: %#", async (name, said, code) => {
  using place = new TestHome();
  writeFileSync(join(place.home, "file"), "");
  await place.runInProcess([...ENQUEUE, "--body-file", name], {
    code,
    stderr: new RegExp(`${RegExp.escape(name)}: .*${said}`),
  });
});

rareTest("a device is read like any other file, within the limit", async () => {
  using place = new TestHome();
  await place.run([...ENQUEUE, "--text-file", "/dev/null"], { stdout: ID });
  const [shown] = await place.jsonInProcess(["show", "1"]);
  expect(JSON.parse(String(shown?.["payload"]))).toMatchObject({ body: { text: "" } });
  await place.runInProcess([...ENQUEUE, "--body-file", "/dev/null"], { code: 65, stderr: /empty/ });
  await place.run([...ENQUEUE, "--text-file", "/dev/zero"], {
    code: 65,
    stderr: /\/dev\/zero .* \d+ bytes/,
  });
  await place.run([...ENQUEUE, "--text-file", "/dev/stdin"], { stdout: ID }, { stdin: "hello" });
  expect(
    (await place.sh("outbox enqueue --kind ping --to seat-1 --text-file /dev/stdin </dev/null"))
      .code,
  ).toBe(0);
  expect(
    (
      await place.sh(
        "mkfifo p; (echo hi >p) & outbox enqueue --kind ping --to seat-1 --text-file p",
      )
    ).code,
  ).toBe(0);
});

test("a retry-for that the backoff cannot meet is blamed on the flag, not on the settings", async () => {
  using place = new TestHome();
  const refused = (begin: string) => ({
    code: 2,
    stderr: new RegExp(`--retry-for ${begin}.*--max-attempts`),
  });
  await place.runInProcess(
    [...ENQUEUE, "--retry-for", "36500d"],
    refused("36500d.* \\d+ attempts"),
  );
  writeFileSync(join(place.home, "s.yaml"), "dispatch: {backoff: {base: 0s}}\n", { mode: 0o600 });
  await place.runInProcess(
    ["--config", join(place.home, "s.yaml"), ...ENQUEUE, "--retry-for", "1h"],
    refused("1h.*backoff"),
  );
  const batch = { stdin: '{"kind": "a", "deliver_to": "b"}\n' };
  await place.runInProcess(
    ["enqueue", "--batch", "-", "--retry-for", "36500d"],
    refused("36500d"),
    batch,
  );
});

test("heartbeats that would expire before they are due are a usage error", async () => {
  using place = new TestHome();
  const revive = ["revive", "d", "--reset-epoch", "2000000000"];
  await place.run([...revive, "--delay", "36500d"], {
    code: 2,
    stderr: /--reset-epoch .*--ttl.* before --delay/,
  });
  await place.runInProcess([...revive, "--not-before", "2100-01-01"], {
    code: 2,
    stderr: /before --not-before/,
  });
  await place.runInProcess(["revive", "d", "--reset-epoch", "0", "--delay", "36500d"], {
    stdout: ID,
  });
});

test("ack says which of the two variables is missing", async () => {
  using place = new TestHome();
  const missing = (name: string) => ({
    code: 2,
    stderr: new RegExp(`${name} is not set`),
  });
  await place.run(["ack"], missing("OUTBOX_ACK_TOKEN"), { env: { OUTBOX_ID: "a" } });
  await place.runInProcess(["ack"], missing("OUTBOX_ID"), { env: { OUTBOX_ACK_TOKEN: "a" } });
});

test.each([
  ["max_atempts", "did you mean: outbox ls --reason max_attempts"],
  ["dispatch.dead_letter.max_attempts", "did you mean: outbox ls --reason max_attempts"],
  ["nonsense-of-some-kind", "one of enqueued, attempt, "],
])("ls knows every reason: %s", async (word, hint) => {
  using place = new TestHome();
  await place.runInProcess(["ls", "--reason", word], {
    code: 2,
    stderr: new RegExp(`--reason "${RegExp.escape(word)}".*${RegExp.escape(hint)}`),
  });
});

test("a home that is no absolute path is looked up like a missing one", async () => {
  using place = new TestHome();
  const path = async (env: Record<string, string>): Promise<string> =>
    (await place.runUnchecked(["config", "path", "--json"], { env })).stderr.replace(
      /^.*init to create /,
      "",
    );
  const child = Bun.spawnSync(
    [process.execPath, "-e", "console.log(require('node:os').homedir())"],
    { env: {} },
  );
  expect(await path({ HOME: "relative" })).toStartWith(
    `${child.stdout.toString().trim()}/.config/`,
  );
});

rareTest("an unknown time zone is reported once, when a local time is read", async () => {
  using place = new TestHome();
  const [env, year] = [{ TZ: "Europe/Berlni" }, yearsAhead(2)];
  const stderr = /^outbox: TZ "Europe\/Berlni" .*UTC.*\n$/;
  await place.run(
    [...ENQUEUE, "--not-before", `${year}-01-01 18:00`, "--expires-at", `${year + 1}-01-01`],
    { stdout: ID, stderr },
    { env },
  );
  await place.run([...ENQUEUE, "--not-before", `${year}-01-01T18:00:00Z`], { stdout: ID }, { env });
  await place.run([...ENQUEUE, "--delay", "1h"], { stdout: ID }, { env });
  for (const TZ of ["Europe/Berlin", ":Europe/Berlin", "UTC", ""])
    await place.run(
      [...ENQUEUE, "--not-before", `${year}-01-01 18:00`],
      { stdout: ID },
      { env: { TZ } },
    );
});

test("init - writes to stdout, and init without a name is refused", async () => {
  using place = new TestHome();
  const text = await place.run(["init", "-"], { stdout: /./ });
  await place.run(["init", "s.yaml"], { stdout: /s\.yaml/ });
  expect(`${text}\n`).toBe(readFileSync(join(place.home, "s.yaml"), "utf8"));
  expect(readdirSync(place.home).toSorted()).toEqual([".local", "s.yaml"]);
  await place.run(["init", ""], { code: 2, stderr: /requires a file name/ });
  mkdirSync(join(place.home, "d"));
  await place.runInProcess(["init", `d/${"n".repeat(300)}`], {
    code: 74,
    stderr: /too long/,
  });
});

test("one message named twice is one message, whether it is changed or refused", async () => {
  using place = new TestHome();
  const id = await place.runInProcess(ENQUEUE, { stdout: ID });
  await place.runInProcess(["cancel", "1"], { stdout: "1 message cancelled\n" });
  await place.run(["cancel", "1", id, "1"], {
    code: 1,
    stdout: "0 messages cancelled\n",
    stderr: /^.*cancel 1: .*expired.*\n$/,
  });
  expect(await place.jsonInProcess(["purge", "1", id, "--json"].slice(0, 3))).toEqual([
    { changed: 1, refused: 0, statuses: expect.any(Object) },
  ]);
});
