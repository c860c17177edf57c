/** `outbox status` without its screens: exit codes, `--seen`, `--json` and several databases. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { chmodSync, writeFileSync } from "node:fs";
import { hostClock, ownHolder } from "../../../src/platform/host.ts";
import { ID } from "../../support/home.ts";
import { Past } from "../past.ts";
import { sh, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const TAKES = { dispatch: { notify_template: ["/bin/true"] } };

async function place(
  scene: (past: Past) => unknown,
  settings: Readonly<Record<string, unknown>> = TAKES,
): Promise<Workstation> {
  const workstation = new Workstation().settings(settings);
  using past = await Past.at(workstation.database, hostClock.now());
  scene(past);
  return workstation;
}

test("dead letters that were marked as seen need no attention, but later ones do", async () => {
  using workstation = await place((past) =>
    past
      .message(1, { to: "erp", ago: "2h" })
      .dies(1, "max_attempts", { ago: "1h" })
      .message(2, { to: "erp", ago: "2d" })
      .dies(2, "rejected", { ago: "1d1h" })
      .runner("2h"),
  );
  await workstation.run(["status"], {
    code: 1,
    stdout: /\n1 dead letter .*last day.*failed.*erp/,
  });
  await workstation.run(["status", "--seen"]);
  await workstation.runInProcess(["status"], { stdout: /^All is well\. No messages.* 2 dead/ });

  workstation.settings({ dispatch: { notify_template: sh("exit 1"), max_attempts: 1 } });
  await workstation.enqueue({});
  await workstation.runInProcess(["run", "--once"], { stderr: /dead-lettered/ });
  const screen = await workstation.runInProcess(["status"], {
    code: 1,
    stdout: /\n1 dead letter since \d\d:\d\d:\d\d.*failed.*seat-1/,
  });
  // The command selects exactly the messages that the sentence counts.
  const [, flags = ""] = /outbox retry (.*)/.exec(screen) ?? [];
  await workstation.runInProcess(["retry", "--dry-run", ...flags.split(" ")], {
    stdout: /^1 message /,
  });
});

test("machine-readable output exits 0, and says that a problem needs attention", async () => {
  using workstation = await place((past) => past.message(1, { to: "me", ago: "1h" }));
  const [answer] = await workstation.json(["status"]);
  expect(answer).toMatchObject({
    depth: 1,
    source: "default",
    needs_person: true,
    runner: { is: "none", last: null },
    happened: { day: { delivered: 0, failed: 0, died: 0, expired: 0 } },
  });
  expect(answer?.["troubles"]).toMatchObject([
    {
      why: expect.stringMatching(/^1 message.*no runner/),
      remedies: [{ label: expect.any(String), command: "outbox run" }, {}, {}],
    },
  ]);
  expect(JSON.stringify(answer)).toContain('"command":"outbox run","verb":null,"terms":{}}');
});

test("a killed runner is reported as having been active", async () => {
  using workstation = new Workstation().settings(TAKES);
  const runner = workstation.background("run");
  const isAtWork = async (): Promise<boolean> =>
    (await workstation.sh("outbox status")).stdout.includes("has been active");
  while (!(await isAtWork())) await Bun.sleep(50);
  runner.kill("SIGKILL");
  await runner.exited;
  await workstation.runInProcess(["status"], {
    stdout: /^All is well\. No messages.*\n.*runner.*killed/,
  });
});

test("a scheduled message needs attention two minutes after its runner stopped", async () => {
  // Cron also gets two minutes after a boot, so the machine's own uptime must not count.
  for (const [stopped, awakeS, code] of [
    ["1m", 10_000, 0],
    ["3m", 10_000, 1],
    ["3m", 110, 0],
    ["3m", 130, 1],
  ] as const) {
    using workstation = await place((past) =>
      past.message(1, { to: "me", ago: "1h", dueIn: "4h" }).runner("2h", stopped),
    );
    const clock = {
      ...hostClock,
      machine: () => ({ boot: "desk", s: awakeS }),
      uptimeS: () => awakeS,
    };
    const expected = { code, stdout: /The last runner stopped/ };
    await workstation.runInProcess(["status"], expected, { clock });
  }
});

test("a hold that stops no message yet is shown, and needs no attention", async () => {
  using workstation = await place((past) => past.runner("2h"));
  const unknown = { stdout: /./, stderr: /no recent message has/ };
  await workstation.runInProcess(["hold", "--to", "erp", "--note", "new disk"], unknown);
  await workstation.runInProcess(["hold", "--kind", "k", "--for", "1ms"], { stdout: /./ });
  await workstation.runInProcess(["status"], {
    stdout:
      /^All is well\. No messages.*\n.*\n\nNew messages.*on hold.* to erp\n {4}new disk\n {4}Resume: {2}outbox resume --to erp\n\n/,
  });
});

test("the commands that deliver have the settings and the database that were given", async () => {
  using workstation = new Workstation();
  const [config, db] = [workstation.file("a.yaml"), workstation.file("a.db")];
  const given = ["--config", config, "--db", db];
  const flags = given.join(" ");
  writeFileSync(config, "dispatch: { time_out: 3s }\n", { mode: 0o600 });
  const wrong = await workstation.runInProcess([...given, "status"], { code: 1, stdout: /./ });
  // The first message makes the database, so it is no problem that there is none.
  expect(wrong).toStartWith("Delivery has stopped.\n\nInvalid settings: ");
  expect(wrong).toContain(`outbox run ${flags}`);
  writeFileSync(config, "dispatch: { notify_template: [/bin/true] }\n");
  const fresh = await workstation.runInProcess([...given, "status"], { code: 1, stdout: /./ });
  expect(fresh).toContain(`outbox run ${flags}`);
  await workstation.runInProcess([...given, "enqueue", "--kind", "a", "--to", "b"], { stdout: ID });
  const waits = await workstation.runInProcess([...given, "status"], { code: 1, stdout: /./ });
  expect(waits).toContain(`outbox run ${flags}`);
});

test("a database on an unmounted disk is not taken for a fresh install", async () => {
  using workstation = new Workstation();
  workstation.settings({ ...TAKES, database: workstation.file("disk/a.db") });
  await workstation.runInProcess(["status"], {
    code: 1,
    stdout: /^1 problem [^]*directory \S+\/disk .*\n {4}Mount /,
  });
});

test("a clock that was set back makes messages late", async () => {
  using workstation = new Workstation().settings(TAKES);
  {
    using past = await Past.at(workstation.database, hostClock.now() + 7_200);
    past.message(1, { to: "me", ago: "0", dueIn: "1h" }).runner("3h");
  }
  await workstation.runInProcess(["status"], {
    code: 1,
    stdout: /clock.* back by (?:2h|1h59m)\n/,
  });
});

describe("status names the cause and the fix when", () => {
  test.concurrent("the database is in a directory that other users can write", async () => {
    using workstation = new Workstation().settings(TAKES);
    await workstation.enqueue({});
    const directory = workstation.database.slice(0, workstation.database.lastIndexOf("/"));
    chmodSync(directory, 0o777);
    await workstation.runInProcess(["status"], {
      code: 1,
      stdout: new RegExp(`stopped.*${directory} is writable.* chmod go-w ${directory}\n$`, "s"),
    });
  });

  test.concurrent("the settings may be changed by others", async () => {
    using workstation = new Workstation().settings(TAKES);
    chmodSync(workstation.settingsFile, 0o666);
    await workstation.runInProcess(["status"], {
      code: 1,
      stdout: /^1 problem .*\n\n.*settings.*\n.*cannot be enqueued.*\n.* chmod go-w /,
    });
  });

  test.concurrent.each<[string, object, number, string]>([
    ["the database", { databse: "a.db" }, 78, "^1 problem .*cannot be enqueued.*cannot start"],
    ["a timeout", { dispatch: { timeout: "1x" } }, 0, "^Delivery has stopped\\..*cannot start"],
  ])("the settings are wrong about %s", async (_, settings, code, said) => {
    using workstation = new Workstation().settings({ ...settings });
    await workstation.runInProcess(["enqueue", "--kind", "k", "--to", "me"], {
      code,
      stdout: /^/,
      stderr: /./,
    });
    await workstation.runInProcess(["status"], {
      code: 1,
      stdout: new RegExp(said, "s"),
    });
  });

  test.concurrent("the file is no database", async () => {
    using workstation = new Workstation().settings(TAKES);
    const file = workstation.file("notes.txt");
    writeFileSync(file, "x".repeat(5_000), { mode: 0o600 });
    await workstation.runInProcess(["status", "--db", file], {
      code: 1,
      stdout: /^1 problem .*\n\n.*not an? (?:SQLite )?database/,
    });
  });

  test.concurrent("a command exceeds its timeout", async () => {
    using workstation = new Workstation().settings({
      dispatch: {
        notify_template: sh("sleep 9"),
        timeout: "50ms",
        backoff: { base: "10m" },
        circuit: { failures: 1, cooldown: "1h" },
      },
    });
    await workstation.enqueue({});
    await workstation.runUnchecked(["run", "--once"]);
    await workstation.runInProcess(["status"], {
      code: 1,
      stdout: /\n1 message .*seat-1\n {4}timed out after 50ms\n/,
    });
  });
});

test("a source without a database is reported, and one that nobody uses is not", async () => {
  using workstation = new Workstation();
  const [shop, gone] = [workstation.file("shop.db"), workstation.file("gone.db")];
  workstation.settings({ ...TAKES, sources: { shop, gone } });
  await workstation.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], {
    stdout: ID,
  });
  const screen = await workstation.runInProcess(["status"], { code: 1, stdout: /./ });
  expect(screen).toMatch(new RegExp(`Source gone .*no database.* ${gone}\n`));
  expect(screen).toMatch(/\nshop +- +- +- +1\ngone +\? +\? +\? +\?$/);
});

test("messages whose runner vanished are among those that wait", async () => {
  using workstation = await place((past) =>
    past.message(1, { to: "me", ago: "1h" }).claim(1, "1h", `${ownHolder()}0`).runner("2h"),
  );
  await workstation.runInProcess(["status"], {
    code: 1,
    stdout: /^1 problem .* 1 message .*\n[^]*\n1 message .*runner exited/,
  });
});

describe("a message that is kept apart after a crash", () => {
  const GONE = `${ownHolder()}0`;
  const APART = "kept apart from other interrupted messages after a crash";
  /** Messages 1 and 2 have lost seven attempts, and 3 has lost one. Then 1 is claimed again. */
  const interrupted = (holder: string) =>
    place((past) => {
      for (const seq of [1, 2, 3])
        past.message(seq, { to: "me", ago: "1h" }).claim(seq, "1h", GONE);
      for (const seq of [1, 2]) for (let n = 0; n < 6; n += 1) past.reclaim(seq, `${9 - n}m`, GONE);
      past.reclaim(1, "1s", holder).renew(1, "1h").runner("2h");
    });

  test("is named by status, show and ls", async () => {
    using workstation = await interrupted(ownHolder());
    const stdout = new RegExp(`\n2 messages are waiting: ${APART}\n`);
    await workstation.runInProcess(["status"], { code: 1, stdout });
    await workstation.runInProcess(["show", "3"], { stdout: /kept apart[^]*Message 1 is running/ });
    await workstation.runInProcess(["ls"], { stdout: /kept apart from message 1/ });
  });

  test("does not wait for the claim of a runner that has exited", async () => {
    using workstation = await interrupted(GONE);
    const screen = await workstation.runInProcess(["status"], { code: 1, stdout: /runner exited/ });
    expect(screen).not.toContain("kept apart");
  });
});
