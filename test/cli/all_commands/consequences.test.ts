/** Commands say on stderr what their result on stdout does not show. */
import { describe, expect, test } from "bun:test";
import { createServer, type AddressInfo, type Socket } from "node:net";
import { Permanent } from "../../../src/index.ts";
import { application, ENGINES } from "../../fixtures/library.ts";
import { DISPATCH, Workstation } from "../../support/workstation.ts";
import { onceOnPostgres } from "../../support/long.ts";

const LATEST = { dedup_key: "state", on_duplicate: "replace" } as const;
const QUIET = { on_event() {} };

function reject(): never {
  throw new Permanent("no");
}

describe.each([...ENGINES])("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test("retry says that a dead letter was superseded, and status does not suggest it", async () => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const status = async () => (await app.cli("status")).stdout;
    const retries = async () => (await status()).match(/outbox retry .*/g) ?? [];
    await outbox.enqueue(app.db, "state", {}, LATEST);
    await outbox.drain({ state: reject }, QUIET);
    expect(await retries()).toHaveLength(1);
    expect((await app.cli("retry", "1", "--dry-run")).stderr).toBe("");

    await outbox.enqueue(app.db, "state", {}, LATEST);
    await outbox.drain({ state() {} });
    expect(await retries()).toEqual([]);
    expect(await status()).toContain("superseded");

    await outbox.enqueue(app.db, "state", {}, { dedup_key: "other" });
    await outbox.enqueueMany(
      app.db,
      Array.from({ length: 21 }, () => ({ kind: "bill", body: {} })),
    );
    await outbox.drain({ state: reject, bill: reject }, QUIET);
    // No time range separates them.
    await app.sql(
      `UPDATE ${app.schema ?? "main"}.dispatch_outbox SET updated_at = ${Date.now() / 1_000} WHERE status = 'dead_letter'`,
    );
    expect(await retries()).toEqual([
      expect.stringContaining("--kind bill"),
      expect.stringContaining("retry 3 --db"),
    ]);
    for (const words of ["1 3 --dry-run", "--search state --force --dry-run", "--since 1d --force"])
      expect(await app.cli("retry", ...words.split(" "))).toMatchObject({
        code: 0,
        stderr: expect.stringMatching(/^outbox: 1 message was superseded.*\n$/),
      });
  });

  test.each([
    ["one after the other", "- 100000 + seq", 2],
    ["at once", "- 100000", 3],
    ["days ago", "- 200000000 + seq", 2],
  ])(
    "status keeps a key in order around a superseded message: lost %s",
    async (when, offsetMs, steps) => {
      await using app = await application(engine);
      const outbox = app.outbox();
      const messages = Array.from({ length: 51 }, (_, at) => ({
        kind: at % 2 === 1 || when === "days ago" ? "a" : "b",
        body: { at },
        ...(at === 25 ? LATEST : { ordering_key: "k" }),
      }));
      await outbox.enqueueMany(app.db, messages);
      while ((await outbox.list({ status: "pending" })).length > 0)
        await outbox.drain({ a: reject, b: reject }, QUIET);
      await app.sql(
        `UPDATE ${app.schema ?? "main"}.dispatch_outbox SET updated_at = (${Date.now()} ${offsetMs}) / 1000.0`,
      );
      await outbox.enqueue(app.db, "a", {}, { ...LATEST, delay: "1d" });

      const commands =
        (await app.cli("status")).stdout.match(/(?<=outbox )retry .*(?= --db)/g) ?? [];
      const sent: unknown[] = [];
      const send = ({ body }: { body: unknown }) => void sent.push(body);
      for (const command of commands) {
        await app.cli(...command.split(" "));
        await outbox.drain({ a: send, b: send });
      }
      expect(sent).toEqual(messages.toSpliced(25, 1).map(({ body }) => body));
      expect(commands).toHaveLength(steps);
    },
  );

  test("config show names the longer retention that the database remembers", async () => {
    await using app = await application(engine);
    const before = await app.cli("config", "show");
    expect(before.stderr).toBe("");
    await app.outbox().drain({ any() {} }, { retention: { delivered: "90d", inbox: "0" } });
    expect(await app.cli("config", "show")).toMatchObject({
      stdout: before.stdout,
      stderr: expect.stringMatching(/retention.delivered is 90d, retention.inbox is forever\n$/),
    });
    const file = app.write("own.yaml", "retention: { delivered: 10d }");
    const { stderr } = await app.cli("config", "show", "--config", file);
    expect(stderr).not.toMatch(/remembers.*delivered/);
    expect(stderr).toMatch(/workers.*retention.delivered is 90d\n$/);
  });
});

