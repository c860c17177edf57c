/**
 * `enqueue --now`: one process enters, claims and sends the message, and no other process sends it
 * too.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { ID } from "../../support/home.ts";
import { aliveIn } from "../../fixtures/processes.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const NOW = ["enqueue", "--kind", "ping", "--to", "seat-1", "--now"];
const place = (script: string, more: Readonly<Record<string, unknown>> = {}): Workstation =>
  new Workstation().settings({ dispatch: { notify_template: sh(script), ...more } });

test("prints only the ID, and has sent the message when it exits", async () => {
  using station = place(
    'cat > "$HOME/envelope"; echo "$OUTBOX_ATTEMPT $OUTBOX_DB $OUTBOX_ID" > "$HOME/env"; echo out; echo err >&2',
  );
  const id = await station.run([...NOW, "--text", "hello"], { stdout: ID });
  expect(station.row(1)).toMatchObject({ id, status: "delivered", attempt: 1 });
  expect(station.lines("env")).toEqual([`1 ${station.database} ${id}`]);
  expect(station.lines("envelope")).toEqual([station.row(1).payload]);
  // The output is kept, like that of a command that a runner starts.
  expect(JSON.parse(station.row(1).metadata)).toMatchObject({
    exit: 0,
    head: expect.stringMatching(/out[^]*err|err[^]*out/),
  });
  expect(station.history().map(({ reason_code }) => reason_code)).toEqual([
    "dispatch.pending.enqueued",
    "dispatch.delivering.attempt",
    "dispatch.delivered.transport_ok",
  ]);
});

test("--json prints the message before the command runs: leased, attempt 1", async () => {
  using station = place('sed -n 1p "$HOME/answer" > "$HOME/seen"');
  const { code } = await station.sh(`outbox ${NOW.join(" ")} --json > answer`);
  expect(code).toBe(0);
  expect(JSON.parse(station.lines("seen")[0] ?? "")).toMatchObject({
    outcome: "created",
    status: "delivering",
    attempt: 1,
  });
  expect(station.row(1)).toMatchObject({ status: "delivered" });
});

test.each([
  [
    "a failed attempt",
    "echo nobody >&2; exit 1",
    [],
    "pending",
    /^outbox: message 1 .*1 of 8 failed.*retrying.*: nobody\n$/,
  ],
  [
    "a dead letter",
    "exit 1",
    ["--max-attempts", "1"],
    "dead_letter",
    /^outbox: message 1 .*max_attempts.*exit 1.*outbox show 1\n$/,
  ],
])("%s is reported and changes no exit code", async (_, script, flags, status, stderr) => {
  using station = place(script);
  await station.runInProcess([...NOW, ...flags], { stdout: ID, stderr });
  expect(station.row(1)).toMatchObject({ status, attempt: 1 });
});

describe("the message stays pending, with a reason, if it is blocked by", () => {
  test.each<[string, readonly string[], readonly string[], RegExp]>([
    [
      "a known key",
      ["--dedup-key", "a"],
      ["--dedup-key", "a"],
      /^outbox: not sent.*dedup key.*pending.*\n$/,
    ],
    [
      "an earlier one of its key",
      ["--ordering-key", "a"],
      ["--ordering-key", "a"],
      /not sent.*ordering key/,
    ],
    ["a later time", [], ["--delay", "1h"], /^outbox: not sent.*not due.*pending\n$/],
    [
      "an expiry that has passed",
      [],
      ["--expires-at", "2020-01-01"],
      /not sent.*expired.*pending\n$/,
    ],
  ])("%s", async (_, first, second, stderr) => {
    using station = place("exit 0");
    await station.runInProcess([...NOW.slice(0, -1), ...first], { stdout: ID });
    await station.runInProcess([...NOW, ...second], { stdout: ID, stderr });
    expect(
      station.rows().every(({ status, attempt }) => status === "pending" && attempt === 0),
    ).toBeTrue();
  });

  test("a hold", async () => {
    using station = place("exit 0");
    await station.enqueue({});
    await station.runInProcess(["hold", "--to", "seat-1"], { stdout: /./ });
    await station.run(NOW, {
      stdout: ID,
      stderr: /^outbox: not sent.*outbox hold.*pending\n$/,
    });
    expect(station.row(2)).toMatchObject({ status: "pending", attempt: 0 });
  });

  test("an open circuit, which its own failure can open too", async () => {
    using station = place("exit 1", { circuit: { failures: 1, cooldown: "1h" } });
    await station.run(NOW, {
      stdout: ID,
      stderr: /attempt 1 of 8 failed.*\noutbox: seat-1 .*circuit breaker is open/,
    });
    await station.runInProcess(NOW, {
      stdout: ID,
      stderr: /not sent.*circuit breaker.*pending\n$/,
    });
    expect(station.row(2)).toMatchObject({ status: "pending", attempt: 0 });
  });

  test.each(["SQLite", "PostgreSQL"])("an open circuit, with its error, on %s", async (engine) => {
    await using schema = engine === "SQLite" ? null : await reusedSchema();
    const failing = (error: string) => ({ notify_template: sh(`echo ${error} >&2; exit 1`) });
    const circuit = { failures: 1, cooldown: "1h" };
    const dispatch = { ...failing("revoked"), circuit, routes: { own: failing("offline") } };
    using station = new Workstation().settings({ database: schema?.address, dispatch });
    const send = (flags: string) => station.runLine(`enqueue --to me --now --kind ${flags}`);
    for (const kind of ["note", "own"]) await send(kind);
    expect(await send("other")).toEndWith("is open (last error: revoked); left pending");
    expect(await send("own")).toEndWith("is open (last error: offline); left pending");
    expect(await send("note --to you")).toMatch(/not sent now to me: .*last error: revoked/);
  });

  test("a full destination", async () => {
    using station = place('echo x >> "$HOME/began"; sleep 60', { per_destination: 1 });
    const first = station.background(...NOW);
    await until(() => station.lines("began").length === 1);
    await station.run(NOW, {
      stdout: ID,
      stderr: /not sent.*dispatch\.per_destination/,
    });
    first.kill("SIGINT");
    first.kill("SIGTERM");
    await first.exited;
  });

  test.each([
    ["no template", {}, /not sent.*dispatch\.notify_template.*pending\n$/],
    [
      "a command that is missing",
      { notify_template: ["no-such-command-anywhere"] },
      /"no-such-command-anywhere".*PATH/,
    ],
    [
      "no route",
      { routes: { other: { notify_template: ["true"] } } },
      /dispatch\.routes.*\noutbox: not sent.*no command/,
    ],
    ["a kind that is left to others", { routes: { ping: null } }, /not sent.*other runners/],
  ])("%s", async (_, dispatch, stderr) => {
    using station = new Workstation().settings({ dispatch });
    await station.runInProcess(NOW, { stdout: ID, stderr });
    expect(station.row(1)).toMatchObject({ status: "pending", attempt: 0 });
  });
});

test("a duplicate with --on-duplicate fail is exit 1 and nothing runs", async () => {
  using station = place("exit 0");
  await station.runInProcess([...NOW, "--dedup-key", "a"], { stdout: ID });
  await station.runInProcess([...NOW, "--dedup-key", "a", "--on-duplicate", "fail"], {
    code: 1,
    stderr: /^outbox: .*dedup key.*[0-9a-f]{32}/,
  });
  expect(station.history()).toHaveLength(3);
});

test("--now and --batch exclude each other", async () => {
  using station = place("exit 0");
  await station.run(["enqueue", "--batch", "-", "--now"], {
    code: 2,
    stderr: /--now.*combined.*--batch/,
  });
});

test("an ID that cannot be printed gives exit 74, and the message is still sent", async () => {
  using station = place("exit 0");
  const { code, stderr } = await station.sh(`outbox ${NOW.join(" ")} > /dev/full`);
  expect({ code, stderr }).toMatchObject({
    code: 74,
    stderr: expect.stringContaining(station.row(1).id),
  });
  expect(station.row(1)).toMatchObject({ status: "delivered" });
});

describe("a signal", () => {
  test("lets the command finish: exit 0, settled", async () => {
    using station = place('echo x >> "$HOME/began"; sleep 0.5; exit 0');
    const child = station.background(...NOW);
    await until(() => station.lines("began").length === 1);
    child.kill("SIGTERM");
    expect(await child.exited).toBe(0);
    expect(station.row(1)).toMatchObject({ status: "delivered" });
  });

  test("ends the process group after the grace period, and refunds the attempt", async () => {
    using station = new Workstation().settings({
      dispatch: { notify_template: sh('echo $$ >> "$HOME/began"; sleep 60') },
      run: { shutdown_grace: "100ms" },
    });
    const child = station.background(...NOW);
    await until(() => station.lines("began").length === 1);
    child.kill("SIGINT");
    expect(await child.exited).toBe(0);
    expect(station.row(1)).toMatchObject({
      status: "pending",
      attempt: 0,
      reason_code: "dispatch.pending.released",
    });
    expect(aliveIn(Number(station.lines("began")[0]))).toEqual([]);
  });

  test("that is repeated ends the command at once: exit 130 or 143, settled", async () => {
    using station = place('echo $$ >> "$HOME/began"; sleep 60');
    const child = station.background(...NOW);
    await until(() => station.lines("began").length === 1);
    // Two signals of the same kind could arrive as one.
    child.kill("SIGINT");
    child.kill("SIGTERM");
    expect([130, 143]).toContain((await child.exited) ?? 0);
    expect(station.row(1)).toMatchObject({ status: "pending", attempt: 0, refunds: 1 });
  });
});

test("the lease of a command that runs is renewed", async () => {
  using station = new Workstation().settings({
    dispatch: {
      notify_template: sh('echo x > "$HOME/began"; until [ -e "$HOME/go" ]; do sleep 0.2; done'),
      timeout: "7s",
    },
  });
  const child = station.background(...NOW);
  await until(() => station.lines("began").length === 1);
  const first = station.row(1).next_attempt_at;
  // The lease lasts 12 s and is renewed after 4.
  await until(() => station.row(1).next_attempt_at > first + 3);
  writeFileSync(station.file("go"), "");
  expect(await child.exited).toBe(0);
  expect(station.row(1)).toMatchObject({ status: "delivered", attempt: 1 });
});

test("killed with its command running, it leaves the message to a runner once the lease is over", async () => {
  using station = place('echo "$2" >> "$HOME/began"; [ "$2" = 2 ] || sleep 60');
  const child = station.background(...NOW);
  await until(() => station.lines("began").length === 1);
  child.kill("SIGKILL");
  await child.exited;
  station.ageLeases();
  expect(await station.drain()).toMatchObject({ attempted: 1, delivered: 1 });
  expect(station.lines("began")).toEqual(["1", "2"]);
});

test("beside a live runner each message is sent once, by one of them", async () => {
  using station = place('echo "$1" >> "$HOME/sent"; exit 0', { per_destination: 3 });
  await station.enqueue({});
  const runner = station.background("run");
  await until(() => station.lines("sent").length === 1);
  for (let round = 0; round < 10; round += 1)
    await Promise.all(Array.from({ length: 5 }, () => station.runUnchecked(NOW)));
  await until(() => station.rows().every(({ status }) => status === "delivered"));
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
  const sent = station.lines("sent");
  expect(sent).toHaveLength(51);
  expect(new Set(sent).size).toBe(51);
  expect(station.rows().every(({ attempt }) => attempt === 1)).toBeTrue();
});
