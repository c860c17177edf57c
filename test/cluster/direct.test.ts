/** Direct messages while a PostgreSQL server is stopped. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { Phone } from "../cli/direct/phone.ts";
import { Session } from "../fixtures/postgres/database.ts";
import { findPrograms, SERVER_USER } from "../fixtures/postgres/programs.ts";
import { startServer } from "../fixtures/postgres/server.ts";

setDefaultTimeout(120_000);

const RUN = "run --once";

/** Starts a server with an outbox, which the test can stop and start again. */
async function teamIn(stack: AsyncDisposableStack) {
  const database = `${stack.use(await startServer()).url}/postgres`;
  const phone = stack.use(new Phone({ database }));
  await phone.runLine("migrate --install");
  expect(await phone.at(0, RUN)).toMatchObject({ code: 0 });

  await using db = new Session(database);
  const data = await db.value<string>("SHOW data_directory");
  const { bin } = await findPrograms();
  const control = (action: string) =>
    Bun.spawn([`${bin}/pg_ctl`, action, "-w", "-D", data, "-l", `${data}/log`], {
      cwd: `${data}/..`,
      stdout: "ignore",
      stderr: "ignore",
      ...SERVER_USER,
    }).exited;
  stack.defer(async () => void (await control("stop")));

  return {
    phone,
    stop: async () => {
      expect(await control("stop")).toBe(0);
      phone.isHurried = true;
    },
    // `restart` reuses the options of the last start, which include the port.
    start: async () => {
      expect(await control("restart")).toBe(0);
      phone.isHurried = false;
    },
  };
}

test("a stopped server raises an alert, a job is reported, and both recover", async () => {
  await using stack = new AsyncDisposableStack();
  const { phone, stop, start } = await teamIn(stack);
  await stop();

  expect(await phone.at(1, RUN)).toMatchObject({ code: 75 });
  await phone.at(2, "exec --name backup -- false");
  await phone.at(6, RUN);
  const unreachable = expect.stringContaining("cannot be reached");
  expect(phone.news()).toMatchObject([
    { event: "failed", text: unreachable },
    { reason: "runner_error", text: unreachable },
  ]);

  await start();
  await phone.at(7, RUN);
  await phone.at(8, "exec --name backup -- true");
  expect(phone.titles()).toEqual(["outbox works again", "backup recovered"]);
});

test("restarts of the server raise no alert", async () => {
  await using stack = new AsyncDisposableStack();
  const { phone, stop, start } = await teamIn(stack);
  for (const minute of [1, 11]) {
    await stop();
    expect(await phone.at(minute, RUN)).toMatchObject({ code: 75 });
    await start();
    expect(await phone.at(minute + 1, RUN)).toMatchObject({ code: 0 });
  }
  expect(phone.lines("tries")).toEqual([]);
});