test("status suggests no retry of an older dead letter whose successor still waits", async () => {
  using home = new Workstation().settings({ dispatch: DISPATCH });
  await home.enqueue({ ...LATEST, deliver_to: "bad" });
  await home.runUnchecked(["run", "--once"]);
  await home.runLine(
    "enqueue --kind a --to me --dedup-key state --on-duplicate replace --delay 9d",
  );
  home.sql("UPDATE dispatch_outbox SET updated_at = updated_at - 2 * 86400 WHERE seq = 1");
  const { stdout } = await home.runUnchecked(["status"]);
  expect(stdout).toContain("superseded");
  expect(stdout).not.toContain("outbox retry 1");
});

test("an export counts the withdrawn messages that it skips, but prints an expired one", async () => {
  using home = new Workstation().settings({ dispatch: DISPATCH });
  await home.enqueue(LATEST, LATEST, LATEST, {});
  await home.runLine("cancel 4");
  expect(await home.runLine("ls --export")).toMatch(/^\{.*\n.*skipped 3 cancelled or replaced/);
  expect(await home.runLine("ls --export --status pending")).not.toContain("outbox:");
  await home.enqueue({});
  home.sql("UPDATE dispatch_outbox SET expires_at = created_at WHERE seq = 5");
  await home.runUnchecked(["run", "--once"]);
  expect(await home.runLine("ls --export --status expired")).toMatch(/^\{.*\n.*skipped 3 /);
});

test("a purge by tenant names the other sources", async () => {
  using home = new Workstation().settings({ sources: { shop: "~/shop.db" }, dispatch: DISPATCH });
  await home.enqueue({});
  await home.runLine("enqueue --source shop --kind a --to me --tenant-id acme");
  expect(await home.runLine("purge --tenant-id acme", { code: 1 })).toContain("1 in shop; ");
  expect(await home.runLine("purge --tenant-id acme --since 1d", { code: 1 })).toContain(
    "1 in shop (1 unfinished)",
  );
});

test.each([
  ["--all", ["default", "shop"]],
  ["--to seat-1 --for 8h", ["default", "shop"]],
  ["--kind ping --dry-run", ["default", "shop"]],
  ["--ordering-key k --source shop", ["shop"]],
])("in a script, hold %s names its sources on stdout alone", async (flags, sources) => {
  using home = new Workstation().settings({ sources: { shop: "~/shop.db" }, dispatch: DISPATCH });
  await home.enqueue({});
  await home.runLine("enqueue --source shop --kind a --to me");
  const lines = sources.map((source) => `.*on hold until .* \\(source ${source}\\)\n`);
  const stdout = new RegExp(`^${lines.join("")}$`);
  await home.runInProcess(["hold", ...flags.split(" ")], { stdout, stderr: "" });
});

test("config show gives up on a locked table", async () => {
  await using app = await application("postgres");
  await app.sql(`BEGIN; LOCK ${app.schema}.dispatch_told`);
  const { code, stderr } = await app.cli("config", "show");
  await app.sql("ROLLBACK");
  expect([code, stderr]).toEqual([0, expect.stringContaining("is unavailable")]);
});

test("hold --all asks the other sources at the same time", async () => {
  const waiting = new Set<Socket>();
  let haveMet = false;
  await using server = createServer((socket) => {
    waiting.add(
      socket
        .resume()
        .on("error", () => {})
        .on("end", () => waiting.delete(socket)),
    );
    socket.once("data", () => {
      haveMet ||= [...waiting].filter((each) => !each.destroyed).length === 2;
      if (haveMet) for (const each of waiting) each.destroy();
    });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `postgres://u@127.0.0.1:${(server.address() as AddressInfo).port}`;
  using home = new Workstation().settings({
    sources: { a: `${url}/a`, b: `${url}/b` },
    dispatch: DISPATCH,
  });
  await home.enqueue({});
  expect(await home.runLine("hold --all", { code: 1 })).toMatch(/a was skipped.*b was skipped/s);
  expect(haveMet).toBe(true);
});
