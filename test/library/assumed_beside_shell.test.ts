/** An assumed reservation covers the program's own messages, and leaves the shell's to the runner. */
import { describe, expect, setDefaultTimeout } from "bun:test";
import { application, ENGINES } from "../fixtures/library.ts";
import { onceOnPostgres } from "../support/long.ts";

setDefaultTimeout(60_000);

const DEFAULT_ROUTE = `dispatch: { notify_template: ["true"] }`;

describe.each(ENGINES)("%s", (engine) => {
  const test = onceOnPostgres(engine);

  /** A program without `kinds` has enqueued an alert, as message 1. */
  async function shared(settings = DEFAULT_ROUTE) {
    const app = await application(engine);
    const config = app.write("o.yaml", settings);
    const cli = (line: string) => app.cli(...line.split(" "), "--config", config);
    const outbox = app.outbox();
    await outbox.enqueue(app.db, "alert", { token: "t" });

    const states = async (): Promise<string[]> => {
      const all = await outbox.list({ oldest_first: true });
      return all.map(({ kind, deliver_to, status }) => `${kind} to ${deliver_to}: ${status}`);
    };
    return Object.assign(app, { cli: app.cli, line: cli, client: outbox, states });
  }

  test("the runner sends the shell's messages of that kind, and never the program's", async () => {
    await using app = await shared();
    for (const to of ["a", "me"]) await app.line(`enqueue --kind alert --to ${to} --text full`);

    expect(await app.line("run --once")).toMatchObject({ code: 0 });
    expect(await app.states()).toEqual([
      "alert to alert: pending",
      "alert to a: delivered",
      "alert to me: delivered",
    ]);
  });

  test("a declaration or a handler reserves the whole kind", async () => {
    await using app = await shared();
    await app.outbox({ alert: {} }).install();
    await app.client.enqueue(app.db, "report", {});
    await app.client.drain({ report() {} });
    for (const kind of ["alert", "report"])
      await app.line(`enqueue --kind ${kind} --to me --text x`);

    await app.line("run --once");
    expect((await app.states()).slice(2)).toEqual([
      "alert to me: pending",
      "report to me: pending",
    ]);
  });

  test("--now and --dry-run follow the same rule", async () => {
    await using app = await shared();
    await app.line("enqueue --kind alert --to me --text x");
    const { stdout, stderr } = await app.line("run --once --dry-run");
    expect(stdout + stderr).toMatch(/ 2 +alert +me +send .*would skip: 1 for other runners/s);

    for (const to of ["me", "alert"])
      await app.line(`enqueue --kind alert --to ${to} --text x --now`);
    expect((await app.states()).slice(2)).toEqual([
      "alert to me: delivered",
      "alert to alert: pending",
    ]);
  });

  test("ls and status name the missing worker only for the program's message", async () => {
    await using app = await shared();
    await app.line("enqueue --kind alert --to me --text x");
    const causes = (await app.line("ls --oldest")).stdout.trim().split("\n").slice(-2);
    expect(causes).toEqual([
      expect.stringContaining("no worker"),
      expect.stringContaining("no runner"),
    ]);

    const { stdout } = await app.line("status");
    expect(stdout).toMatch(/1 message is waiting: no worker/);
    expect(stdout).toMatch(/1 message is waiting: no runner/);
  });

  test("an attempt of the shell's --now does not hide the missing worker", async () => {
    await using app = await shared();
    await app.line("enqueue --kind alert --to me --text x --now");
    expect(await app.line("status")).toMatchObject({
      code: 1,
      stdout: expect.stringContaining("no worker is running"),
    });
  });

  test("a missing route is a fault only for the shell's message", async () => {
    await using app = await shared(`dispatch: { routes: { k: { notify_template: ["true"] } } }`);
    for (const flags of ["", " --dry-run"])
      expect(await app.line(`run --once${flags}`)).toMatchObject({ code: 0 });

    await app.line("enqueue --kind alert --to me --text x");
    for (const flags of ["", " --dry-run"])
      expect(await app.line(`run --once${flags}`)).toMatchObject({ code: 78 });
    const { stdout } = await app.line("status");
    expect(stdout).toMatch(/1 message is waiting: no worker/);
    expect(stdout).toMatch(/1 message is waiting: no command is configured/);
  });

  test("only the shell's message has a fallback", async () => {
    await using app = await shared(`dispatch:
  notify_template: ["false"]
  max_attempts: 1
  fallback: { kind: sms, after: 1s }
  routes: { sms: { notify_template: ["true"] } }`);
    await app.line("run --once");
    await app.client.enqueue(app.db, "alert", {});
    await app.line("enqueue --kind alert --to me --text x");

    for (let run = 0; run < 2; run += 1) await app.line("run --once");
    expect((await app.states()).slice(2)).toEqual([
      "alert to me: dead_letter",
      "sms to me: delivered",
    ]);
  });

  test("only the shell's message raises an alert when it expires untried", async () => {
    await using app = await shared(`${DEFAULT_ROUTE}\nalerts: { to: ops, on: [expired] }`);
    await app.client.enqueue(app.db, "alert", {}, { expires_at: 1.5e9 });
    await app.line("run --once");
    expect(await app.client.list({ kind: "dead_letter" })).toEqual([]);

    await app.line("enqueue --kind alert --to me --text x --expires-at 2020-01-01");
    await app.line("run --once");
    expect(await app.client.list({ kind: "dead_letter" })).toHaveLength(1);
  });
});
