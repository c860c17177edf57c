import { expect } from "bun:test";
import { existsSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { inProcess } from "../../support/in_process.ts";
import { ID, TestHome } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";

const TO = ["--kind", "k", "--to", "d"];
const envelope = (row: Record<string, unknown> | undefined) =>
  JSON.parse(String(row?.["payload"])) as Record<string, unknown>;
const settingsFile = (place: TestHome, text: string): string => {
  const file = join(place.home, "settings.yaml");
  writeFileSync(file, text, { mode: 0o600 });
  return file;
};

test("prints the id, and nothing else, once the message is stored", async () => {
  using place = new TestHome();
  const id = await place.run(["enqueue", ...TO], { stdout: ID });
  const [row] = await place.jsonInProcess(["show", id]);
  expect(row).toMatchObject({
    id,
    seq: 1,
    kind: "k",
    deliver_to: "d",
    status: "pending",
    attempt: 0,
    max_attempts: 8,
    ack_required: 0,
  });
  expect(envelope(row)).toMatchObject({
    dispatch_id: id,
    kind: "k",
    deliver_to: "d",
    attempt: 0,
    body: {},
  });
});

test("creates a private database at the default path", async () => {
  using place = new TestHome();
  await place.run(["enqueue", ...TO], { stdout: ID });
  expect(statSync(place.database).mode & 0o777).toBe(0o600);
  expect(statSync(join(place.database, "..")).mode & 0o777).toBe(0o700);
});

test("keeps a body verbatim, from a flag, a file and stdin", async () => {
  using place = new TestHome();
  const body = '{"z":1.0,"a":1e3,"z":"\\u00e9 é"}';
  writeFileSync(join(place.home, "body.json"), `${body}\n`);
  const runs = [
    await place.runInProcess(["enqueue", ...TO, "--body", body], { stdout: ID }),
    await place.runInProcess(["enqueue", ...TO, "--body-file", "body.json"], { stdout: ID }),
    await place.run(["enqueue", ...TO, "--body-file=-"], { stdout: ID }, { stdin: ` ${body}\n` }),
  ];
  for (const id of runs)
    expect(String((await place.jsonInProcess(["show", id]))[0]?.["payload"])).toEndWith(
      `"body":${body}}`,
    );
});

test("turns text into a body, from a flag, a file and stdin", async () => {
  using place = new TestHome();
  writeFileSync(join(place.home, "note.txt"), "two\nlines\n");
  for (const [flags, text, stdin] of [
    [["--text", "hello"], "hello", undefined],
    [["--text="], "", undefined],
    [["--text=-h"], "-h", undefined],
    [["--text-file", "note.txt"], "two\nlines\n", undefined],
    [["--text-file", "-"], 'from "stdin"', 'from "stdin"'],
  ] as const) {
    const id = await place.runInProcess(
      ["enqueue", ...TO, ...flags],
      { stdout: ID },
      stdin === undefined ? {} : { stdin },
    );
    expect(envelope((await place.jsonInProcess(["show", id]))[0])["body"]).toEqual({ text });
  }
});

test("--json prints everything that a script needs", async () => {
  using place = new TestHome();
  const [answer] = await place.json([
    "enqueue",
    ...TO,
    "--ack",
    "--expires-at",
    "2999-01-01T00:00:00Z",
  ]);
  expect(Object.keys(answer ?? {})).toEqual([
    "id",
    "seq",
    "outcome",
    "status",
    "attempt",
    "next_attempt_at",
    "expires_at",
    "ack_token",
    "differs",
  ]);
  expect(answer).toMatchObject({
    seq: 1,
    outcome: "created",
    status: "pending",
    attempt: 0,
    expires_at: 32_472_144_000,
    differs: [],
  });
  expect(answer?.["ack_token"]).toMatch(/^[0-9a-f]{32}$/);
});

test("a repeat with a different body warns a person, but not a script", async () => {
  using place = new TestHome();
  const enqueue = (terminal: boolean, ...body: string[]) =>
    inProcess(["enqueue", ...TO, "--dedup-key", "once", ...body], {
      cwd: place.home,
      env: place.env(),
      terminal: { stderr: terminal },
    }).then(({ stderr }) => stderr.includes("with a different body"));
  await enqueue(false, "--text", "a");
  expect([
    await enqueue(true, "--text", "b"),
    await enqueue(true, "--body", '{ "text": "a" }'),
    await enqueue(true),
    await enqueue(false, "--text", "b"),
  ]).toEqual([true, false, false, false]);
});

test("a known dedup key returns the first ID and changes nothing", async () => {
  using place = new TestHome();
  const id = await place.runInProcess(["enqueue", ...TO, "--dedup-key", "once", "--text", "a"], {
    stdout: ID,
  });
  await place.runInProcess(["enqueue", ...TO, "--dedup-key", "once", "--text", "b"], {
    stdout: `${id}\n`,
  });
  const [answer] = await place.jsonInProcess([
    "enqueue",
    ...TO,
    "--dedup-key",
    "once",
    "--text",
    "b",
    "--max-attempts",
    "3",
  ]);
  expect(answer).toMatchObject({ id, outcome: "duplicate", differs: ["body", "max_attempts"] });
  expect(await place.jsonInProcess(["ls"])).toHaveLength(1);
});

test("warns when a duplicate has another kind, destination or acknowledgement", async () => {
  using place = new TestHome();
  const id = await place.runInProcess(["enqueue", ...TO, "--dedup-key", "once"], { stdout: ID });
  await place.run(["enqueue", "--kind", "other", "--to", "d", "--dedup-key", "once", "--ack"], {
    stdout: `${id}\n`,
    stderr: new RegExp(`"once" .*${id}.* kind and ack_required;`),
  });
});

test("--on-duplicate fail exits 1 without an id on stdout", async () => {
  using place = new TestHome();
  const args = ["enqueue", ...TO, "--dedup-key", "once", "--on-duplicate", "fail"];
  const id = await place.runInProcess(args, { stdout: ID });
  await place.run(args, {
    code: 1,
    stderr: new RegExp(`dedup key .*${id} \\(pending\\)`),
  });
  await place.runInProcess([...args, "--json"], { code: 1, stderr: /already used/ });
});

test("--batch with --on-duplicate fail stores all, or names the line that is known and stores nothing", async () => {
  using place = new TestHome();
  const batch = (...keys: readonly string[]): string =>
    `\n${keys.map((key) => `{"dedup_key":"${key}"}\n`).join("\n")}`;
  const args = ["enqueue", "--batch", "-", ...TO, "--on-duplicate", "fail"];
  const ids = (
    await place.runInProcess(args, { stdout: /^([0-9a-f]{32}\n){2}$/ }, { stdin: batch("a", "b") })
  ).split("\n");
  await place.runInProcess(
    args,
    {
      code: 1,
      stderr: new RegExp(`line 4: .*"b" .*${ids[1]} \\(pending\\).*--on-duplicate`),
    },
    { stdin: batch("c", "b", "d") },
  );
  await place.runInProcess(
    [...args, "--json"],
    {
      code: 1,
      stderr: /line 6: .*"e" .*line 2.*--on-duplicate/,
    },
    { stdin: batch("e", "f", "e") },
  );
  expect(await place.jsonInProcess(["ls"])).toHaveLength(2);
});

test.each(["--body", "--body-file"])(
  "null as a %s is no body, as in a batch and in the library",
  async (flag) => {
    using place = new TestHome();
    await place.runInProcess(
      ["enqueue", ...TO, flag, flag === "--body" ? " null " : "-"],
      { stdout: ID },
      { stdin: "null\n" },
    );
    const [row] = await place.jsonInProcess(["show", "1"]);
    expect(JSON.parse(String(row?.["payload"]))).toMatchObject({ body: {} });
  },
);

test.each([
  [["enqueue"], /requires --kind/],
  [["enqueue", "--kind", "k"], /requires --to/],
  [["enqueue", ...TO, "--text", "-h"], /--text=-h/],
  [["enqueue", ...TO, "--expires-in", "90"], /--expires-in "90" .*unit.* 90s/],
  [["enqueue", ...TO, "--expires-at", "soon"], /^outbox: --expires-at "soon" is not a time; /],
  [
    ["enqueue", ...TO, "--not-before", "2h"],
    /^outbox: --not-before "2h" is a duration, not a time; /,
  ],
  [["enqueue", ...TO, "--not-before", "2026-03-29 02:30"], /does not exist.* \+01:00 to \+02:00/],
  [["enqueue", ...TO, "--not-before", "2026-10-25 02:30"], /twice.* \+02:00 to \+01:00/],
  [["enqueue", ...TO, "--max-attempts", "0"], /--max-attempts "0".* 1 to 1000000/],
  [["enqueue", ...TO, "--max-attempts", "1e3"], /"1e3".*integer/],
  [["enqueue", ...TO, "--on-duplicate", "replace"], /--on-duplicate replace .*--dedup-key/],
  [["enqueue", ...TO, "--expires-in", "1h", "--delay", "2h"], /--expires-in .*later.* --delay/],
  [
    ["enqueue", ...TO, "--expires-at", "2030-01-01", "--not-before", "2030-01-01"],
    /--expires-at .*later.* --not-before/,
  ],
  [["run", "--json"], /--json .*--once/],
  [["enqueue", "--batch", "-", "--body-file", "-"], /stdin .*only once/],
])("a usage error stores nothing: %j", async (args, stderr) => {
  using place = new TestHome();
  await place.runInProcess(args, { code: 2, stderr });
  expect(existsSync(place.database)).toBeFalse();
});

test.each([
  [["--body", "[]"], /^outbox: the body is .*array.*, not an object; /],
  [["--body", "{"], /body .*not valid JSON/],
  [["--body-file", "missing.json"], /missing\.json: .*no such file/],
  [["--body-file", "."], /read \.: .*is a directory/],
  [["--dedup-key", "k\ufffd"], /--dedup-key .*UTF-8/],
  [["--dedup-key", " "], "outbox: dedup_key is blank\n"],
  [["--ordering-key", "\u00a0"], "outbox: ordering_key is blank\n"],
])("bad data exits 65 and stores nothing: %j", async (flags, stderr) => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", ...TO, ...flags], { code: 65, stderr });
  expect(existsSync(place.database)).toBeFalse();
});

