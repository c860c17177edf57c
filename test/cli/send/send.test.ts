/** What `outbox send` takes as its text, when it sends that, and what it prints. */
import { describe, expect } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { ENGINES, homeOn, RECORDING } from "../../support/engine_home.ts";
import { BINARY } from "../../support/home.ts";
import { ordinaryIf, rareTest, test, testMatrix } from "../../support/matrix.ts";
import { sh, TERMINAL, Workstation } from "../../support/workstation.ts";
import { onTerminal } from "../../../scripts/docs/terminal.ts";
import { monitored } from "../exec/monitored.ts";
import { pipeline, slowPipeline } from "../enqueue/stdin.ts";

const SILENT = { code: 0, stdout: "", stderr: "" };

const station = (dispatch: object = RECORDING) => new Workstation().settings({ dispatch });
const bodies = (home: Workstation) =>
  existsSync(home.database) ? home.rows().map(({ payload }) => JSON.parse(payload).body) : [];

describe.each(ENGINES)("on %s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("a text and a command's output arrive at once, and nothing is printed", async () => {
    await using place = await homeOn(engine);
    const script = "outbox send Backup finished && echo 91% | outbox send --title Disk";
    expect(await place.home.sh(script)).toEqual(SILENT);
    expect(place.home.lines("sent")).toEqual(["Backup finished", "91%"]);
  });

  test("a later time and a turn of pace are no problem, but a failure is", async () => {
    await using place = await homeOn(engine, { dispatch: { ...RECORDING, pace: "1h" } });
    const { home } = place;
    for (const line of ["first", "second", "--in 2h third", "--at 2999-01-01 fourth"])
      expect(await home.runLine(`send ${line}`)).toBe("");
    expect(home.lines("sent")).toEqual(["first"]);
    expect(await home.listField("seq", "--scheduled")).toHaveLength(2);

    writeFileSync(home.file("down"), "");
    expect(await home.runLine("send --to other fifth")).toMatch(/^outbox: .*attempt 1 of 8 failed/);
  });

  rareTest("each of several destinations gets the message", async () => {
    await using place = await homeOn(engine);
    await place.home.runLine("run --once");
    await place.home.runLine("hold --to b");
    expect(await place.home.runLine("send --to a --to b --to c --to a hi")).toMatch(
      /^outbox: not sent now to b: the message is on hold.*$/,
    );
    expect(await place.home.listField("status")).toEqual(["delivered", "pending", "delivered"]);
  });
});

testMatrix(4, [
  ["outbox send '-5 C outside'", [{ text: "-5 C outside" }]],
  ["echo | outbox send", []],
  ["echo | outbox send --title T", [{ text: "\n", title: "T" }]],
  ["echo | outbox send --title T --skip-empty", []],
  ["outbox send -5 C outside --title T", [{ text: "-5 C outside", title: "T" }]],
  ["outbox send '--- FAIL' '-v is on'", [{ text: "--- FAIL -v is on" }]],
  ["outbox send -- --to -h -", [{ text: "--to -h -" }]],
  ["outbox send -- -", [{ text: "-" }]],
  ["outbox send --title T", [{ text: "", title: "T" }]],
  ["outbox send --skip-empty ' '", []],
  [": > in; outbox send < in", []],
  ["printf '\\357\\273\\277\\r\\n' | outbox send --title ' '", []],
  ["printf '\\357\\273\\277a\\r\\n' | outbox send", [{ text: "a\r\n" }]],
  ["(sleep 0.3; echo late) | outbox send", [{ text: "late\n" }]],
  ["seq 2 > in; { read -r _; outbox send; } < in", [{ text: "2\n" }]],
  ['seq 2 | while read -r n; do outbox send "$n"; done', [{ text: "1" }, { text: "2" }]],
  ["outbox send --in 1h 5 eggs", [{ text: "5 eggs" }]],
  ["outbox send --at 2999-01-01 -- 9am", [{ text: "9am" }]],
])("%s stores %j", async (script, expected) => {
  using home = station();
  expect([await home.sh(script), bodies(home)]).toEqual([SILENT, expected]);
});

testMatrix(1, [
  ["outbox send", 2, "requires a text or a title"],
  ["echo data | outbox send ''", 2, "requires a text or a title"],
  ["outbox send <&-", 2, "requires a text or a title"],
  ["echo data | outbox send -", 2, "omit it to read stdin"],
  ["outbox send df -h failed", 2, "put quotes around"],
  ["outbox send --at tomorrow 9am call", 2, "write --at 'tomorrow 9am'"],
  ["outbox send --in 1h 30m tea", 2, "write --in '1h 30m'"],
  ["outbox send --at 9am --in 1h tea", 2, "cannot be combined"],
  ["printf 'h\\0i\\0' | outbox send", 65, "looks like UTF-16"],
  ["outbox send < .", 65, "cannot read stdin"],
])("%s exits %d, and stores nothing", async (script, code, text) => {
  using home = station();
  expect(await home.sh(script)).toEqual({
    code,
    stdout: "",
    stderr: expect.stringContaining(text),
  });
  expect(bodies(home)).toEqual([]);
});

