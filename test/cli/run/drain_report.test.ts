/**
 * What `run --once` prints at a terminal. There, each call says why messages are left. Cron is
 * reported that only once an hour.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { chmodSync, existsSync, rmSync, writeFileSync } from "node:fs";
import { clockAt } from "../../support/clocks.ts";
import { sh, until, WAITS, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const ONCE = ["run", "--once"];
const AT_TERMINAL = { terminal: { stderr: true } };
const TAKES = { dispatch: { notify_template: ["/bin/true"] } };

const me = Bun.spawnSync(["id", "-un"]).stdout.toString().trim();

/** Runs what is due, and expects one line on the terminal for each pattern. */
async function drain(place: Workstation, lines: readonly string[], code = 0): Promise<void> {
  await place.runInProcess(
    ONCE,
    { code, stderr: new RegExp(`^${lines.join(".*\n")}.*\n$`) },
    AT_TERMINAL,
  );
}

describe("run --once at a terminal says", () => {
  test.concurrent("that nothing was due, and which messages are waiting", async () => {
    using place = new Workstation().settings(TAKES);
    await drain(place, ["Nothing was due."]);
    await place.enqueue({ not_before: Date.now() / 1_000 + 299.5 }, { not_before: 4_000_000_000 });
    const stderr = /^Nothing was due\. 2 messages .* due in 4m\d\ds\.\n$/;
    await place.runInProcess(ONCE, { stderr }, AT_TERMINAL);
  });

  test.concurrent("that a message waits for the lease of a killed runner to end", async () => {
    using place = new Workstation()
      .settings({ dispatch: { notify_template: WAITS, timeout: "1h" } })
      .makeWaitPipe();
    await place.enqueue({});
    const runner = place.background("run");
    await until(() => existsSync(place.file("log")));
    const duringLease = () => ({ clock: clockAt(place.row(1).next_attempt_at - 10) });
    const isWell = /^All is well\. No messages.* 1 is being delivered/;
    await place.runInProcess(["status"], { stdout: isWell }, duringLease());
    runner.kill("SIGKILL");
    await runner.exited;
    const stdout = /^1 problem .* 1 message .*\n[^]*\n1 message .*runner exited/;
    await place.runInProcess(["status"], { code: 1, stdout }, duringLease());
    const stderr =
      /^Nothing delivered\..* due in 10s\.\n1 message .*runner exited.*\n.*retry 1 --force\n.*cancel 1 --force\n$/;
    await place.runInProcess(ONCE, { stderr }, { ...AT_TERMINAL, ...duringLease() });
    place.release();
  });

  test.concurrent("what was sent, and each dead letter with the command's error", async () => {
    using place = new Workstation();
    place.settings({
      dispatch: {
        notify_template: sh("exit 0"),
        routes: { bad: { notify_template: sh("echo 404 >&2; exit 1") } },
      },
    });
    await place.enqueue({}, {}, { kind: "bad" }, { kind: "bad", max_attempts: 1 });
    await place.runInProcess(
      ONCE,
      {
        stderr:
          /^Message 4 .*dead-lettered.*failed\n {4}404\n.* outbox show 4\n2 delivered, 1 failed, 1 dead-lettered\..* due in [\dms.]+\.\n$/,
      },
      AT_TERMINAL,
    );
  });

  test.concurrent("at every call which command is missing, and where it is named", async () => {
    using place = new Workstation();
    place.settingsText("dispatch:\n  routes:\n    sms: { notify_template: [notify-phone] }\n");
    await place.enqueue({ kind: "sms" });
    const left = ["Nothing delivered.", "1 message .*notify-phone .*PATH", ".* outbox config edit"];
    for (let call = 0; call < 3; call += 1) await drain(place, left, 78);
  });

  test.concurrent("other reasons why messages have no command", async () => {
    using place = new Workstation();
    await place.enqueue({});
    await drain(place, ["Nothing delivered.", "1 message .*no command", ".* outbox init"], 78);
    writeFileSync(place.file("locked"), "#!/bin/sh\n");
    chmodSync(place.file("locked"), 0o644);
    place.settingsText(
      `dispatch:\n  routes:\n    theirs: null\n    ping: { notify_template: [${place.file("locked")}] }\n`,
    );
    const stdin =
      '{"kind":"theirs"}\n{"kind":"theirs"}\n{"kind":"theirs"}\n{"kind":"fax"}\n{"kind":"fax"}\n';
    await place.runInProcess(
      ["enqueue", "--batch", "-", "--to", "me"],
      { stdout: /./, stderr: /no command .* "fax"/ },
      { stdin },
    );
    await drain(
      place,
      [
        "Nothing delivered.",
        "2 messages .*no command .* fax",
        ".* outbox config edit",
        `1 message .*${place.file("locked")} is not executable`,
        `.* chmod \\+x ${place.file("locked")}`,
        "3 messages .*kind theirs .* other runners",
        ".* outbox config edit",
      ],
      78,
    );
  });

  test.concurrent(
    "a fault that no message is waiting for, because it affects the exit code",
    async () => {
      using place = new Workstation().settings({
        dispatch: { ...TAKES.dispatch, routes: { sms: { notify_template: ["notify-phone"] } } },
      });
      await place.enqueue({});
      await drain(
        place,
        ["1 delivered.", ".*kind sms .*notify-phone .*PATH", ".* outbox config edit"],
        78,
      );
    },
  );

  test.concurrent(
    "which messages are held, which is first in its key, and which destination is failing",
    async () => {
      using place = new Workstation();
      place.settings({
        dispatch: {
          notify_template: sh('test "$OUTBOX_DELIVER_TO" != away'),
          circuit: { failures: 1, cooldown: "1h" },
        },
      });
      await place.enqueue(
        { deliver_to: "bank" },
        { deliver_to: "away", ordering_key: "k" },
        { deliver_to: "a", ordering_key: "k" },
        { deliver_to: "b", ordering_key: "k" },
        {},
      );
      await place.runInProcess(["hold", "--to", "bank"], { stdout: /./ });
      await place.runInProcess(ONCE, { stderr: /./ }, AT_TERMINAL);
      await place.enqueue({ deliver_to: "away" }, { deliver_to: "away" }, { deliver_to: "away" });
      await place.runInProcess(
        ONCE,
        {
          stderr: new RegExp(
            [
              "^Nothing delivered\\..* due in \\S+\\.",
              // Two of them have the same key as an earlier message to `away`.
              "6 messages .*circuit breaker.* away",
              ".* outbox retry --failing --to away",
              ".* outbox retry 6",
              `1 message .*on hold.*by ${me}.* to bank`,
              ".* outbox resume --to bank\n$",
            ].join("\n"),
          ),
        },
        AT_TERMINAL,
      );
    },
  );

  test.concurrent(
    "the source of each message, and on every run which source is unreachable",
    async () => {
      using place = new Workstation();
      const [shop, gone] = [place.file("shop.db"), place.file("gone.db")];
      place.settings({ ...TAKES, sources: { shop, gone } });
      writeFileSync(gone, "x".repeat(5_000), { mode: 0o600 });
      await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--db", shop], {
        stdout: /./,
      });
      await place.runInProcess(["hold", "--all", "--db", shop], { stdout: /./ });
      for (let call = 0; call < 2; call += 1)
        await place.runInProcess(
          ONCE,
          {
            code: 74,
            stderr:
              /^outbox: .*gone\.db.*not a database.*\nNothing delivered\.\n1 message .*on hold.*\n {4}Resume: {2}outbox resume --all --source shop\n$/,
          },
          AT_TERMINAL,
        );
      rmSync(gone);
    },
  );

  test.concurrent("its reasons beside the counts of --json", async () => {
    using place = new Workstation();
    await place.enqueue({});
    await place.runInProcess(
      [...ONCE, "--json"],
      {
        code: 78,
        stdout: /^\{"attempted":0,.*\}\n$/,
        stderr: /^1 message .*no command.*\n.* outbox init\n$/,
      },
      AT_TERMINAL,
    );
  });
});

test("the executable detects a terminal", async () => {
  using place = new Workstation().settings(TAKES);
  await place.enqueue({});
  let shown = "";
  const data = (_: unknown, bytes: Uint8Array): void =>
    void (shown += new TextDecoder().decode(bytes));
  expect(await place.spawn(ONCE, { terminal: { data } }).exited).toBe(0);
  await until(() => shown.includes("\n"));
  expect(shown).toBe("1 delivered.\r\n");
});