rareTest("invalid UTF-8 is rejected in a destination and in a JSON file", async () => {
  using place = new TestHome();
  const argv = await place.sh(`outbox enqueue --kind k --to "$(printf 'a\\377')"`);
  expect(argv).toMatchObject({ code: 65, stdout: "" });
  await place.run(
    ["enqueue", ...TO, "--body-file", "-"],
    { code: 65, stderr: /^outbox: stdin is not valid UTF-8; / },
    { stdin: new Uint8Array([0x61, 0xff]) },
  );
});

test("a body over the limit is refused before it is read whole", async () => {
  using place = new TestHome();
  const stdin = `{"a":"${"x".repeat(1_048_576)}"}`;
  await place.run(
    ["enqueue", ...TO, "--body-file", "-"],
    { code: 65, stderr: /stdin .* 1048576 bytes/ },
    { stdin },
  );
});

test("an expiry that has passed is accepted with a warning", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", ...TO, "--expires-at", "2020-01-01"], {
    stdout: ID,
    stderr: /^outbox: .*expiry .*past/,
  });
});

test("--retry-for becomes as many attempts as the backoff needs", async () => {
  using place = new TestHome();
  const id = await place.runInProcess(["enqueue", ...TO, "--retry-for", "3d"], { stdout: ID });
  expect((await place.jsonInProcess(["show", id]))[0]).toMatchObject({ max_attempts: 149 });
});

