/**
 * Nobody reads the output, because of a pager, a sleeping program or ^S. The work goes on, and
 * signals still work.
 */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { closeSync, constants, openSync, readSync, writeSync } from "node:fs";
import { sh, untilSignalsHandled, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

/** A full pipe, from which only the test reads. */
class FullPipe implements Disposable {
  /** The end for the program. A write there blocks, as in any pipe of a shell. */
  readonly end: number;
  readonly #ours: number;
  /** How many of the bytes that first filled the pipe are still unread. */
  #filling = 0;

  constructor(place: Workstation) {
    const path = place.file(crypto.randomUUID());
    Bun.spawnSync(["mkfifo", path]);
    this.end = openSync(path, constants.O_RDWR);
    this.#ours = openSync(path, constants.O_RDWR | constants.O_NONBLOCK);
    for (const size of [4_096, 1])
      untilRefused(() => (this.#filling += writeSync(this.#ours, Buffer.alloc(size))));
  }

  /** Returns what the program has written since the last call. */
  read(): string {
    const pieces: Buffer[] = [];
    untilRefused(() => {
      const piece = Buffer.alloc(65_536);
      const length = readSync(this.#ours, piece);
      const filling = Math.min(this.#filling, length);
      this.#filling -= filling;
      pieces.push(piece.subarray(filling, length));
    });
    return Buffer.concat(pieces).toString();
  }

  [Symbol.dispose](): void {
    closeSync(this.end);
    closeSync(this.#ours);
  }
}

/** Repeats `act` until it throws, because the pipe is full or empty. */
function untilRefused(act: () => void): void {
  try {
    for (;;) act();
  } catch {
    // The pipe is now full or empty.
  }
}

const SENDS = { dispatch: { notify_template: sh("exit 0") } };
const FAILS = { dispatch: { notify_template: sh("exit 1"), max_attempts: 1 } };
const NOW = ["enqueue", "--kind", "ping", "--to", "seat-1", "--now"];
const isDone = ({ status }: { readonly status: string }): boolean =>
  status === "delivered" || status === "dead_letter";

describe("stderr that nobody reads", () => {
  test.concurrent("delays no message, and a reader that resumes gets every line", async () => {
    using place = new Workstation().settings(SENDS);
    using stderr = new FullPipe(place);
    await place.enqueue(...Array.from({ length: 20 }, () => ({})));
    const runner = place.spawn(["run"], { stdout: "ignore", stderr: stderr.end });
    await until(() => place.rows().every(isDone));
    let said = "";
    await until(() => (said += stderr.read()).split("delivered").length > 20);
    expect(said.trimEnd().split("\n")).toHaveLength(20);
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  });

  test.concurrent("delays no signal", async () => {
    using place = new Workstation().settings(SENDS);
    using stderr = new FullPipe(place);
    await place.enqueue({});
    const runner = place.spawn(["run"], { stdout: "ignore", stderr: stderr.end });
    await until(() => place.rows().every(isDone));
    runner.kill("SIGTERM");
    expect(await runner.exited).toBe(0);
  });

  test.concurrent(
    "is waited for when the work of run --once is done, until a signal comes",
    async () => {
      using place = new Workstation().settings(FAILS);
      for (const isRead of [true, false]) {
        using stderr = new FullPipe(place);
        await place.enqueue({});
        const runner = place.spawn(["run", "--once"], { stdout: "ignore", stderr: stderr.end });
        await until(() => place.rows().every(isDone));
        if (isRead) {
          let said = "";
          await until(() => (said += stderr.read()).includes("dead-lettered"));
        } else {
          await untilSignalsHandled(runner.pid);
          expect(runner.exitCode).toBeNull();
          runner.kill("SIGTERM");
        }
        expect(await runner.exited).toBe(0);
      }
    },
  );

  test.concurrent("does not keep a message with a warning from being stored", async () => {
    using place = new Workstation().settings(SENDS);
    using stderr = new FullPipe(place);
    await place.enqueue({});
    place.settingsText("dispach: {}\n");
    const child = place.spawn(
      [...NOW.slice(0, -1), "--expires-at", "2020-01-01", "--db", place.database],
      {
        stdout: "ignore",
        stderr: stderr.end,
      },
    );
    await until(() => place.rows().length === 2);
    let said = "";
    await until(() => (said += stderr.read()).includes("expiry"));
    expect(said).toContain("runners cannot start");
    expect(await child.exited).toBe(0);
  });
});

describe("stdout that nobody reads", () => {
  test.concurrent(
    "keeps the command of enqueue --now neither from starting nor from being settled",
    async () => {
      using place = new Workstation().settings(SENDS);
      using stdout = new FullPipe(place);
      await place.enqueue({ not_before: 4_000_000_000 });
      const child = place.spawn(NOW, { stdout: stdout.end, stderr: "ignore" });
      await until(() => place.rows().some(isDone));
      let said = "";
      await until(() => (said += stdout.read()).includes("\n"));
      expect(said).toBe(`${place.row(2).id}\n`);
      expect(await child.exited).toBe(0);
    },
  );

  test.concurrent.each([
    ["enqueue --now", NOW],
    ["run --once --json", ["run", "--once", "--json"]],
  ])(
    "does not keep a signal from ending %s: exit 74, since its output is lost",
    async (_, args) => {
      using place = new Workstation().settings(SENDS);
      using stdout = new FullPipe(place);
      await place.enqueue(args === NOW ? { not_before: 4_000_000_000 } : {});
      const child = place.spawn(args, { stdout: stdout.end, stderr: "ignore" });
      await until(() => place.rows().some(isDone));
      child.kill("SIGTERM");
      expect(await child.exited).toBe(74);
    },
  );
});

describe("a terminal", () => {
  test("that ^S has stopped delays no message, and ^Q prints every line", async () => {
    using place = new Workstation().settings({ dispatch: { ...SENDS.dispatch, concurrency: 1 } });
    let said = "";
    const runner = place.spawn(["run"], {
      terminal: { data: (_, piece) => void (said += piece.toString()) },
    });
    await until(() => said.includes("to stop."));
    runner.terminal?.write("\x13");
    await Bun.sleep(100); // The terminal takes the key in its own time.
    await place.enqueue({}, {}, {});
    await until(() => place.rows().every(isDone));
    expect(said).toMatch(/^No messages .*Ctrl-C.*\r\n$/);
    runner.terminal?.write("\x11");
    await until(() => said.split("delivered").length > 3);
    runner.terminal?.write("\x03");
    expect(await runner.exited).toBe(0);
  });

  test("that is not read, as behind a hanging connection, delays no work", async () => {
    using place = new Workstation();
    await place.enqueue({});
    // The errors for these words are long enough to fill the terminal's buffer.
    const unknown = Array.from({ length: 50 }, (_, at) => "x".repeat(2_000) + at);
    const child = place.spawn(["cancel", ...unknown, "1"], { terminal: {} });
    // This process is the reader of the terminal, and cannot read while it waits here.
    for (let looks = 0; looks < 500 && place.row(1).status === "pending"; looks += 1)
      Bun.sleepSync(20);
    expect(place.row(1).status).toBe("expired");
    expect(await child.exited).toBe(1);
  });
});
