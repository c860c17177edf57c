/** `retry` of waiting messages, and what it says about messages that still wait. */
import { expect, setDefaultTimeout } from "bun:test";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, until, WAITS, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const DUE = "1 message retried\n";
const AT_TERMINAL = { terminal: { stderr: true } };

test.concurrent(
  "a message that waits for its next attempt is sent now, with all attempts",
  async () => {
    using place = new Workstation();
    place.settings({ dispatch: { notify_template: sh('test -e "$HOME/up"') } });
    await place.enqueue({});
    expect(await place.drain()).toMatchObject({ attempted: 1, retried: 1 });
    await place.sh("touch up");
    expect(await place.drain()).toMatchObject({ attempted: 0 });
    await place.run(["retry", "1"], { stdout: DUE });
    expect(await place.drain()).toMatchObject({ attempted: 1, delivered: 1 });
    expect(place.row(1).attempt).toBe(1);
  },
);

rareTest.concurrent("behind an open circuit, only the named message is attempted", async () => {
  using place = new Workstation();
  const template = sh('echo "$OUTBOX_ID" >> "$HOME/tried"; exit 1');
  place.settings({ dispatch: { notify_template: template, circuit: { failures: 2 } } });
  await place.enqueue({}, {}, {}, {}, {});
  await place.runUnchecked(["run", "--once"]);
  const before = place.lines("tried").length;
  expect(place.sql("SELECT 1 FROM dispatch_destinations WHERE open_until > 0")).toHaveLength(1);
  expect(await place.drain()).toMatchObject({ attempted: 0 });
  await place.runInProcess(["retry", "4"], { stdout: DUE });
  expect(await place.drain()).toMatchObject({ attempted: 1 });
  expect(place.lines("tried").slice(before)).toEqual([place.row(4).id]);
  await place.runInProcess(
    ["retry", "3", "5"],
    {
      stdout: "2 messages retried\n",
      stderr: /^Circuit breaker .*seat-1.*one message now.*\n$/,
    },
    AT_TERMINAL,
  );
});

test.concurrent("a remaining blocker is reported with the command that removes it", async () => {
  using place = new Workstation();
  place.settings({ dispatch: { notify_template: ["/bin/true"] } });
  await place.enqueue(
    { ordering_key: "k", not_before: 4_000_000_000 },
    { ordering_key: "k" },
    { deliver_to: "bank" },
    { ordering_key: "k" },
  );
  await place.runInProcess(["hold", "--to", "bank"], { stdout: /./ });
  await place.runInProcess(["retry", "2"], {
    stdout: DUE,
    stderr: /^outbox: message 2 .*message 1 .*ordering key.*outbox retry 1\n$/,
  });
  await place.runInProcess(
    ["retry", "2", "3", "4"],
    {
      stdout: "3 messages retried\n",
      stderr:
        /^2 messages .*message 1 .*\n.*outbox retry 1\n.*outbox cancel 1\nMessage 3 .*hold.*\n.*outbox resume --to bank\n$/,
    },
    AT_TERMINAL,
  );
  place.settings({ dispatch: { notify_template: ["no-such-command"] } });
  await place.runInProcess(
    ["retry", "1"],
    {
      stdout: "1 message retried. 1 scheduled message will be sent early.\n",
      stderr: /^Message 1 .*no-such-command.*PATH\n.*outbox config edit\n/,
    },
    AT_TERMINAL,
  );
});

rareTest.concurrent(
  "a message whose command is running is reported as being sent, exit 0",
  async () => {
    using place = new Workstation().makeWaitPipe();
    place.settings({ dispatch: { notify_template: WAITS } });
    await place.enqueue({});
    const runner = place.background("run", "--once");
    await until(() => place.row(1).status === "delivering");
    await place.runInProcess(["retry", "1"], {
      stdout: "0 messages retried\n",
      stderr: /lease .* in \d.*: outbox retry 1 --force\n$/,
    });
    place.release();
    expect(await runner.exited).toBe(0);
    expect(place.row(1).status).toBe("delivered");
  },
);

rareTest.concurrent(
  "a filter selects dead and expired messages; waiting ones must be asked for",
  async () => {
    using place = new Workstation();
    await place.enqueue({ not_before: 4_000_000_000 }, {}, {});
    await place.runInProcess(["cancel", "2"], { stdout: /./ });
    expect(await place.jsonInProcess(["retry", "--all", "--dry-run"])).toEqual([
      { changed: 0, refused: 0 },
    ]);
    await place.runInProcess(["ls", "--status", "cancelled"], { stdout: /\n *2 .*\n$/ });
    expect(await place.jsonInProcess(["retry", "--status", "cancelled"])).toEqual([
      { changed: 1, refused: 0 },
    ]);
    expect(await place.runLine("retry --status pending --json")).toStartWith(
      '{"changed":2,"refused":0,"skipped":1}',
    );
    expect(await place.jsonInProcess(["retry", "--scheduled"])).toEqual([
      { changed: 1, refused: 0, sent_early: 1 },
    ]);
    expect(place.row(1).next_attempt_at).toBeLessThan(3_000_000_000);
  },
);