test("the attempts of a kind's route apply unless a flag overrides them", async () => {
  using place = new TestHome();
  const config = settingsFile(
    place,
    "dispatch:\n  notify_template: [a]\n  max_attempts: 5\n  routes:\n    fast: { max_attempts: 2 }\n",
  );
  for (const [kind, flags, attempts] of [
    ["fast", [], 2],
    ["k", [], 5],
    ["fast", ["--max-attempts", "7"], 7],
  ] as const) {
    const id = await place.runInProcess(
      ["enqueue", "--config", config, "--kind", kind, "--to", "d", ...flags],
      { stdout: ID },
    );
    expect((await place.jsonInProcess(["show", id]))[0]).toMatchObject({ max_attempts: attempts });
  }
});

test("warns when the message cannot fit into an argument of the known template", async () => {
  using place = new TestHome();
  const config = settingsFile(
    place,
    'dispatch:\n  notify_template: [notify, "{deliver_to}", "{payload}"]\n',
  );
  const stdin = "x".repeat(131_072);
  await place.runInProcess(
    ["enqueue", "--config", config, ...TO, "--text-file", "-"],
    { stdout: ID, stderr: /\{payload\}.*131071 bytes/ },
    { stdin },
  );
  await place.runInProcess(
    ["enqueue", "--config", config, ...TO, "--text-file", "-"],
    { stdout: ID },
    { stdin: stdin.slice(0, 130_000) },
  );
});

