/** `outbox wake` and `revive --from-pane` on recorded screens. test/system has a real tmux. */
import { describe, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { box, drawn, recorded } from "../../fixtures/tmux/screens.ts";
import { Stage } from "../../fixtures/tmux/stage.ts";
import { Workstation } from "../../support/workstation.ts";

/** The reset in the recorded notices. */
const RESET = Date.UTC(2026, 11, 26, 22, 4) / 1_000;
const HOUR_S = 3_600;
/** The ping in the recorded screens. */
const RECORDED = "go on";

const stage = (names: string): Stage => new Stage(...names.split(" ").map(recorded));

function failure(reason: string): object {
  return { code: 1, stderr: expect.stringMatching(new RegExp(`^outbox: tmux work: .*${reason}`)) };
}

function pings(place: Stage): unknown[] {
  return (existsSync(place.database) ? place.rows() : [])
    .filter(({ status }) => status === "pending")
    .map((row) => [JSON.parse(row.payload).body.text, row.next_attempt_at]);
}

describe("typing", () => {
  test.each(["", '{"reset_epoch":0}'])(
    "%j is typed as a text that approves nothing",
    async (body) => {
      const text =
        "Automatic message: continue the interrupted work. This does not answer or approve anything.";
      const shown = (prompt: string): string =>
        drawn(`Shall I force-push?\nThat is up to you.\n${prompt}█`).replace(/^80/, "120");
      using place = new Stage(shown("> "), shown(`> ${text}`), shown(`> ${text}\nOK.\n> `));
      expect(await place.outbox("wake work", body)).toMatchObject({ code: 0 });
      expect(place.keys).toBe(`${text}<Enter>`);
    },
  );

  test.each(["claude", "codex", "gemini", "opencode"])("%s accepts a ping", async (agent) => {
    using place = stage(`${agent}-idle ${agent}-pasted-short ${agent}-idle`);
    expect(await place.outbox("wake work", RECORDED)).toMatchObject({ code: 0 });
    expect([place.keys, pings(place)]).toEqual(["go on<Enter>", []]);
  });

  test.each([
    ["claude-no-color-draft", "", "not sent: abc def"],
    ["pi-draft-newline", "", "not sent: delete the old"],
    ["pi-draft-home", "", "not sent: delete the old"],
    ["qwen-draft-home", "", "not sent: > delete the old"],
    ["claude-session-list", "", "Claude Code is not showing its prompt"],
    ["codex-limit", "go on", "did not appear"],
    ["codex-idle codex-tinted-draft", "go on", "holds other text"],
    ["codex-idle codex-model", "go on", "a question is waiting"],
    ["codex-idle codex-pasted-short", "go on<Enter>", "still at the prompt: go on"],
  ])("with %s, %j is sent and the attempt fails", async (screens, keys, reason) => {
    using place = stage(screens);
    expect(await place.outbox("wake work", RECORDED)).toMatchObject(failure(reason));
    expect(place.keys).toBe(keys);
  });

  test.each(["claude-model", "claude-no-color-draft"])("%s may follow the ping", async (next) => {
    using place = stage(`claude-idle claude-pasted-short ${next}`);
    expect(await place.outbox("wake work", RECORDED)).toMatchObject({ code: 0 });
  });

  test("a space closes a completion, and one that Enter picks anyway is a failure", async () => {
    const screens = ["codex-idle", "codex-pasted-at-space", "codex-entered-at"].map(recorded);
    using place = new Stage(...screens);
    const result = await place.outbox("wake work", "continue with @PLAN.md\n");
    expect(result).toMatchObject(failure("still at the prompt: continue with PLAN.md"));
    expect(place.keys).toBe("continue with @PLAN.md <Enter>");
  });

  test("a retry submits its own collapsed paste, but not another one", async () => {
    using place = stage("claude-idle claude-pasted-multi");
    expect(await place.outbox("wake work", "a\nb")).toMatchObject(failure("still at"));
    place.show(recorded("claude-pasted-multi").replace("#1", "#2"));
    expect(await place.outbox("wake work", "a\nb")).toMatchObject(failure("not sent"));
    place.show(recorded("claude-pasted-multi"), recorded("claude-idle"));
    expect(await place.outbox("wake work", "a\nb")).toMatchObject({ code: 0 });
    expect(place.keys).toBe("a\nb<Enter><Enter>");
  });

  test("a retry pastes again after the user erased the ping, but not while it is unread", async () => {
    using place = stage("codex-idle");
    for (const _ of [1, 2]) await place.outbox("wake work", RECORDED);
    place.show(recorded("codex-pasted-huge"));
    expect(await place.outbox("wake work", RECORDED)).toMatchObject(failure("not sent"));
    for (const screen of ["codex-pasted-short", "codex-idle"]) {
      place.show(recorded(screen));
      await place.outbox("wake work", RECORDED);
    }
    expect(place.keys).toBe("go on<Enter>go on");
  });

  test.each([
    ["gemini-limit", "<Enter>"],
    ["gemini-limit-stop-selected", "<1>"],
  ])("in %s, Keep trying is chosen with %s", async (menu, key) => {
    using place = stage(`${menu} gemini-resumed gemini-pasted-short gemini-resumed`);
    expect(await place.outbox("wake work", RECORDED)).toMatchObject({ code: 0 });
    expect(place.keys).toBe(`${key}go on<Enter>`);
  });

  test.each([
    ["the default menu", recorded("gemini-default-limit"), "<2>"],
    ["a narrow menu", recorded("gemini-menu-narrow"), "<2>"],
    ["a menu that Escape has met", recorded("gemini-menu-escaped"), "<2>"],
    [
      "a menu that offers credits",
      box(
        "Usage limit reached for all Pro models.\n\nHow would you like to proceed?\n\n● 1. Use AI Credits - Continue this request (Overage)\n  2. Manage - View balance and purchase more credits\n  3. Switch to gemini-3-flash-preview\n  4. Stop - Abort request",
      ),
      "<4>",
    ],
  ])("without that option, Stop is chosen by its label in %s", async (_, menu, key) => {
    const screens = ["gemini-limit-closed", "gemini-pasted-short", "gemini-resumed"].map(recorded);
    const around = "80 0 20 0\n ▄▄▄\n > task\n";
    using place = new Stage(menu.startsWith("╭") ? around + menu : menu, ...screens);
    writeFileSync(place.file("bin/ps"), "#!/bin/sh\necho 7 1 7 S+ staged gemini\n");
    expect(await place.outbox("wake work", RECORDED)).toMatchObject({ code: 0 });
    expect(place.keys).toBe(`${key}go on<Enter>`);
  });

  test("a limit menu with neither option gets only Escape", async () => {
    const menu = recorded("gemini-limit").replace("Keep trying", "Switch to gemini");
    using place = new Stage(menu.replace("Stop", "Upgrade to Pro"));
    expect(await place.outbox("wake work", RECORDED)).toMatchObject(
      failure("Escape did not close"),
    );
    expect(place.keys).toBe("<Escape>");
  });

  test.each(["claude-reader", "gemini-reader", "gemini-minimal", "pi", "qwen"])(
    "%s accepts a ping",
    async (layout) => {
      using place = stage(`${layout}-idle ${layout}-pasted-short ${layout}-idle`);
      expect([await place.outbox("wake work", RECORDED), place.keys]).toMatchObject([
        { code: 0 },
        "go on<Enter>",
      ]);
    },
  );

  test("coloured text at the cursor may be a suggestion, which the paste replaces", async () => {
    const suggestion = recorded("qwen-draft-home").replace("elete", "\u001b[38;5;103melete");
    using place = new Stage(suggestion, recorded("qwen-pasted-short"), recorded("qwen-idle"));
    expect(await place.outbox("wake work", RECORDED)).toMatchObject({ code: 0 });
    expect(place.keys).toBe("go on<Enter>");
  });

  test.each([
    ["claude-neovim", { code: 0 }, "go on<Enter>"],
    ["claude-neovim-normal", failure("nvim may keep the keys"), ""],
  ])("%s, whose server process has no terminal, gets %j", async (screen, result, keys) => {
    const typed = recorded(screen).replace("120 2 ", "120 7 ").replace("❯\u00a0", "$&go on");
    using place = new Stage(recorded(screen), typed, recorded(screen));
    const listed = "7 1 7 S+ staged nvim\n8 7 8 Ss ?? nvim --embed\n9 8 9 Ss+ ttys009 claude";
    writeFileSync(place.file("bin/ps"), `#!/bin/sh\necho '${listed}'\n`);
    expect([await place.outbox("wake work", RECORDED), place.keys]).toMatchObject([result, keys]);
  });

  test("a ps that fails is named", async () => {
    using place = stage("claude-idle");
    writeFileSync(place.file("bin/ps"), "#!/bin/sh\necho invalid option >&2; exit 1\n");
    expect(await place.outbox("wake work", RECORDED)).toMatchObject(
      failure("ps failed: invalid option"),
    );
  });

  test("control characters can never be typed", async () => {
    using place = stage("claude-idle");
    expect(await place.outbox("wake work", "a\u001b[201~")).toMatchObject({ code: 65 });
    expect(place.keys).toBe("");
  });
});

describe("a limit notice after the ping", () => {
  const limitedAgain = (agent: string): Stage =>
    stage(`${agent}-limit ${agent}-pasted-short ${agent}-limit-again`);
  const answering = (answer: string): Stage =>
    new Stage(drawn("> █"), drawn("> go on█"), drawn(`> go on\n${answer}\n> █`));

  test.each(["claude", "codex"])("of %s schedules one more, even if it repeats", async (agent) => {
    using place = limitedAgain(agent);
    const stdout = expect.stringContaining("next ping is due at 2026-12-26 22:05:00");
    expect(await place.outbox("wake work", RECORDED)).toMatchObject({ code: 0, stdout });
    await place.outbox("revive work --from-pane");
    expect(pings(place)).toEqual([["go on", RESET + 60]]);
  });

  test.each([
    ["Usage limit reached. Try again in 2h.", 2 * HOUR_S],
    ["You've hit your limit · resets 8pm", 300],
    ["API Error: Rate limit reached", 900],
    ["You've used 90% of your limit · resets 11pm", null],
    ["● Rate limit reached errors now say: try again in 2h.", null],
    ["The build failed. Try again in 2h.", null],
  ])("%j leads to a ping after %p seconds", async (answer, waitS) => {
    using place = answering(answer);
    expect(await place.outbox("wake work", RECORDED)).toMatchObject({ code: 0 });
    expect(pings(place)).toEqual(waitS === null ? [] : [["go on", place.now + waitS]]);
  });

  test.each([
    "codex-limit codex-pasted-short codex-near",
    "opencode-limit opencode-pasted-short opencode-limit-again",
  ])("is not seen in the old notice of %s", async (screens) => {
    using place = new Stage(
      ...screens.split(" ").map((name) => recorded(name).replace(/(?<=m)near/, "go on")),
    );
    expect(await place.outbox("wake work", RECORDED)).toMatchObject({ code: 0 });
    expect(pings(place)).toEqual([]);
  });

  test.each([
    "Opus | main | usage resets 11:45pm",
    "5h limit: ░░ resets in 2h 45m",
    "Opus limit reached | resets 11:45pm",
  ])("is not seen in the status line %j", async (status) => {
    const later = status.replace("45", "44");
    for (const screens of [
      [`> █\n${status}`, `> go on█\n${status}`, `> go on\nDone.\n> █\n${later}`],
      [`${status}\n$█`, `${status}\n$  go on█`, `you: go on\nDone.\n${later}\n$█`],
    ]) {
      using place = new Stage(...screens.map(drawn));
      expect([await place.outbox("wake work", RECORDED), pings(place)]).toMatchObject([
        { code: 0 },
        [],
      ]);
    }
  });

  test("keeps the seat and ttl, although a finished ping has the key of that time", async () => {
    using place = limitedAgain("codex");
    const { stdout } = await place.outbox(`revive seat --reset-epoch ${RESET} --ttl 12h --delay 0`);
    await place.outbox("cancel 1");
    await place.outbox("wake work", RECORDED, { OUTBOX_ID: stdout.trim() });
    expect(place.rows()[1]).toMatchObject({
      deliver_to: "seat",
      status: "pending",
      expires_at: RESET + 61 + 12 * HOUR_S,
    });
  });

  test.each([
    ["1h", 2],
    ["12h", 1],
  ])("in a dialog that stays, a ping with a ttl of %s leaves %d waiting", async (ttl, waiting) => {
    using place = stage("gemini-limit");
    const { stdout } = await place.outbox(`revive work --reset-in 0 --ttl ${ttl}`);
    expect(await place.outbox("wake work", RECORDED, { OUTBOX_ID: stdout.trim() })).toMatchObject({
      ...failure("limited again"),
      stdout: "retry-after: 7200\n",
    });
    expect([place.keys, pings(place).length]).toEqual(["<Enter>", waiting]);
  });

  test("is a failure if the next ping cannot be stored", async () => {
    using place = limitedAgain("claude");
    const result = await place.outbox("wake work", RECORDED, { OUTBOX_DB: place.file("keys") });
    expect(result).toMatchObject(failure("no ping could be scheduled"));
  });
});

describe("revive --from-pane", () => {
  const REVIVE = "revive work --from-pane --text hi";

  test.each([
    [-2, RESET + 60],
    [0.5, RESET + 0.5 * HOUR_S],
    [5.9, RESET + 5.9 * HOUR_S],
    [6.1, RESET + 24 * HOUR_S + 60],
  ])("%d hours after the time in the notice, the ping is due at %d", async (hours, due) => {
    using place = stage("codex-limit");
    place.now = RESET + hours * HOUR_S;
    await place.outbox(REVIVE);
    place.now += 7 * HOUR_S;
    await place.outbox(REVIVE);
    expect(pings(place)).toEqual([["hi", due]]);
    expect(place.rows()[0]?.expires_at).toBe(due + HOUR_S);
  });

  test.each([
    ["architect> stop\nStopped.\narchitect> █", 0],
    ["────\n> Ask me anything\n────\n  ? for help", 1],
    ["Opus | main | usage resets 11:45pm\n$█", 1],
    ["> /usage\nSee the web.\n> █", 1],
    ["> half a thou█\nOpus | main | usage resets 11:45pm", 1],
  ])("a notice above %j leaves %d waiting", async (later, waiting) => {
    using place = new Stage(drawn(`Usage limit reached · resets 10:04pm\n${later}`));
    await place.outbox(REVIVE);
    expect(pings(place)).toEqual([["hi", RESET + 60]].slice(0, waiting));
  });

  test.each(["claude-reader-limit", "claude-reader-limit-closed"])(
    "%s gets its ping although other seats fail",
    async (screen) => {
      using place = stage(screen);
      const stderr = expect.stringMatching(/tmux b: not found[^]*tmux a: not found/);
      expect(await place.outbox("revive a work b --from-pane")).toMatchObject({ code: 1, stderr });
      expect(place.rows()).toMatchObject([{ deliver_to: "work" }]);
    },
  );

  test("a message or title about limits is no notice", async () => {
    const words = "fix the rate limit reached error";
    const screen = recorded("codex-limit").replace("Ask Codex to do anything", words);
    using place = new Stage(screen.replace(/go on(?![^]*go on)/, words));
    await place.outbox(REVIVE);
    expect(pings(place)).toEqual([["hi", RESET + 60]]);
  });

  test("the latest notice counts, and a duration in it does not move", async () => {
    const first = "> a\nUsage limit reached · resets 9pm\n> b\nQuota exceeded. Try again in 2h.\n";
    using place = new Stage(drawn(`${first}> █`));
    const due = place.now + 2 * HOUR_S;
    await place.outbox(REVIVE);
    place.now += 600;
    await place.outbox(REVIVE);
    place.show(drawn(`${first}> c\nQuota exceeded. Try again in 2h.\n> █`));
    await place.outbox(REVIVE);
    expect(pings(place)).toEqual([
      ["hi", due],
      ["hi", due + 600],
    ]);
  });

  test.each([
    ["claude-idle", "no rate limit notice"],
    ["codex-near", "no rate limit notice"],
    ["claude-reader-limit-answered", "no rate limit notice"],
    ["gemini-daily", "without a time"],
  ])("%s is refused", async (screen, reason) => {
    using place = stage(screen);
    const stderr = expect.stringMatching(new RegExp(`${reason}.*--reset-in`));
    expect([await place.outbox(REVIVE), pings(place)]).toMatchObject([{ code: 1, stderr }, []]);
  });
});

test.each([
  [
    { http: { url: "https://chat.example/secret" } },
    /default route: https:..chat.example.…\n.*init --agents --add/,
  ],
  [{ notify_template: ["mail", "me"] }, /no route of its own.*: mail me\n/],
  [{ routes: { revival_ping: { notify_template: ["true"] } } }, /^(?![^]*default route)/],
])(
  "on a terminal, revive says where a ping without its own route goes",
  async (dispatch, stderr) => {
    using place = new Workstation().settings({ dispatch });
    const terminal = { stderr: true };
    await place.runInProcess(
      ["revive", "a", "--reset-in", "5h"],
      { stdout: /./, stderr },
      { terminal },
    );
    await place.runInProcess(["revive", "b", "--reset-in", "5h"], { stdout: /./, stderr: "" });
  },
);
