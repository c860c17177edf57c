/**
 * The runner, with the built program: what it prints, its exit codes, and its reaction to signals.
 */
import { Database } from "bun:sqlite";
import { describe, expect, setDefaultTimeout } from "bun:test";
import {
  chmodSync,
  copyFileSync,
  existsSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { BINARY, ID } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, untilSignalsHandled, until, WAITS, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const ONCE = ["run", "--once"];
const NOTHING = '{"attempted":0,"delivered":0,"dead_letter":0,"expired":0,"retried":0}\n';
const FAULT = /^outbox: no dispatch\.notify_template configured; .*no attempts.*outbox init\n$/;
/** A command that takes every message. */
const TRUE = ["/bin/true"];

describe("run --once", () => {
  rareTest.concurrent("creates the database, delivers nothing and prints nothing", async () => {
    using place = new Workstation().settings({ dispatch: { notify_template: TRUE } });
    await place.run(ONCE);
    expect(existsSync(place.database)).toBeTrue();
    await place.run([...ONCE, "--json"], { stdout: NOTHING });
  });
  test.concurrent("prints one JSON line with the five counts", async () => {
    using place = new Workstation().settings({
      dispatch: {
        notify_template: sh("exit 0"),
        routes: {
          bad: { notify_template: sh("exit 1") },
          wrong: { notify_template: sh("exit 64") },
        },
      },
    });
    await place.enqueue(
      {},
      { kind: "bad" },
      { kind: "bad", max_attempts: 1 },
      { expires_at: 4_000_000_000 },
      { not_before: 4_000_000_000 },
    );
    place.sql(
      "UPDATE dispatch_outbox SET expires_at = created_at, next_attempt_at = created_at WHERE seq = 4",
    );
    await place.run([...ONCE, "--json"], {
      stdout: '{"attempted":4,"delivered":1,"dead_letter":1,"expired":1,"retried":1}\n',
      stderr: /^outbox: message 3 \(bad to seat-1\).*max_attempts.*exit 1.*outbox show 3\n$/,
    });
    expect(place.row(5)).toMatchObject({ status: "pending", attempt: 0 });
  });
  test.concurrent(
    "passes the envelope, the message's fields and its database to the command",
    async () => {
      using place = new Workstation();
      place.settings({
        dispatch: {
          env: { PATH: `${join(BINARY, "..")}:/usr/bin:/bin`, GREETING: "hello" },
          notify_template: sh(
            'cat > "$HOME/envelope"; env > "$HOME/env"; pwd > "$HOME/cwd"; outbox ack && outbox enqueue --kind reply --to me',
          ),
          routes: { reply: { notify_template: TRUE } },
        },
      });
      await place.runInProcess(
        [
          "enqueue",
          "--kind",
          "ping",
          "--to",
          "seat-1",
          "--ack",
          "--dedup-key",
          "k 1",
          "--body",
          '{"b":1.0}',
        ],
        {
          stdout: /./,
        },
      );
      // A message that its own command acknowledged counts as delivered.
      expect(await place.drain()).toEqual({
        attempted: 1,
        delivered: 1,
        dead_letter: 0,
        expired: 0,
        retried: 0,
      });
      const row = place.row(1);
      expect(row).toMatchObject({ status: "acked", attempt: 1 });
      expect(place.row(2)).toMatchObject({ kind: "reply", status: "pending" });
      expect(place.lines("envelope")).toEqual([row.payload]);
      expect(place.lines("cwd")).toEqual([place.home]);
      expect(place.lines("env")).toContainValues([
        "GREETING=hello",
        `OUTBOX_ID=${row.id}`,
        "OUTBOX_KIND=ping",
        "OUTBOX_DELIVER_TO=seat-1",
        "OUTBOX_ATTEMPT=1",
        "OUTBOX_MAX_ATTEMPTS=8",
        `OUTBOX_ACK_TOKEN=${row.ack_token}`,
        "OUTBOX_DEDUP_KEY=k 1",
        `OUTBOX_DB=${place.database}`,
        `OUTBOX_CONFIG=${place.settingsFile}`,
      ]);
      expect(place.lines("env").filter((line) => line.startsWith("OUTBOX_ORDERING_KEY"))).toEqual(
        [],
      );
    },
  );
  rareTest.concurrent("tries each row once, also without a backoff", async () => {
    using place = new Workstation().settings({
      dispatch: { notify_template: sh("exit 1"), backoff: { base: 0 } },
    });
    await place.enqueue({}, {});
    expect(await place.drain()).toMatchObject({ attempted: 2, retried: 2 });
    expect(await place.drain()).toMatchObject({ attempted: 2, retried: 2 });
  });
  rareTest.concurrent(
    "waits one backoff for an acknowledgement, and dead-letters the message after the last attempt",
    async () => {
      using place = new Workstation().settings({ dispatch: { notify_template: TRUE } });
      await place.enqueue({ ack_required: true, max_attempts: 1 });
      expect(await place.drain()).toMatchObject({ attempted: 1, delivered: 1 });
      expect(place.row(1)).toMatchObject({
        status: "pending",
        reason_code: "dispatch.delivered.transport_ok",
      });
      place.ageWaits();
      await place.run(ONCE, {
        stderr: /^outbox: message 1 .*dead-lettered.*1 of 1.*no acknowledgement.*outbox show 1\n$/,
      });
      expect(place.row(1)).toMatchObject({
        status: "dead_letter",
        reason_code: "dispatch.dead_letter.ack_timeout",
      });
    },
  );
});

describe("a message that kills its runner every time", () => {
  test.concurrent("is dead-lettered after max_attempts executions", async () => {
    using place = new Workstation();
    place.settings({
      dispatch: {
        timeout: "1s",
        notify_template: sh('echo "$2" >> "$HOME/log"; kill -KILL $PPID; exit 1'),
      },
    });
    await place.enqueue({ max_attempts: 3 });
    for (let attempt = 1; attempt <= 3; attempt += 1) {
      expect(await place.background(...ONCE).exited).not.toBe(0);
      await until(() => place.lines("log").length === attempt);
      expect(place.row(1)).toMatchObject({ status: "delivering", attempt });
      place.ageLeases();
    }
    await place.run(ONCE, {
      stderr: /dead-lettered.*runner.*3 of 3.*outbox show 1\n$/,
    });
    expect(place.row(1)).toMatchObject({
      status: "dead_letter",
      reason_code: "dispatch.dead_letter.max_attempts",
      attempt: 3,
    });
    expect(place.lines("log")).toEqual(["1", "2", "3"]);
  });
});

describe("a fault", () => {
  rareTest.concurrent(
    "of a missing template uses no attempt, is reported once and exits 78; messages still expire",
    async () => {
      using place = new Workstation();
      await place.enqueue({}, {}, { expires_at: 4_000_000_000 });
      place.sql(
        "UPDATE dispatch_outbox SET expires_at = created_at, next_attempt_at = created_at WHERE seq = 3",
      );
      await place.run([...ONCE, "--json"], {
        code: 78,
        stdout: NOTHING.replaceAll(/"(attempted|expired)":0/g, '"$1":1'),
        stderr: FAULT,
      });
      expect(place.rows().map(({ status, attempt }) => [status, attempt])).toEqual([
        ["pending", 0],
        ["pending", 0],
        ["expired", 0],
      ]);
    },
  );
  rareTest.concurrent("is a failed attempt with on_config_error: fail", async () => {
    using place = new Workstation().settings({ dispatch: { on_config_error: "fail" } });
    await place.enqueue({});
    expect(await place.drain()).toMatchObject({ attempted: 1, retried: 1 });
    expect(place.row(1)).toMatchObject({
      status: "pending",
      attempt: 1,
      last_error: "no dispatch.notify_template configured",
    });
  });
  rareTest.concurrent(
    "of a missing command names it and the PATH, and stops no other route",
    async () => {
      using place = new Workstation().settings({
        dispatch: {
          notify_template: TRUE,
          routes: { other: { notify_template: ["no-such-command"], env: { PATH: "/usr/bin" } } },
        },
      });
      await place.enqueue({ kind: "other" }, {});
      await place.run(ONCE, {
        code: 78,
        stderr: /^outbox: route "other": .*"no-such-command".*PATH \(\/usr\/bin\); .*\n$/,
      });
      expect(place.rows().map(({ status, attempt }) => [status, attempt])).toEqual([
        ["pending", 0],
        ["delivered", 1],
      ]);
    },
  );
  rareTest.concurrent(
    "that appears only when the command starts refunds the attempts and postpones the messages",
    async () => {
      using place = new Workstation();
      const script = place.file("script");
      writeFileSync(script, "\0", { mode: 0o755 });
      place.settings({ dispatch: { notify_template: [script], concurrency: 2 } });
      await place.enqueue({}, {}, {}, {});
      await place.run(ONCE, {
        code: 78,
        stderr: /^outbox: .*script.*\(ENOEXEC\); .*\n$/,
      });
      expect(place.rows().map(({ status, attempt }) => [status, attempt])).toEqual(
        Array.from({ length: 4 }, () => ["pending", 0]),
      );
      // As many commands are tried as may run at once. There are fewer if the first one fails
      // before the next is claimed.
      const tried = place.history().filter(({ status }) => status === "delivering").length;
      expect([1, 2]).toContain(tried);
      for (const row of place.rows().slice(0, tried))
        expect(row.next_attempt_at - row.updated_at).toBeCloseTo(30, 1);
    },
  );
  rareTest.concurrent(
    "of too many open files uses no attempt and is reported once, and other messages are still sent",
    async () => {
      using place = new Workstation().settings({
        dispatch: { notify_template: sh("sleep 0.3"), concurrency: 100 },
      });
      await place.enqueue(...Array.from({ length: 40 }, (_, at) => ({ deliver_to: `seat-${at}` })));
      const { code, stdout, stderr } = await place.sh(
        "ulimit -n 60; exec outbox run --once --json",
      );
      expect({ code, stderr }).toEqual({
        code: 0,
        stderr: expect.stringMatching(/^outbox: .*resources.*concurrency.*\n$/),
      });
      expect(JSON.parse(stdout)).toMatchObject({ delivered: 40, retried: 0, dead_letter: 0 });
      expect(
        place.rows().every(({ status, attempt }) => status === "delivered" && attempt === 1),
      ).toBeTrue();
    },
  );
});

describe("a kind without a route", () => {
  const known = { routes: { known: { notify_template: TRUE }, theirs: null } };
  rareTest.concurrent(
    "waits at no cost, is reported once and is exit 78; one that is left to other runners is no fault",
    async () => {
      using place = new Workstation().settings({ dispatch: known });
      await place.enqueue({ kind: "known" }, { kind: "theirs" });
      await place.run(ONCE);
      await place.runInProcess(
        ["enqueue", "--kind", "ping", "--to", "seat-1", "--max-attempts", "1"],
        {
          stdout: /./,
          stderr: /./,
        },
      );
      await place.run(ONCE, { code: 78, stderr: /^outbox: route "ping": no command .*\n$/ });
      await place.run(ONCE, { code: 78 });
      expect(place.rows().map(({ status, attempt }) => [status, attempt])).toEqual([
        ["delivered", 1],
        ["pending", 0],
        ["pending", 0],
      ]);
      place.settings({ dispatch: { notify_template: TRUE, routes: { theirs: {} } } });
      await place.run(ONCE, { stderr: /^outbox: route "ping": .*resumed\n$/ });
      expect(place.rows().every(({ status }) => status === "delivered")).toBeTrue();
    },
  );
  rareTest.concurrent("is not called fixed when it is left to other runners", async () => {
    using place = new Workstation().settings({ dispatch: known });
    const enqueue = ["enqueue", "--kind", "ping", "--to", "seat-1"];
    await place.runInProcess(enqueue, { stdout: /./, stderr: /no command is set/ });
    await place.run(ONCE, { code: 78, stderr: /./ });
    place.settings({ dispatch: { routes: { ...known.routes, ping: null } } });
    await place.run(ONCE, { stderr: /^outbox: route "ping": .*other runners\n$/ });
  });
  rareTest.concurrent(
    "is retried once with a warning and then dead-lettered if faults count as failures; at once with one attempt",
    async () => {
      using place = new Workstation().settings({ dispatch: { ...known, on_config_error: "fail" } });
      const warning = /^outbox: no command .*"ping".*dispatch\.routes.*\n$/;
      const messages = [{}, { max_attempts: 1 }, { kind: "known" }].map((one) => ({
        kind: "ping",
        deliver_to: "seat-1",
        ...one,
      }));
      const stdin = messages.map((message) => `${JSON.stringify(message)}\n`).join("");
      await place.runInProcess(
        ["enqueue", "--batch", "-"],
        { stdout: /./, stderr: warning },
        { stdin },
      );
      await place.run(ONCE, {
        stderr:
          /^outbox: message 1 .*no command.*retrying once.*\noutbox: message 2 .* dead-lettered \(unresolvable\): .*\n$/,
      });
      expect(place.rows().map(({ status }) => status)).toEqual([
        "pending",
        "dead_letter",
        "delivered",
      ]);
      place.ageWaits();
      await place.run(ONCE, {
        stderr: /^outbox: message 1 .* dead-lettered \(unresolvable\): .*\n$/,
      });
      expect(place.row(1)).toMatchObject({ status: "dead_letter", attempt: 2, unresolved: 2 });
    },
  );
});

describe("the exit code says what is wrong", () => {
  rareTest.concurrent.each([
    ["a directory that is missing", ["--db", "nowhere/outbox.db"], 74, /nowhere does not exist/],
    ["a file that is no database", ["--db", "text"], 74, /not a database/],
    ["a database of another program", ["--db", "foreign.db"], 74, /another application/],
    ["a link to nowhere", ["--db", "dangling.db"], 77, /broken symlink/],
    ["a database that is newer", ["--db", "newer.db"], 78, /schema version 9.*up to \d+.*upgrade/],
    ["settings that are wrong", ["--config", "wrong.yaml"], 78, /wrong\.yaml/],
  ])("of %s", async (_, flags, code, stderr) => {
    using place = new Workstation().settings({ dispatch: { notify_template: TRUE } });
    await place.runInProcess(["enqueue", "--kind", "k", "--to", "d"], { stdout: /./ });
    writeFileSync(place.file("text"), "x".repeat(5_000));
    writeFileSync(place.file("wrong.yaml"), "dispach: {}\n", { mode: 0o600 });
    symlinkSync(place.file("nothing"), place.file("dangling.db"));
    new Database(place.file("foreign.db")).run("CREATE TABLE t (x)");
    copyFileSync(place.database, place.file("newer.db"));
    new Database(place.file("newer.db")).run("UPDATE dispatch_schema SET version = 9");
    await place.run([...ONCE, ...flags], {
      code,
      stderr: new RegExp(`^outbox: .*${stderr.source}.*\n$`),
    });
  });
  rareTest.concurrent("for a continuous runner too, if waiting cannot help", async () => {
    using place = new Workstation().settings({ dispatch: { notify_template: TRUE } });
    await place.enqueue({});
    place.sql("UPDATE dispatch_schema SET version = 9");
    await place.run(["run"], { code: 78, stderr: /^.* error .* schema version 9, .*\n$/ });
    place.settingsText("dispach: {}\n");
    await place.run(["run"], { code: 78, stderr: /^outbox: .*dispach.*\n$/ });
  });
  rareTest.concurrent(
    "even if the counts cannot be printed, but a closed pipe is no error",
    async () => {
      using place = new Workstation().settings({ dispatch: { notify_template: TRUE } });
      expect(await place.sh("outbox run --once --json > /dev/full")).toEqual({
        code: 74,
        stdout: "",
        stderr: expect.stringMatching(/^outbox: .*stdout: no space.*\n$/),
      });
      for (const line of [
        "outbox run --once --json >&-",
        "(outbox run --once --json; echo $? >&2) | true",
      ])
        expect((await place.sh(line)).stderr).toBeOneOf(["", "0\n"]);
    },
  );
});

describe("run", () => {
  const settings = {
    dispatch: { notify_template: sh('echo "$1" >> "$HOME/log"; exit 0') },
    run: { interval: "200ms" },
  };

  test.concurrent(
    "delivers new messages, logs each outcome and shuts down gracefully",
    async () => {
      using place = new Workstation().settings(settings);
      await place.enqueue({});
      const runner = place.background("run");
      await until(() => place.lines("log").length === 1);
      await place.enqueue({});
      await until(() => place.rows().every(({ status }) => status === "delivered"));
      runner.kill("SIGTERM");
      expect(await runner.exited).toBe(0);
      const lines = runner.readStderr().split("\n");
      expect(lines).toHaveLength(3);
      for (const [at, line] of lines.slice(0, 2).entries())
        expect(line).toMatch(
          new RegExp(
            `^\\d{4}-\\d\\d-\\d\\dT[\\d:.]+Z info  message ${at + 1} \\(ping to seat-1\\) delivered \\(attempt 1, \\d+ms\\)$`,
          ),
        );
    },
  );
  rareTest.concurrent("logs JSON where the settings say so", async () => {
    using place = new Workstation().settings({ ...settings, log: { format: "json" } });
    await place.enqueue({});
    const runner = place.background("run");
    await until(() => runner.readStderr() !== "");
    runner.kill("SIGINT");
    expect(await runner.exited).toBe(0);
    expect(JSON.parse(runner.readStderr())).toMatchObject({
      level: "info",
      seq: 1,
      kind: "ping",
      status: "delivered",
      attempt: 1,
    });
  });
  rareTest.concurrent(
    "lets commands finish within the grace period and claims nothing more",
    async () => {
      using place = new Workstation()
        .makeWaitPipe()
        .settings({ dispatch: { notify_template: WAITS, concurrency: 1 } });
      await place.enqueue({}, {});
      const runner = place.background("run");
      await until(() => existsSync(place.file("log")));
      runner.kill("SIGTERM");
      await untilSignalsHandled(runner.pid);
      place.release();
      expect(await runner.exited).toBe(0);
      expect(place.rows().map(({ status, attempt }) => [status, attempt])).toEqual([
        ["delivered", 1],
        ["pending", 0],
      ]);
    },
  );
  test.concurrent(
    "ends the process groups after the grace period, and gives their attempts back",
    async () => {
      using place = new Workstation();
      place.settings({
        dispatch: { notify_template: sh('echo $$ >> "$HOME/log"; sleep 60'), timeout: "30s" },
        run: { shutdown_grace: "100ms" },
      });
      await place.enqueue({}, {});
      const runner = place.background("run");
      await until(() => place.lines("log").length === 2);
      runner.kill("SIGTERM");
      expect(await runner.exited).toBe(0);
      for (const row of place.rows())
        expect(row).toMatchObject({
          status: "pending",
          attempt: 0,
          reason_summary: "attempt 1 of 8 was interrupted and is not counted",
        });
    },
  );
  rareTest.concurrent.each([
    ["exec sleep 60", true, 0],
    [`trap "exit 143" TERM; sleep 60 & wait`, true, 0],
    [`trap "exit 1" TERM; sleep 60 & wait`, true, 1],
    ["exec sleep 60", false, 1],
  ])(
    "refunds `%s` if it dies of a SIGTERM that stops the runner too (%p)",
    async (script, stopsRunner, attempt) => {
      const announcing = script.replace(/(exec )?sleep/, 'echo $$$$ >> "$HOME/log"; $&');
      using place = new Workstation().settings({ dispatch: { notify_template: sh(announcing) } });
      await place.enqueue({});
      const runner = place.background(...ONCE);
      await until(() => place.lines("log").length === 1);
      if (stopsRunner) {
        runner.kill("SIGTERM");
        await untilSignalsHandled(runner.pid);
      }
      process.kill(-Number(place.lines("log")[0]), "SIGTERM");
      await runner.exited;
      expect(place.row(1)).toMatchObject({ status: "pending", attempt });
    },
  );
  rareTest.concurrent.each([
    ["SIGTERM", 143],
    ["SIGINT", 130],
  ] as const)(
    "ends at once on a second %s, and settles the running attempts",
    async (signal, code) => {
      using place = new Workstation();
      place.settings({
        dispatch: {
          notify_template: sh('trap "" TERM; echo >> "$HOME/log"; while :; do sleep 0.05; done'),
          timeout: "30s",
        },
      });
      await place.enqueue({});
      for (const args of [["run"], ["run", "--once"]]) {
        rmSync(place.file("log"), { force: true });
        place.ageWaits();
        const runner = place.background(...args);
        await until(() => existsSync(place.file("log")));
        runner.kill("SIGTERM");
        // If two signals are pending, the one with the lower number is handled first. So this waits
        // until SIGTERM is handled.
        await untilSignalsHandled(runner.pid);
        // Two signals of the same kind may arrive as one, and a third changes nothing.
        await until(() => {
          runner.kill(signal);
          return runner.hasExited();
        });
        expect(await runner.exited).toBe(code);
        expect(place.row(1)).toMatchObject({
          status: "pending",
          reason_summary: "attempt 1 of 8 was interrupted and is not counted",
        });
      }
      expect(place.row(1).attempt).toBe(0);
    },
  );
  rareTest.concurrent("with --once also shuts down gracefully on a signal", async () => {
    using place = new Workstation()
      .makeWaitPipe()
      .settings({ dispatch: { notify_template: WAITS, concurrency: 1 } });
    await place.enqueue({}, {}, {});
    const runner = place.background(...ONCE);
    await until(() => existsSync(place.file("log")));
    runner.kill("SIGTERM");
    await untilSignalsHandled(runner.pid);
    place.release();
    expect(await runner.exited).toBe(0);
    expect(runner.readStderr()).toBe("");
    expect(place.rows().map(({ status, attempt }) => [status, attempt])).toEqual([
      ["delivered", 1],
      ["pending", 0],
      ["pending", 0],
    ]);
  });
  test.concurrent(
    "reloads its settings: an invalid file is reported once, and a valid one applies at once",
    async () => {
      using place = new Workstation();
      await place.enqueue({});
      const runner = place.background("run");
      await until(() => runner.readStderr().includes("no dispatch.notify_template configured"));
      place.settingsText("dispach: {}\n");
      const complaints = (): number => runner.readStderr().split("previous settings").length - 1;
      runner.kill("SIGHUP");
      await until(() => complaints() > 0);
      runner.kill("SIGHUP");
      expect(place.row(1).attempt).toBe(0);
      place.settings(settings);
      runner.kill("SIGHUP");
      await until(() => place.row(1).status === "delivered");
      expect(runner.readStderr()).toContain(`reloaded from ${place.settingsFile}`);
      expect(complaints()).toBe(1);
      // From here on, the runner notices changes without a signal.
      place.settingsText("dispach: {}\n");
      await until(() => complaints() === 2);
      runner.kill("SIGTERM");
      expect(await runner.exited).toBe(0);
    },
  );
  rareTest.concurrent(
    "stops claiming from a database with a newer schema, settles running attempts and asks for a restart",
    async () => {
      using place = new Workstation()
        .makeWaitPipe()
        .settings({ dispatch: { notify_template: WAITS, concurrency: 1 } });
      await place.enqueue({}, {});
      const runner = place.background("run");
      await until(() => existsSync(place.file("log")));
      place.sql("UPDATE dispatch_schema SET version = version + 1");
      place.release();
      expect(await runner.exited).toBe(75);
      expect(place.rows().map(({ status, attempt }) => [status, attempt])).toEqual([
        ["delivered", 1],
        ["pending", 0],
      ]);
      expect(runner.readStderr()).toMatch(/error database .* newer schema; restart.*\n$/);
    },
  );
});

rareTest.concurrent(
  "a command reads on stdin what the settings say, beside the template",
  async () => {
    const log = (name: string): readonly string[] => ["/bin/sh", "-c", `cat > "$HOME/${name}"`];
    using place = new Workstation().settings({
      dispatch: {
        notify_template: log("text"),
        stdin: "text",
        routes: {
          body: { notify_template: log("body"), stdin: "body" },
          envelope: { notify_template: log("envelope") },
        },
      },
    });
    for (const kind of ["other", "body", "envelope"])
      await place.runInProcess(["enqueue", "--kind", kind, "--to", "me", "--text", "hello"], {
        stdout: ID,
      });
    expect(await place.drain()).toMatchObject({ delivered: 3 });
    const read = (name: string): string => readFileSync(place.file(name), "utf8");
    expect(read("text")).toBe("hello");
    expect(read("body")).toBe('{"text":"hello"}');
    expect(read("envelope")).toBe(`${place.row(3).payload}\n`);
  },
);

rareTest("a command that becomes executable is used within seconds", async () => {
  using place = new Workstation();
  const command = place.file("notify");
  writeFileSync(command, "#!/bin/sh\n", { mode: 0o600 });
  place.settings({ dispatch: { notify_template: [command] }, run: { interval: "1h" } });
  await place.enqueue({});
  const runner = place.background("run");
  await until(() => runner.readStderr().includes("is not executable"));
  chmodSync(command, 0o700);
  await until(() => place.row(1).status === "delivered");
});