test("--db wins over OUTBOX_DB, which wins over the settings; --source picks one of them", async () => {
  using place = new TestHome();
  const config = settingsFile(place, "database: ./own.db\nsources:\n  shop: ./shop.db\n");
  const env = { OUTBOX_CONFIG: config };
  await place.run(["enqueue", ...TO], { stdout: ID }, { env });
  await place.run(
    ["enqueue", ...TO, "--source", "shop"],
    { stdout: ID },
    { env: { ...env, OUTBOX_DB: "variable.db" } },
  );
  await place.run(
    ["enqueue", ...TO],
    { stdout: ID },
    { env: { ...env, OUTBOX_DB: "variable.db" } },
  );
  await place.run(
    ["--db=flag.db", "enqueue", ...TO],
    { stdout: ID },
    { env: { ...env, OUTBOX_DB: "variable.db" } },
  );
  for (const name of ["own.db", "shop.db", "variable.db", "flag.db"])
    expect(await place.jsonInProcess(["ls", "--db", name])).toHaveLength(1);
  await place.run(
    ["enqueue", ...TO, "--source", "shp"],
    { code: 2, stderr: /source "shp".* shop\?/ },
    { env },
  );
});

test("a missing directory is not created outside the default path", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", ...TO, "--db", "unmounted/a.db"], {
    code: 74,
    stderr: /unmounted does not exist/,
  });
  mkdirSync(join(place.home, "unmounted"));
  await place.runInProcess(["enqueue", ...TO, "--db", "unmounted/a.db"], { stdout: ID });
});

test("--batch stores its lines in order, the flags being their defaults", async () => {
  using place = new TestHome();
  const stdin =
    '{"kind":"a","deliver_to":"x","body":{"n":1.0}}\n\n{"deliver_to":"y","dedup_key":"once"}\r\n{"deliver_to":"y","dedup_key":"once","max_attempts":3}';
  const ids = (
    await place.run(
      ["enqueue", "--batch", "-", "--kind", "k", "--to", "d", "--max-attempts", "4"],
      { stdout: /^([0-9a-f]{32}\n){3}$/ },
      { stdin },
    )
  ).split("\n");
  expect(ids[1]).toBe(String(ids[2]));
  const rows = await place.jsonInProcess(["ls", "--oldest"]);
  expect(
    rows.map((row) => [row["id"], row["kind"], row["deliver_to"], row["max_attempts"]]),
  ).toEqual([
    [ids[0], "a", "x", 4],
    [ids[1], "k", "y", 4],
  ]);
  expect(String((await place.jsonInProcess(["show", ids[0] ?? ""]))[0]?.["payload"])).toEndWith(
    '"body":{"n":1.0}}',
  );
});

test.each([
  ['{"kind":"a","deliver_to":"x"}\n{"kind":"a"}\n', /line 2: deliver_to .*required/],
  [
    '{"kind":"a","deliver_to":" "}\n',
    /^outbox: batch line 1: deliver_to is blank; nothing was stored\n$/,
  ],
  ["{}\n", /line 1: kind .*required/],
  ["[[]]\n", /^outbox: batch line 1: expected .*; nothing was stored; /],
  ['{"kind":"a","deliver_to":"x","tpyo":1}\n', /line 1: unknown field "tpyo"/],
  ['{"kind":"a","kind":"b","deliver_to":"x"}\n', /line 1: .*duplicate field/],
  ['\n\n{"kind":"a","deliver_to":"x","body":[]}\n', /^outbox: batch line 3: the body is/],
  [
    new Uint8Array([0x7b, 0xff, 0x7d]),
    /^outbox: batch line 1: the line is not valid UTF-8; nothing was stored; /,
  ],
])("a bad batch line is named and nothing is stored: %j", async (stdin, stderr) => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", "--batch", "-"], { code: 65, stderr }, { stdin });
  expect(existsSync(place.database)).toBeFalse();
});