test("without defaults the message is a note to me, and otherwise it takes those", async () => {
  using home = station();
  await home.runLine("send one");
  home.settings({ defaults: { kind: "memo", to: "team" }, dispatch: RECORDING });
  await home.runLine("send two");
  expect(home.rows()).toMatchObject([
    { kind: "note", deliver_to: "me" },
    { kind: "memo", deliver_to: "team" },
  ]);
});

test("on a terminal, one line says through which route the message goes, and when", async () => {
  using home = new Workstation();
  await home.runLine("init");
  const send = (line: string) => home.runLine(`send ${line}`, { terminal: TERMINAL });
  const route = "to me through the default route (~/messages.txt)";
  expect(await send("hi")).toBe(`Message 1 was sent ${route}.`);
  expect((await send("--at 2999-01-01 hi")).split("\n")).toEqual([
    expect.stringContaining(`Message 2 will be sent ${route} at 2999-01-01 00:00`),
    "outbox: no runner is active to send it; run outbox service cron --install",
  ]);
});

rareTest(
  "on a terminal, a turn of pace names that setting and the service, but no secret",
  async () => {
    using receiver = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch: () => Response.json({}) });
    using home = new Workstation();
    await home.runLine(`config route ntfy ${receiver.url.origin}/s3cret-t0pic`);
    home.settingsText(readFileSync(home.settingsFile, "utf8").replace("pace: 5s", "pace: 1h"));
    await home.runLine("send first");
    await home.runLine("run --once");
    expect(await home.runLine("send second", { terminal: TERMINAL })).toBe(
      "Message 2 will be sent to me through the default route (ntfy) as soon as dispatch.pace allows.",
    );
  },
);

rareTest.each([
  ["a pipe with data", pipeline("outbox send hi"), true],
  ["a pipe that is still empty", slowPipeline("outbox send hi"), true],
  ["a file", "seq 2 > in; outbox send hi < in", true],
  ["the file of a loop", "seq 2 > in; while read -r _; do outbox send hi; done < in", false],
  ["the terminal", "outbox send hi", false],
])("on a terminal, an argument beside %s", async (_, script, warns) => {
  using home = station();
  const env = home.env({ PATH: `${BINARY.replace(/\/outbox$/, "")}:/usr/bin:/bin` });
  const { code, text } = await onTerminal(script, home.home, env);
  expect([code, text.includes("stdin is not read"), home.lines("sent")[0]]).toEqual([
    0,
    warns,
    "hi",
  ]);
});

rareTest(
  "under a role that may only enqueue, the message is stored once and silently",
  async () => {
    await using job = await monitored("the enqueue role");
    for (const flags of ["", " --to a --to b"])
      expect(await job.home.runLine(`send hi --db ${job.db}${flags}`)).toBe("");
    expect(await job.home.listField("deliver_to")).toEqual(["me", "a", "b"]);
  },
);

rareTest("as a delivery command without a text, send names the placeholder", async () => {
  using home = station({ notify_template: [BINARY, "send"], stdin: "text" });
  expect(await home.runLine("send hi")).toContain('pass -- "{text}"');
});

rareTest("a missing route is a problem, but a kind that is left to others is none", async () => {
  using home = station({ routes: { theirs: null } });
  expect(await home.runLine("send hi")).toEndWith("add a route with outbox config route");
  expect(await home.runLine("send --kind theirs hi")).toBe("");
  expect(home.rows()).toHaveLength(2);
});

rareTest("a mistake in the settings kills no job, and loses no message", async () => {
  using home = new Workstation().settingsText("dispatch: { stdin text }");
  const { code } = await home.sh("{ seq 200000 && touch finished; } | outbox send");
  expect([code, existsSync(home.file("finished")), home.rows().length]).toEqual([0, true, 1]);
});

testMatrix(1, [
  ["leaves the runner's input alone", "send --title T; cat > rest", "", "outer"],
  ["reads a pipe", "cat | send", "outer", ""],
  ["reads a here-document in a deleted file", "echo own > f; { rm f; send; } < f", "own\n", ""],
])("in a delivery command, send %s", async (_, script, text, rest) => {
  const command = sh(`send() { "${BINARY}" send --kind inner "$@"; }; : > rest; ${script}`);
  using home = station({
    ...RECORDING,
    routes: { outer: { notify_template: command, stdin: "text" } },
  });
  expect(await home.runLine("send --kind outer outer")).toBe("");
  expect([bodies(home)[1].text, readFileSync(home.file("rest"), "utf8")]).toEqual([text, rest]);
});
