/** What happens when the terminal is closed, or somebody sends SIGHUP. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { BINARY } from "../../support/home.ts";
import { untilSignalsHandled, until, WAITS, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

const NOW = ["enqueue", "--kind", "ping", "--to", "seat-1", "--now"];
const waiting = (): Workstation =>
  new Workstation()
    .makeWaitPipe()
    .settings({ dispatch: { notify_template: WAITS, concurrency: 1 } });
const isRunning = (place: Workstation) => (): boolean => existsSync(place.file("log"));

/**
 * Whether a process has a controlling terminal. That is the fifth field after the name in
 * /proc/PID/stat.
 */
function hasTerminal(pid: number): boolean {
  return /\) (?:\S+ ){4}(\S+)/.exec(readFileSync(`/proc/${pid}/stat`, "utf8"))?.[1] !== "0";
}

describe("a terminal that is closed", () => {
  test.concurrent.each([
    ["run", ["run"]],
    ["run --once", ["run", "--once"]],
    ["enqueue --now", NOW],
  ])("shuts %s down gracefully, and the running command is settled", async (_, args) => {
    using place = waiting();
    if (args !== NOW) await place.enqueue({}, {});
    const child = place.spawn(args, { terminal: {} });
    await until(isRunning(place));
    child.terminal?.close();
    await until(() => !hasTerminal(child.pid));
    // The system sends SIGHUP once, and the shell that started the program sends it again.
    child.kill("SIGHUP");
    await untilSignalsHandled(child.pid);
    place.release();
    expect(await child.exited).toBe(0);
    const [first, ...others] = place.rows();
    expect(first).toMatchObject({ status: "delivered", attempt: 1 });
    expect(others.every(({ status, attempt }) => status === "pending" && attempt === 0)).toBeTrue();
  });

  test.concurrent("ends nothing that nohup started", async () => {
    using place = waiting();
    await place.enqueue({});
    const terminal = Bun.spawn(["nohup", BINARY, "run"], {
      cwd: place.home,
      env: place.env(),
      terminal: {},
    });
    await until(isRunning(place));
    terminal.terminal?.close();
    place.release();
    await until(() => place.row(1).status === "delivered");
    await place.enqueue({});
    place.release();
    await until(() => place.row(2).status === "delivered");
    terminal.kill("SIGTERM");
    expect(await terminal.exited).toBe(0);
  });
});

test("under nohup the command of inbox run lives on too", async () => {
  using place = new Workstation().makeWaitPipe();
  await place.enqueue({});
  const work = ["sh", "-c", "echo >> log; read -r _ < go; echo done >> done"];
  const child = Bun.spawn(["nohup", BINARY, "inbox", "run", "1", "--", ...work], {
    cwd: place.home,
    env: place.env(),
    terminal: {},
  });
  await until(isRunning(place));
  child.terminal?.close();
  process.kill(-child.pid, "SIGHUP"); // a shell does that to its jobs when it ends
  place.release();
  expect(await child.exited).toBe(0);
  expect(place.lines("done")).toHaveLength(1);
});

describe("SIGHUP", () => {
  test.concurrent("makes a runner reload its settings, even on an open terminal", async () => {
    using place = waiting();
    let said = "";
    const child = place.spawn(["run"], {
      terminal: { data: (_, piece) => void (said += piece.toString()) },
    });
    await until(() => existsSync(place.database));
    child.kill("SIGHUP");
    await until(() => said.includes("reloaded"));
    child.kill("SIGTERM");
    expect(await child.exited).toBe(0);
  });

  test.concurrent.each([
    ["run --once", ["run", "--once"]],
    ["enqueue --now", NOW],
  ])("without a terminal shuts %s down gracefully", async (_, args) => {
    using place = waiting();
    if (args !== NOW) await place.enqueue({});
    const child = place.background(...args);
    await until(isRunning(place));
    child.kill("SIGHUP");
    place.release();
    expect(await child.exited).toBe(0);
    expect(place.row(1)).toMatchObject({ status: "delivered", attempt: 1 });
  });
});