rareTest("an ID that cannot be printed gives exit 74, and is named on stderr", async () => {
  using place = new TestHome();
  const full = await place.sh("outbox enqueue --kind k --to d > /dev/full");
  expect(full).toMatchObject({ code: 74, stdout: "" });
  expect(full.stderr).toMatch(/stdout: no space.* enqueued as [0-9a-f]{32}\n$/);
  const closed = await place.sh("(sleep 0.1; outbox enqueue --kind k --to d; echo $? >&2) | true");
  expect(closed.stderr).toMatch(/stdout .*closed.* enqueued as [0-9a-f]{32}\n74\n$/);
  expect(await place.jsonInProcess(["ls"])).toHaveLength(2);
});

rareTest("closed streams change nothing else", async () => {
  using place = new TestHome();
  expect(await place.sh("outbox enqueue --kind k --to d <&- 2>&-")).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(ID),
  });
  expect(await place.sh("outbox enqueue --kind k --to d --nonsense 2>&-")).toEqual({
    code: 2,
    stdout: "",
    stderr: "",
  });
  expect(await place.sh("outbox enqueue --kind k --to d --nonsense 2>/dev/full")).toEqual({
    code: 2,
    stdout: "",
    stderr: "",
  });
});

test("revive enqueues one heartbeat for each seat and epoch", async () => {
  using place = new TestHome();
  const args = ["revive", "seat-1", "seat-2", "--reset-epoch", "32472144000.0", "--ttl", "30m"];
  const stdout = `${await place.run(args, { stdout: /^([0-9a-f]{32}\n){2}$/ })}\n`;
  await place.runInProcess(args.with(4, "32472144000"), { stdout });
  const rows = await place.jsonInProcess(["ls", "--oldest"]);
  expect(rows).toHaveLength(2);
  expect(rows[0]).toMatchObject({
    kind: "revival_ping",
    deliver_to: "seat-1",
    dedup_key: "revival:seat-1:32472144000",
    next_attempt_at: 32_472_144_000,
    expires_at: 32_472_145_800,
  });
  const [whole] = await place.jsonInProcess(["show", "1"]);
  expect(envelope(whole)["body"]).toEqual({ reset_epoch: 32_472_144_000 });
});

test("a heartbeat waits for its reset, unless --delay or --not-before says otherwise", async () => {
  using place = new TestHome();
  const now = Date.now() / 1_000;
  const dueAt = async (...args: readonly string[]): Promise<unknown> => {
    await place.runInProcess(["revive", "seat", ...args], { stdout: ID });
    return (await place.jsonInProcess(["ls", "--limit", "1"]))[0]?.["next_attempt_at"];
  };
  const reset = (aheadS: number): readonly string[] => [
    "--reset-epoch",
    String(Math.round(now) + aheadS),
  ];
  expect(await dueAt(...reset(900))).toBe(Math.round(now) + 900);
  expect(await dueAt(...reset(901), "--delay", "0")).toBeWithin(now, now + 20);
  expect(await dueAt(...reset(902), "--not-before", String(Math.round(now) + 60))).toBe(
    Math.round(now) + 60,
  );
  expect(await dueAt(...reset(-60))).toBeWithin(now, now + 20);
  expect(await dueAt("--reset-epoch", "0")).toBeWithin(now, now + 20);
});

test("a late job that asks for immediate delivery succeeds, and its message expires", async () => {
  using place = new TestHome();
  const late = { stdout: ID, stderr: /^outbox: .*expiry .*past[^\n]*\n$/ };
  await place.runInProcess(["revive", "seat", "--reset-epoch", "1767225600", "--delay", "0"], late);
  await place.runInProcess(["enqueue", ...TO, "--expires-at", "2020-01-01", "--delay", "0"], late);
});

test("a heartbeat accepts a clock time, a text and a request for an acknowledgement", async () => {
  using place = new TestHome();
  const args = ["revive", "seat", "--reset-epoch", "18:00", "--text", "go on", "--ack"];
  const id = await place.run(args, { stdout: ID }, { env: { TZ: "UTC" } });
  const [row] = await place.jsonInProcess(["show", id]);
  expect(row).toMatchObject({ ack_required: 1 });
  expect(Number(row?.["expires_at"]) % 86_400).toBe(19 * 3_600);
  expect(envelope(row)["body"]).toEqual({
    reset_epoch: Number(row?.["expires_at"]) - 3_600,
    text: "go on",
  });
  await place.runInProcess(["revive", "seat", "--reset-epoch", "0", "--ttl", "0"], {
    code: 2,
    stderr: /--ttl .*than 0/,
  });
});

