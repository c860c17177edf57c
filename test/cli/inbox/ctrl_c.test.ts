/** Ctrl-C ends a shell's loop around `outbox inbox run`. */
import { Database } from "bun:sqlite";
import { expect, setDefaultTimeout } from "bun:test";
import { realpathSync, writeFileSync } from "node:fs";
import { processesWithFile } from "../../../src/platform/linux.ts";
import { BINARY } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const STARTS = "echo $PPID > started";
const entries = (home: Workstation) => home.sql("SELECT done_at FROM dispatch_inbox");

async function withJob(script: string): Promise<Workstation> {
  const home = new Workstation();
  await home.enqueue({});
  writeFileSync(home.file("job"), script);
  return home;
}

/** Starts a loop on a terminal. If the loop goes on, the file `continued` gets the exit code. */
function loop(home: Workstation, command = "sh job") {
  const line = `for n in 1; do "$0" inbox run 1 -- ${command}; echo $? > continued; done`;
  let screen = "";
  const shell = Bun.spawn(["bash", "-c", line, BINARY], {
    cwd: home.home,
    env: home.env(),
    terminal: { data: (_, bytes) => void (screen += Buffer.from(bytes).toString()) },
  });
  return {
    started: () => until(() => home.lines("started").length > 0),
    pressCtrlC: () => shell.terminal?.write("\u0003"),
    hasEchoed: () => screen.includes("^C"),
    exited: shell.exited,
    [Symbol.dispose]: () => shell.terminal?.close(),
  };
}

async function interrupt(home: Workstation, command?: string): Promise<void> {
  using shell = loop(home, command);
  await shell.started();
  shell.pressCtrlC();
  await shell.exited;
}

test("Ctrl-C ends the loop, after the message has been freed", async () => {
  using home = await withJob(`${STARTS}; exec sleep 600`);
  await interrupt(home);
  expect([home.lines("continued"), entries(home)]).toEqual([[], []]);
});

rareTest("Ctrl-C reaches a command in a process group of its own", async () => {
  using home = await withJob(`${STARTS}; exec sleep 20`);
  await interrupt(home, "timeout 600 sh job");
  expect([home.lines("continued"), entries(home)]).toEqual([[], []]);
});

rareTest(
  "the loop goes on if the command answers Ctrl-C with an exit code of its own",
  async () => {
    using home = await withJob(`trap 'exit 3' INT; ${STARTS}; while :; do sleep 0.02; done`);
    await interrupt(home);
    expect(home.lines("continued")).toEqual(["3"]);
  },
);

rareTest(
  "Ctrl-C while a success is being recorded ends the loop, and keeps the record",
  async () => {
    using home = await withJob(`${STARTS}; until [ -e go ]; do sleep 0.02; done`);
    using shell = loop(home);
    await shell.started();
    using lock = new Database(home.database);
    lock.run("BEGIN IMMEDIATE");
    writeFileSync(home.file("go"), "");
    // outbox opens the database again only after the command has ended.
    const outbox = Number(home.lines("started")[0]);
    await until(() => processesWithFile(realpathSync(home.database))?.has(outbox) === true);
    shell.pressCtrlC();
    await until(() => shell.hasEchoed());
    lock.run("COMMIT");

    await shell.exited;
    expect([home.lines("continued"), entries(home)]).toEqual([
      [],
      [{ done_at: expect.any(Number) }],
    ]);
  },
);

rareTest("without a terminal, SIGINT gives the exit code 130", async () => {
  using home = await withJob("kill -INT $PPID; exec sleep 600");
  const outbox = home.spawn(["inbox", "run", "1", "--", "sh", "job"], { detached: true });
  await outbox.exited;
  expect([outbox.exitCode, outbox.signalCode]).toEqual([130, null]);
});
