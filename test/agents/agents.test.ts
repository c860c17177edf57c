/** Each state of a real agent ends with exactly the ping, or with a failure that says why. */
import { describe, expect, test } from "bun:test";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { blockWith, textOf } from "../docs/pages.ts";
import { COMMAND } from "./mock_api.ts";
import { dependencies } from "./package.json" with { type: "json" };
import { CLAUDE, CODEX, GEMINI, LAYOUTS, OPENCODE, PI, QWEN } from "./programs.ts";
import { Seat } from "./seat.ts";

const REFERENCE = "docs/reference/agents.md";
const DRAFT = "delete the old backups in";
const DELIVERED = { status: "delivered" };
const UUID = /[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}/;

function failed(reason: string): object {
  return { status: "pending", last_error: expect.stringContaining(reason) };
}

/** A notice names the minute of the reset, and the ping is due at the end of that minute. */
async function expectPingAtReset(seat: Seat, text: string): Promise<void> {
  const [ping, ...others] = (await seat.pending()).filter(({ attempt }) => attempt === 0);
  expect(others).toEqual([]);
  expect(await seat.run("outbox", "show", ping?.id ?? "", "--json")).toContain(text);
  expect(Math.abs((ping?.next_attempt_at ?? 0) - seat.api.resetsAt - 30)).toBeLessThanOrEqual(35);
}

test("the reference names the tested versions", () => {
  for (const version of Object.values(dependencies))
    expect(textOf(REFERENCE)).toContain(` ${version.split("@").at(-1)} `);
});

describe.each([CLAUDE, CODEX, GEMINI, OPENCODE])("$name", (program) => {
  test.each([false, true])("gets each ping once and unchanged (tinted: %p)", async (isTinted) => {
    await using seat = await new Seat(program).start(isTinted);
    // The first ping becomes Codex's title, which its footer shows.
    expect(await seat.ping("go on")).toMatchObject(DELIVERED);
    seat.api.reply =
      "Next steps:\n\n1. Test\n2. Ship\n\nRate limit reached? Try again in 5m. OK? (y/n)";
    expect(await seat.ping("go on")).toMatchObject(DELIVERED);
    expect((await seat.heard("go on")).filter((text) => text.length < 50)).toEqual([
      "go on",
      "go on",
    ]);
    const lines = Array.from({ length: 50 }, (_, line) => `${line}. café 漢字 😀`).join("\n");
    for (const text of [
      "continue with @PLAN.md",
      "look in C:\\",
      lines,
      `${"word ".repeat(999)}end`,
    ]) {
      expect(await seat.ping(text)).toMatchObject(DELIVERED);
      // Claude Code puts tags around a collapsed paste.
      const heard = (await seat.heard(text)).map((each) =>
        each.replace(/<\/?pasted_[^>]*>/g, "").trim(),
      );
      expect(heard).toEqual([text]);
    }
    expect(await seat.pending()).toEqual([]);
  });

  test("gets a ping while it is busy, and in a narrow pane", async () => {
    await using seat = await new Seat(program).start();
    seat.api.mode = "slow";
    await seat.say("work slowly", "Step 1");
    expect(await seat.ping("then rest")).toMatchObject(DELIVERED);
    expect(await seat.heard("then rest")).toHaveLength(1);
    await seat.run("tmux", "resize-window", "-t", "work", "-x", "34", "-y", "20");
    await Bun.sleep(3_000);
    const text = "The limit has reset, so please continue with the task and then read your mail.";
    expect(await seat.ping(text)).toMatchObject(DELIVERED);
    expect(await seat.heard(text)).toEqual([text]);
  });

  test("keeps a draft wherever the cursor is, and gets the ping after it", async () => {
    await using seat = await new Seat(program).start(true);
    for (const keys of [[DRAFT], ["Home"], ["End", "C-j"]]) {
      await seat.keys(...keys);
      await seat.shows(DRAFT);
      expect(await seat.ping("go on")).toMatchObject(failed(`not sent: ${DRAFT}`));
    }
    expect(await seat.run("outbox", "status")).toContain(DRAFT);
    await seat.say("/tmp ", "/tmp");
    await seat.shows("All done");
    await seat.retry();
    expect(await seat.heard("go on")).toEqual(["go on"]);
    expect(await seat.heard(DRAFT)).toEqual([`${DRAFT}\n/tmp`]);
  });

  test("gets no key in shell mode or at a permission prompt", async () => {
    await using seat = await new Seat(program).start();
    await seat.keys("!");
    expect(await seat.ping(COMMAND)).toMatchObject(failed("shell mode"));
    await seat.keys(program === GEMINI ? "Escape" : "BSpace");
    seat.api.mode = "tool";
    await seat.say("use a tool", COMMAND);
    await Bun.sleep(2_000);
    expect(await seat.ping("yes")).toMatchObject(failed("a question is waiting"));
    expect(existsSync(join(seat.project, "approved.txt"))).toBe(false);
  });

  test("gets another ping for the reset if it hits its limit again", async () => {
    await using seat = await new Seat(program).start();
    // Its first request can take longer than the five seconds for which wake watches the pane.
    if (program === OPENCODE) {
      await seat.say("first task", "All done");
      seat.answersAtOnce("Rate limit reached");
    }
    seat.api.mode = "limit";
    expect(await seat.ping("read your mail")).toMatchObject(DELIVERED);
    await expectPingAtReset(seat, "read your mail");
    const fromPane = () => seat.run("outbox", "revive", "work", "--from-pane");
    const id = (await fromPane()).trim();
    const pings = await seat.pending();
    expect(pings.map((ping) => ping.id)).toContain(id);
    await Bun.sleep(1_000);
    await fromPane();
    expect(await seat.pending()).toEqual(pings);
    // opencode names a wait, which the first call counts from its own reading.
    if (program !== OPENCODE) await expectPingAtReset(seat, "read your mail");
  });
});