rareTest("of two clock times the second comes after the first", async () => {
  using place = new TestHome();
  const times = ["--not-before", "22:00", "--expires-at", "06:00"];
  await place.run(["enqueue", ...TO, ...times], { stdout: ID }, { env: { TZ: "UTC" } });
  const [row] = await place.jsonInProcess(["ls", "--since", "00:00", "--before", "00:00"]);
  expect(Number(row?.["expires_at"]) - Number(row?.["next_attempt_at"])).toBeWithin(1, 28_801);
  expect(Number(row?.["expires_at"]) % 86_400).toBe(6 * 3_600);
});

test("--quiet prints no id, and every warning", async () => {
  using place = new TestHome();
  const once = ["enqueue", ...TO, "--dedup-key", "once", "--quiet"];
  await place.run(once);
  await place.run(["revive", "seat", "--reset-epoch", "0", "--quiet"]);
  await place.run([...once, "--now"], { stderr: /^outbox: not sent now/ });
  await place.runInProcess([...once, "--ack"], { stderr: /different ack_required/ });
  await place.runInProcess([...once, "--on-duplicate", "fail"], {
    code: 1,
    stderr: /already used/,
  });
  await place.runInProcess([...once, "--json"], { code: 2, stderr: /--quiet .*combined.* --json/ });
  expect(await place.jsonInProcess(["ls"])).toHaveLength(2);
  // With --quiet, no id is printed, so a closed stdout is no error.
  expect(await place.sh("outbox enqueue --kind k --to d --quiet >&-")).toEqual({
    code: 0,
    stdout: "",
    stderr: "",
  });
  expect((await place.sh("outbox enqueue --kind k --to d --quiet >/dev/full")).code).toBe(0);
});

rareTest("revive with epoch 0 never expires, and one long past is reported once", async () => {
  using place = new TestHome();
  await place.runInProcess(["revive", "a", "--reset-epoch", "0"], { stdout: ID });
  expect((await place.jsonInProcess(["ls"]))[0]).toMatchObject({
    expires_at: null,
    dedup_key: "revival:a:0",
  });
  await place.runInProcess(["revive", "a", "b", "--reset-epoch", "1"], {
    stdout: /./,
    stderr: /^outbox: .*expiry .*past[^\n]*\n$/,
  });
  await place.run(["revive", "a"], {
    code: 2,
    stderr: /--reset-epoch or --reset-in/,
  });
  await place.runInProcess(["revive", "a", "--reset-epoch", "soon"], {
    code: 2,
    stderr: /^outbox: --reset-epoch "soon" is not a time; /,
  });
});

test("an ordering key comes from the flag, from a batch line, and for lines that lack one from the flag", async () => {
  using place = new TestHome();
  await place.runInProcess(["enqueue", ...TO, "--ordering-key", "a"], { stdout: ID });
  const stdin = '{"kind":"k","deliver_to":"d","ordering_key":"b"}\n{"kind":"k","deliver_to":"d"}\n';
  await place.runInProcess(
    ["enqueue", "--batch", "-", "--ordering-key", "c"],
    { stdout: /./ },
    { stdin },
  );
  expect(
    (await place.jsonInProcess(["ls", "--oldest"])).map(({ ordering_key: key }) => key),
  ).toEqual(["a", "b", "c"]);
  await place.runInProcess(["enqueue", ...TO, "--ordering-key="], {
    code: 2,
    stderr: /--ordering-key .*empty/,
  });
  await place.runInProcess(["enqueue", ...TO, "--ordering-key", "k".repeat(1_025)], {
    code: 65,
    stderr: /^outbox: ordering_key has 1025 bytes; the limit is 1024\n$/,
  });
});

test("a duplicate with another ordering key gets a warning", async () => {
  using place = new TestHome();
  const once = ["enqueue", ...TO, "--dedup-key", "once"];
  const id = await place.runInProcess([...once, "--ordering-key", "a"], { stdout: ID });
  await place.runInProcess([...once, "--ordering-key", "b"], {
    stdout: `${id}\n`,
    stderr: new RegExp(`"once" .*${id}.* ordering_key;`),
  });
  await place.runInProcess(once, { stdout: `${id}\n` });
});
