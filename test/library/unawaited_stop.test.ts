/** What becomes of a real process whose worker stops. */
import { describe, expect } from "bun:test";
import { join } from "node:path";
import { buildLibrary } from "../../scripts/build/library.ts";
import { TestHome } from "../support/home.ts";
import { ordinaryIf, rareTest } from "../support/matrix.ts";

const SOURCE = join(import.meta.dir, "../../src/index.ts");

const RUNTIMES = [
  ["Bun", process.execPath, `import { Database } from "bun:sqlite"`],
  ["Node", "node", `import { DatabaseSync as Database } from "node:sqlite"`],
] as const;

const WITH_NEWER_SCHEMA = `db.exec("UPDATE dispatch_schema SET version = version + 1");
  const failed = Promise.withResolvers();
  const worker = outbox.work({ k() {} }, { on_event: failed.resolve });
  await failed.promise;`;
/** Another connection locks the database during the attempt. */
const IN_OUTAGE = `outbox.enqueue(db, "k", {});
  const other = new Database("app.db");
  const locked = Promise.withResolvers();
  const k = () => locked.resolve(other.exec("BEGIN IMMEDIATE"));
  const worker = outbox.work({ k }, { on_event() {} });
  await locked.promise;`;
const DROPS_STOP = `void worker.stop();
  await worker.done.catch(() => console.log("caught"));
  setTimeout(() => console.log("alive"), 50);`;

const STOPPED = expect.stringContaining("the outbox worker has stopped");

describe.each(RUNTIMES)("%s", (runtime, program, importDatabase) => {
  const test = ordinaryIf(runtime === "Bun");

  async function run(code: string) {
    using place = new TestHome();
    const library = program === "node" ? await buildLibrary(place.home) : SOURCE;
    const file = join(place.home, "app.mjs");
    await Bun.write(
      file,
      `${importDatabase};
       import { OutboxClient } from ${JSON.stringify(library)};
       const db = new Database("app.db");
       db.exec("PRAGMA journal_mode = WAL");
       const outbox = new OutboxClient(db);
       await outbox.install();
       ${code}`,
    );
    const { exitCode, stdout, stderr } = Bun.spawnSync([program, file], { cwd: place.home });
    return { exitCode, stdout: String(stdout), stderr: String(stderr) };
  }

  test("a stop() that nobody awaits prints the error, and the process goes on", async () => {
    const result = await run(WITH_NEWER_SCHEMA + DROPS_STOP);
    expect(result).toEqual({ exitCode: 0, stdout: "caught\nalive\n", stderr: STOPPED });
  });

  rareTest("that also holds if an outage keeps an outcome from being stored", async () => {
    const result = await run(IN_OUTAGE + DROPS_STOP);
    expect(result).toEqual({ exitCode: 0, stdout: "caught\nalive\n", stderr: STOPPED });
  });

  // The error closes the file, and the worker opens it again to remove its registration.
  rareTest("a worker that stops after a failed write lets the process end", async () => {
    const result = await run(`outbox.enqueue(db, "k", {});
      const damaged = Promise.withResolvers();
      const k = () => damaged.resolve(db.exec("DROP TABLE status_transitions"));
      const worker = outbox.work({ k }, { on_event() {} });
      await damaged.promise;
      await worker.stop().catch(() => console.log("caught"));
      setTimeout(() => process.exit(4), 20_000).unref();`);
    expect(result).toEqual({ exitCode: 0, stdout: "caught\n", stderr: STOPPED });
  });

  rareTest("an awaited stop() rejects, and the error is printed before an exit", async () => {
    const result = await run(`${IN_OUTAGE} await worker.stop().catch(() => process.exit(3));`);
    expect(result).toEqual({ exitCode: 3, stdout: "", stderr: STOPPED });
  });

  rareTest("wrong options are not dropped silently, because the worker goes on", async () => {
    const result = await run(`void outbox.work({ k() {} }).stop({ grace: "soon" });`);
    expect(result).toMatchObject({ exitCode: 1, stderr: expect.stringContaining("grace") });
  });

  rareTest("the wait for listeners leaves no timer behind", async () => {
    const result = await run(`outbox.enqueue(db, "k", {});
      const on_event = () => new Promise((resolve) => setTimeout(resolve, 100)).then(() => console.log("heard"));
      await outbox.drain({ k() {} }, { on_event });
      console.log("drained");
      setTimeout(() => console.log("kept alive"), 4_000).unref();`);
    expect(result).toEqual({ exitCode: 0, stdout: "heard\ndrained\n", stderr: "" });
  });
});