describe.each(Object.entries(LAYOUTS))("the layout %s", (_, program) => {
  test("is woken when it is empty, and at its limit", async () => {
    await using seat = await new Seat(program).start();
    for (const text of ["go on", `${"word ".repeat(40)}in C:\\`, `${"line\n".repeat(50)}end`]) {
      expect(await seat.ping(text)).toMatchObject(DELIVERED);
      expect(await seat.heard(text)).toHaveLength(1);
    }
    seat.api.mode = "limit";
    expect(await seat.ping("read your mail")).toMatchObject(DELIVERED);
    await expectPingAtReset(seat, "read your mail");
    seat.api.mode = "ok";
    await seat.retry();
    expect(await seat.pending()).toEqual([]);
  });

  test("gets no key in shell mode, in a draft or in an editor", async () => {
    await using seat = await new Seat(program).start();
    await seat.keys("!");
    expect(await seat.ping(COMMAND)).toMatchObject({ status: "pending" });
    expect(await seat.screen()).not.toContain(COMMAND);
    await seat.keys(program.name === "gemini" ? "Escape" : "BSpace");
    for (const keys of [[DRAFT], ["Home"], ["End", "C-j"]]) {
      await seat.keys(...keys);
      await seat.shows(DRAFT);
      expect(await seat.ping("go on")).toMatchObject(failed(DRAFT));
    }
    await seat.keys("C-g");
    await seat.shows("\n~\n");
    expect(await seat.ping("go on")).toMatchObject(failed("vim would receive"));
    expect(await seat.screen()).not.toContain("go on");
    expect(seat.api.requests).toEqual([]);
  });
});

describe.each([PI, QWEN])("$name, which has no profile,", (program) => {
  test("is woken when it is empty, also below a question", async () => {
    await using seat = await new Seat(program).start();
    seat.api.reply = "1. Test\n2. Ship\n\nShall I continue?";
    for (const text of ["go on", `${"word ".repeat(40)}end`, `${"line\n".repeat(50)}end`]) {
      expect(await seat.ping(text)).toMatchObject(DELIVERED);
      expect(await seat.heard(text)).toEqual([text]);
      await seat.shows("Shall I continue?");
    }
  });

  test.each([false, true])("keeps a draft, and gets no command (tinted: %p)", async (isTinted) => {
    await using seat = await new Seat(program).start(isTinted);
    await seat.keys("!");
    expect(await seat.ping(COMMAND)).toMatchObject(failed("shell mode"));
    await seat.keys(program === QWEN ? "Escape" : "BSpace");
    for (const keys of [[DRAFT], ["Home"], ["End", "C-j"], ["C-j"]]) {
      await seat.keys(...keys);
      await seat.shows(DRAFT);
      expect(await seat.ping("go on")).toMatchObject(failed(DRAFT));
    }
    expect(seat.api.requests).toEqual([]);
    await seat.say("then rest", "All done");
    await seat.retry();
    expect(await seat.heard("go on")).toEqual(["go on"]);
    expect(await seat.heard(DRAFT)).toEqual([`${DRAFT}\n\nthen rest`]);
  });
});

