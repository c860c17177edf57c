/** The alert for a route whose fault has kept a message waiting for an hour, under cron. */
import { describe, expect } from "bun:test";
import { chmodSync, writeFileSync } from "node:fs";
import { hostClock } from "../../../src/platform/host.ts";
import { SCHEMA } from "../../../src/store/postgres/schema.ts";
import { CLOCK_AHEAD } from "../../fixtures/postgres/clock_ahead.ts";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { freshRole } from "../../fixtures/postgres/database.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { ENGINES } from "../../support/engine_home.ts";
import { ordinaryIf, rareTest } from "../../support/matrix.ts";
import { inProcess } from "../../support/in_process.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

const MINUTE = 60;
const HOUR = 3_600;

const ALERTS_ROUTE = { notify_template: sh("awk 1 >> alerts"), stdin: "body" };
const MISSING = { notify_template: ["/no/such/command"] };
const WORKING = { notify_template: ["true"] };
/** The test's own address, which is never asked, because the secret is missing. */
const lacksSecret = { url: "http://127.0.0.1:1/", headers: { Authorization: "${TOKEN}" } };

type Routes = Record<string, object | null>;

describe.each([...ENGINES])("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  /** A host with these routes. `more.dispatch` has further settings of that section. */
  async function hostWith(routes: Routes, more: { dispatch?: object; alerts?: object } = {}) {
    await using stack = new AsyncDisposableStack();
    const schema =
      engine === "postgres" ? stack.use(await reusedSchema(`${SCHEMA};${CLOCK_AHEAD}`)) : null;
    const home = stack.use(new Workstation());

    const configure = (current: Routes, others = {}): Workstation =>
      home.settings({
        ...(schema && { database: schema.address }),
        alerts: more.alerts ?? { to: "me" },
        dispatch: { ...more.dispatch, routes: { dead_letter: ALERTS_ROUTE, ...current } },
        ...others,
      });
    const pass = async (seconds: number): Promise<void> => {
      home.aheadS += seconds;
      await schema?.db.run(`UPDATE outbox.clock_ahead SET s = ${home.aheadS}`);
    };
    const sent = () => home.lines("alerts").map((line) => JSON.parse(line));
    /** Runs once after each of these waits, and returns how many alerts were sent so far. */
    const cron = async (...waits: number[]): Promise<number> => {
      for (const seconds of waits) {
        await pass(seconds);
        await home.runLine("run --once", { code: "any" });
      }
      return sent().length;
    };
    const enqueue = (flags = "") => home.runLine(`enqueue --kind mail --to ann ${flags}`.trim());
    const stored = async () => (await home.listField("seq", "--kind dead_letter")).length;
    const sql = async (text: string) =>
      schema?.db.run(text) ?? home.sql(text.replaceAll("outbox.", ""));

    configure(routes);
    const tools = { home, configure, pass, sent, cron, enqueue, stored, sql, schema };
    return Object.assign(stack.move(), tools);
  }

  test("a missing command raises an alert after an hour, and then one a day", async () => {
    await using host = await hostWith({ mail: MISSING });
    await host.enqueue();
    expect(await host.cron(0, 50 * MINUTE)).toBe(0);
    expect(await host.cron(11 * MINUTE)).toBe(1);
    expect(host.sent()[0]).toEqual({
      title: "Messages cannot be sent",
      text:
        "Messages of kind mail have been waiting for over an hour, because their route cannot " +
        "send: /no/such/command does not exist (ENOENT).\n" +
        "Fix dispatch.routes.mail or what it needs, and they are sent. Details: outbox status",
      ref: "1",
      id: (await host.home.listField("id"))[0],
      kind: "mail",
      deliver_to: "",
      reason: "config_fault",
      error: "/no/such/command does not exist (ENOENT)",
      attempts: 0,
    });

    expect(await host.cron(2 * HOUR, 21 * HOUR)).toBe(1);
    expect(await host.cron(2 * HOUR)).toBe(2);
  });

  rareTest.each([
    ["a missing secret", { mail: { http: lacksSecret } }, {}, /kind mail.*TOKEN/],
    ["a kind without a route", {}, {}, /no command is set.*\n.*dispatch\.routes\.mail/],
    ["the default route", {}, MISSING, /default route cannot send: \/no\/such/],
    [
      "a secret of one destination",
      { mail: { http: { to: { ann: lacksSecret } } } },
      {},
      /kind mail to ann .*TOKEN/,
    ],
  ])("%s raises it", async (_, routes, dispatch, text) => {
    await using host = await hostWith(routes, { dispatch });
    for (const _ of [1, 2]) await host.enqueue();
    expect(await host.cron(0, 50 * MINUTE)).toBe(0);
    expect(await host.cron(11 * MINUTE, HOUR, HOUR)).toBe(1);
    expect(host.sent()[0].text).toMatch(text);
  });

  rareTest("a fault that only the start of an attempt finds raises it", async () => {
    await using host = await hostWith({});
    writeFileSync(host.home.file("broken"), "\0no program");
    chmodSync(host.home.file("broken"), 0o700);
    host.configure({ mail: { notify_template: [host.home.file("broken")] } });
    await host.enqueue();
    expect(await host.cron(0, 50 * MINUTE)).toBe(0);
    expect(await host.cron(11 * MINUTE)).toBe(1);
    expect(host.sent()[0].error).toContain("ENOEXEC");
  });

  rareTest("a continuous runner goes on with the hour that cron has begun", async () => {
    await using host = await hostWith({ mail: MISSING });
    await host.enqueue();
    await host.cron(0);
    await host.pass(2 * HOUR);

    const { home } = host;
    const stopper = new AbortController();
    const clock = { ...hostClock, now: () => hostClock.now() + home.aheadS };
    const running = inProcess(["run"], {
      cwd: home.home,
      env: home.env(),
      clock,
      stop: stopper.signal,
    });
    await until(() => host.sent().length === 1);
    stopper.abort("SIGTERM");
    expect(await running).toMatchObject({ code: 0 });
  });

  if (engine === "postgres")
    rareTest("a role with run access can raise it", async () => {
      await using host = await hostWith({ mail: MISSING });
      const role = await freshRole();
      await host.home.runLine(`migrate --grant ${role} run`);
      host.configure({ mail: MISSING }, { database: asUser(role, host.schema.address) });
      await host.enqueue();
      expect(await host.cron(0, 2 * HOUR)).toBe(1);
    });

  rareTest("messages that replace each other have waited since the first", async () => {
    await using host = await hostWith({ mail: MISSING });
    for (let n = 0; n < 4; n += 1) {
      await host.enqueue("--dedup-key k --on-duplicate replace");
      await host.cron(25 * MINUTE);
    }
    expect(host.sent()).toHaveLength(1);
  });

  rareTest("each route and each source has its own alert", async () => {
    await using host = await hostWith({});
    host.configure(
      { mail: MISSING, sms: MISSING },
      { sources: { shop: host.home.file("shop.db") } },
    );
    for (const flags of ["", "--source shop"]) await host.enqueue(flags);
    await host.home.runLine("enqueue --kind sms --to ann");
    await host.cron(0, 2 * HOUR);
    expect(
      host
        .sent()
        .map(({ ref }) => String(ref))
        .toSorted(),
    ).toEqual(["1", "2", "shop:1"]);
  });

  rareTest("a route that lacks the secrets of two destinations has one alert", async () => {
    await using host = await hostWith({
      mail: { http: { to: { ann: lacksSecret, bob: lacksSecret } } },
    });
    for (const to of ["ann", "bob"]) await host.home.runLine(`enqueue --kind mail --to ${to}`);
    expect(await host.cron(0, 2 * HOUR, 2 * HOUR)).toBe(1);
  });

  rareTest.each(["--kind mail", "--to ann", "--ordering-key a"])(
    "the hour begins when a hold %s ends",
    async (scope) => {
      await using host = await hostWith({ mail: MISSING });
      await host.enqueue("--ordering-key a");
      await host.cron(0);
      await host.home.runLine(`hold ${scope}`);
      expect(await host.cron(2 * HOUR, 2 * HOUR)).toBe(0);
      await host.home.runLine(`resume ${scope}`);
      expect(await host.cron(0, 50 * MINUTE)).toBe(0);
      expect(await host.cron(11 * MINUTE)).toBe(1);
    },
  );

  rareTest("the hour begins when the message is due", async () => {
    await using host = await hostWith({ mail: MISSING });
    await host.enqueue("--delay 3h");
    expect(await host.cron(0, 2 * HOUR, 61 * MINUTE, 50 * MINUTE)).toBe(0);
    expect(await host.cron(11 * MINUTE)).toBe(1);
  });

  rareTest(
    "a message behind another of its ordering key is not waiting for the fault",
    async () => {
      await using host = await hostWith({ mail: MISSING, sms: WORKING });
      await host.home.runLine("enqueue --kind sms --to ann --ordering-key a --delay 3h");
      await host.enqueue("--ordering-key a");
      expect(await host.cron(0, 2 * HOUR)).toBe(0);
      expect(await host.cron(2 * HOUR, 2 * HOUR)).toBe(1);
    },
  );

  rareTest("a new fault raises none for a message that was due during a sleep", async () => {
    await using host = await hostWith({ mail: MISSING });
    // An earlier fault, which is fixed in time, leaves nothing that counts.
    await host.enqueue();
    await host.cron(0);
    host.configure({ mail: WORKING });
    await host.cron(MINUTE);

    await host.enqueue();
    host.configure({ mail: MISSING });
    expect(await host.cron(8 * HOUR, 50 * MINUTE)).toBe(0);
    expect(await host.cron(11 * MINUTE)).toBe(1);
  });

  rareTest("kinds of handlers, of other runners and of other routes do not count", async () => {
    await using host = await hostWith({ mail: null, sms: WORKING }, { dispatch: MISSING });
    await host.enqueue();
    await host.home.runLine("enqueue --kind job --to ann");
    await host.sql("INSERT INTO outbox.dispatch_handler_kinds (kind) VALUES ('job')");
    expect(await host.cron(0, 2 * HOUR)).toBe(0);

    await host.home.runLine("enqueue --kind note --to ann");
    await host.home.runLine("enqueue --kind sms --to ann --delay 90m");
    expect(await host.cron(0, 2 * HOUR)).toBe(1);
    expect(host.sent()[0].kind).toBe("note");
  });

  rareTest("there is none while another runner works off the backlog", async () => {
    await using host = await hostWith({ mail: MISSING });
    for (let seq = 1; seq <= 6; seq += 1) await host.enqueue(`--ordering-key k${seq}`);
    for (let seq = 1; seq <= 4; seq += 1) {
      // The holds make that runner take only one message at each run.
      for (let later = seq + 1; later <= 6; later += 1)
        await host.home.runLine(`hold --ordering-key k${later}`);
      host.configure({ mail: WORKING });
      await host.cron(0);
      await host.home.runLine("resume --all --force");

      host.configure({ mail: MISSING });
      expect(await host.cron(40 * MINUTE)).toBe(0);
    }
    // That runner has stopped.
    expect(await host.cron(2 * HOUR)).toBe(1);
  });

  rareTest("a shell that sends its own messages with --now does not prevent it", async () => {
    await using host = await hostWith({ mail: MISSING });
    await host.enqueue();
    await host.cron(0);
    for (const alerts of [0, 1]) {
      await host.pass(20 * MINUTE);
      host.configure({ mail: WORKING });
      await host.enqueue("--now");
      host.configure({ mail: MISSING });
      expect(await host.cron(20 * MINUTE)).toBe(alerts);
    }
  });

  rareTest("there is none for a message that waits for a circuit breaker", async () => {
    const dispatch = { circuit: { failures: 1, cooldown: "4h" } };
    await using host = await hostWith({ mail: { notify_template: ["false"] } }, { dispatch });
    await host.enqueue();
    await host.cron(0);
    host.configure({ mail: MISSING });
    expect(await host.cron(HOUR, 2 * HOUR)).toBe(0);
    expect(await host.cron(2 * HOUR, 2 * HOUR)).toBe(1);
  });

  rareTest.each([
    ["on_config_error: fail", { dispatch: { on_config_error: "fail" } }],
    ["alerts.on without dead_letter", { alerts: { to: "me", on: ["expired"] } }],
    ["no alerts.to", { alerts: {} }],
  ])("there is none with %s", async (_, more) => {
    await using host = await hostWith({ mail: MISSING }, more);
    await host.enqueue();
    await host.cron(0, 2 * HOUR, 2 * HOUR);
    expect(await host.stored()).toBe(0);
  });

  rareTest.each([
    ["lacks its command", MISSING],
    ["lacks the secret of alerts.to", { http: { to: { me: lacksSecret } } }],
  ])("if the alerts' route %s, the alert follows its fix", async (_, dead_letter) => {
    await using host = await hostWith({ mail: MISSING, dead_letter });
    await host.enqueue();
    await host.cron(0, 2 * HOUR, 48 * HOUR);
    expect(await host.stored()).toBe(0);
    host.configure({ mail: MISSING });
    expect(await host.cron(MINUTE)).toBe(1);
  });

  rareTest("an alert that is waiting causes no alert", async () => {
    await using host = await hostWith({
      dead_letter: { http: { to: { me: { url: "http://127.0.0.1:1/" } } } },
    });
    await host.home.runLine("enqueue --kind dead_letter --to somebody-else");
    await host.cron(0, 2 * HOUR);
    expect(await host.stored()).toBe(1);
  });

  rareTest("several runners raise one alert, and a purge brings no second one", async () => {
    await using host = await hostWith({ mail: MISSING });
    await host.enqueue();
    await host.cron(0);
    await host.pass(2 * HOUR);
    await Promise.all([host.cron(0), host.cron(0), host.cron(0)]);
    expect(await host.stored()).toBe(1);

    const [seq] = await host.home.listField("seq", "--kind dead_letter");
    await host.home.runLine(`purge ${String(seq)}`);
    expect(await host.cron(2 * HOUR, 10 * HOUR, 10 * HOUR)).toBe(1);
  });

  rareTest("it quotes neither a tenant's destination nor a secret in a command", async () => {
    const token = "ghp_" + "a1B2c3D4e5".repeat(4);
    await using host = await hostWith({
      mail: { http: { to: { bob: lacksSecret } } },
      sms: { notify_template: [`/no/such/command --token ${token}`] },
    });
    await host.enqueue("--tenant-id acme --text private");
    await host.home.runLine("enqueue --kind sms --to ann --user-id carol");
    expect(await host.cron(0, 2 * HOUR)).toBe(2);
    const alerts = await host.home.runLine("ls --kind dead_letter --status delivered --json");
    expect(JSON.stringify(host.sent()) + alerts).not.toMatch(/\bann\b|acme|carol|private|a1B2c3/);
  });

  rareTest("an alert that the database refuses is reported, until the fault is fixed", async () => {
    await using host = await hostWith({ mail: MISSING });
    await host.enqueue();
    await host.sql(
      engine === "sqlite"
        ? "CREATE TRIGGER no BEFORE INSERT ON dispatch_outbox BEGIN SELECT RAISE(ABORT, 'no'); END"
        : "ALTER TABLE outbox.dispatch_outbox ADD CHECK (kind <> 'dead_letter')",
    );
    await host.cron(0, 2 * HOUR);
    const status = () => host.home.runLine("status", { code: "any" });
    expect(await status()).toContain("Cannot raise the alert for a faulty route");
    host.configure({ mail: WORKING });
    await host.cron(MINUTE);
    expect(await status()).not.toContain("Cannot raise");
  });
});
