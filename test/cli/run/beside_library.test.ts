/**
 * A program delivers its own messages beside a runner, which leaves them alone. If the program
 * dies, the next drain sends them.
 */
import { expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { sh, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const LIBRARY = join(import.meta.dir, "../../../src/index.ts");

/**
 * Starts a program in its own process. It can use `db`, `outbox` and `note()`, which appends a
 * line to `log`.
 */
function program(station: Workstation, body: string): Bun.Subprocess {
  const file = station.file("program.ts");
  const head = `import { Database } from "bun:sqlite";
    import { appendFileSync } from "node:fs";
    import { OutboxClient } from ${JSON.stringify(LIBRARY)};
    const db = new Database(${JSON.stringify(station.database)}, { strict: true });
    db.run("PRAGMA busy_timeout = 5000");
    const outbox = new OutboxClient(db, { kinds: { mail: {} } });
    const note = (line: string) => appendFileSync(${JSON.stringify(station.file("log"))}, line + "\\n");\n`;
  writeFileSync(file, head + body);
  return Bun.spawn([process.execPath, file], {
    cwd: station.home,
    env: station.env(),
    stdin: "ignore",
    stdout: "ignore",
    stderr: "inherit",
  });
}

const SENT_BY_RUNNER = 'echo runner >> "$HOME/log"';

test("beside a live runner the program delivers each of its messages once", async () => {
  using station = new Workstation().settings({ dispatch: { notify_template: sh(SENT_BY_RUNNER) } });
  await station.enqueue({ not_before: 4_000_000_000 });
  const runner = station.background("run");
  const child = program(
    station,
    `const mail = async ({ id, body }) => { await Bun.sleep(body.n % 7); note(id); };
    await Promise.all(Array.from({ length: 60 }, (_, n) => {
      const answer = db.transaction(() => outbox.enqueue(db, "mail", { n }, { deliver_to: "seat-" + (n % 3) })).immediate();
      return outbox.deliver(answer, { mail });
    }));
    await outbox.drain({ mail });
    db.close();`,
  );
  expect(await child.exited).toBe(0);
  await until(() => station.rows().every(({ seq, status }) => seq === 1 || status === "delivered"));
  runner.kill("SIGTERM");
  expect(await runner.exited).toBe(0);
  const sent = station.lines("log");
  expect(sent.toSorted()).toEqual(
    station
      .rows()
      .slice(1)
      .map(({ id }) => id)
      .toSorted(),
  );
  expect(sent).toHaveLength(60);
  expect(station.rows().every(({ seq, attempt }) => seq === 1 || attempt === 1)).toBeTrue();
});

test("a program that is killed in its handler leaves the message to a drain, once the lease is over", async () => {
  using station = new Workstation().settings({ dispatch: { notify_template: sh(SENT_BY_RUNNER) } });
  await station.enqueue({ not_before: 4_000_000_000 });
  const child = program(
    station,
    `const mail = () => { note("began"); return new Promise(() => setInterval(() => {}, 1000)); };
    await outbox.deliver(outbox.enqueue(db, "mail", {}), { mail }, { lease: "60s" });`,
  );
  const drain = () =>
    program(station, "await outbox.drain({ mail: ({ id }) => note(id) });").exited;
  await until(() => station.lines("log").length === 1);
  expect(await drain()).toBe(0);
  expect(station.lines("log")).toEqual(["began"]);

  child.kill("SIGKILL");
  await child.exited;
  station.ageLeases();
  expect(await drain()).toBe(0);
  expect(station.lines("log")).toEqual(["began", station.row(2).id]);
  expect(station.row(2)).toMatchObject({ status: "delivered", attempt: 2 });
});