test("Claude Code in Neovim is woken only in terminal mode", async () => {
  const inNeovim = { ...CLAUDE, host: (line: string) => `nvim --clean '+terminal ${line}'` };
  await using seat = await new Seat(inNeovim).start();
  expect(await seat.ping("go on")).toMatchObject(failed("nvim may keep the keys"));
  await seat.keys("i");
  for (const text of ["go on", "one\ntwo"]) {
    expect(await seat.ping(text)).toMatchObject(DELIVERED);
    expect(await seat.heard(text)).toEqual([text]);
  }
});

describe.each([CLAUDE, CODEX, GEMINI])("$name at its limit", (program) => {
  test("is woken at the time in its pane, and again if the limit has moved", async () => {
    await using seat = await new Seat(program).start();
    seat.api.mode = "limit";
    await seat.say("first task", "limit");
    await seat.run("outbox", "revive", "work", "--from-pane", "--text", "go on");
    await expectPingAtReset(seat, "go on");
    seat.api.resetsAt += 3 * 3_600;
    await seat.retry();
    await expectPingAtReset(seat, "go on");
    seat.api.mode = "ok";
    await seat.retry();
    await seat.shows("All done");
    expect((await seat.heard("go on")).at(-1)).toBe("go on");
    expect(await seat.pending()).toEqual([]);
  });
});

test("Gemini CLI keeps trying although Stop is selected", async () => {
  await using seat = await new Seat(GEMINI).start();
  seat.api.mode = "limit";
  await seat.say("first task", "Keep trying");
  await seat.keys("Down");
  seat.api.mode = "ok";
  expect(await seat.ping("go on")).toMatchObject(DELIVERED);
  expect(await seat.heard("go on")).toEqual(["go on"]);
  expect(await seat.screen()).not.toContain("Request cancelled");
});

test("Claude Code's list of sessions gets no new conversation", async () => {
  await using seat = await new Seat(CLAUDE).start();
  await seat.say("first task", "All done");
  await seat.keys("Left");
  await seat.shows("for a new session");
  expect(await seat.ping("go on")).toMatchObject(failed("not showing its prompt"));
  expect(await seat.screen()).not.toContain("go on");
});

describe("the guide's recipe", () => {
  test("for codex queue wakes an open and a closed session, and leaves a draft alone", async () => {
    await using seat = await new Seat(CODEX).start();
    seat.write(".config/outbox/settings.yaml", blockWith(REFERENCE, "codex queue").text);
    await seat.say("first task", "All done");
    const files = readdirSync(join(seat.home, ".codex/sessions"), { recursive: true });
    const id = UUID.exec(files.join())?.[0];
    await seat.keys(DRAFT);
    expect(await seat.ping("-- go on", id)).toMatchObject(DELIVERED);
    expect(await seat.heard("go on")).toEqual(["-- go on"]);
    expect(await seat.screen()).toContain(`› ${DRAFT}\n`);
    await seat.run("tmux", "kill-server");
    expect(await seat.ping("once more", id)).toMatchObject(DELIVERED);
    expect([await seat.heard("once more"), await seat.heard("first task")].flat()).toHaveLength(2);
    expect(await seat.ping("lost", crypto.randomUUID())).toMatchObject({ status: "pending" });
  });

  test("for claude -p fails while the limit lasts, and then resumes the session", async () => {
    await using seat = await new Seat(CLAUDE).start();
    seat.write(".config/outbox/settings.yaml", blockWith(REFERENCE, "claude -p").text);
    await seat.say("first task", "All done");
    await seat.keys("/exit", "Enter");
    const files = readdirSync(join(seat.home, ".claude/projects"), { recursive: true });
    seat.api.mode = "limit";
    expect(await seat.ping("go on", UUID.exec(files.join())?.[0])).toMatchObject(failed("limit"));
    seat.api.mode = "ok";
    await seat.retry();
    expect(await seat.pending()).toEqual([]);
    expect([(await seat.heard("go on")).at(-1), ...(await seat.heard("first task"))]).toEqual([
      "go on",
      "first task",
    ]);
    expect(await seat.ping("lost", crypto.randomUUID())).toMatchObject(failed("jsonl"));
  });
});
