/** `show --wait` and `ls --watch`, which wake up when others write. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { BINARY } from "../../support/home.ts";
import { sh, until, Workstation } from "../../support/workstation.ts";

setDefaultTimeout(60_000);

test.concurrent("show --wait delivered exits 0 once the message is delivered", async () => {
  using place = new Workstation();
  place.settings({ dispatch: { notify_template: ["/bin/true"] } });
  await place.enqueue({}, {});
  const waits = place.background("show", "1", "2", "--wait", "delivered");
  await place.drain();
  expect(await waits.exited).toBe(0);
  expect(await place.json(["show", "1", "--wait", "delivered"])).toMatchObject([
    { status: "delivered" },
  ]);
});

test.concurrent(
  "show --wait exits 1 if the status can no longer be reached, and 75 on a timeout",
  async () => {
    using place = new Workstation();
    await place.enqueue({}, {}, { ack_required: true });
    await place.runInProcess(["cancel", "1"], { stdout: /./ });
    await place.runInProcess(["show", "1", "--wait", "delivered"], { code: 1, stdout: /expired/ });
    await place.runInProcess(["show", "2", "--wait", "acked"], { code: 1, stdout: /pending/ });
    await place.runInProcess(["show", "9", "--wait", "acked"], { code: 1, stderr: /9 not found/ });
    await place.run(["show", "2", "--wait", "delivered", "--timeout", "50ms"], {
      code: 75,
      stdout: /pending/,
      stderr: /message 2 .*not delivered/,
    });
    const waits = place.background("show", "3", "--wait", "acked");
    const [row] = await place.jsonInProcess(["show", "3"]);
    await place.runInProcess(["ack", "3", String(row?.["ack_token"])]);
    expect(await waits.exited).toBe(0);
  },
);

test.concurrent(
  "a message that is waiting for its acknowledgement counts as delivered",
  async () => {
    using place = new Workstation();
    place.settings({ dispatch: { notify_template: ["/bin/true"] } });
    await place.enqueue({ ack_required: true });
    await place.drain();
    await place.runInProcess(["show", "1", "--wait", "delivered"], { stdout: /pending/ });
    await place.runInProcess(["show", "1", "--wait", "acked", "--timeout", "0"], {
      code: 75,
      stdout: /pending/,
      stderr: /not acked yet/,
    });
    await place.runInProcess(["retry", "1"], { stdout: /./ });
    await place.runInProcess(["show", "1", "--wait", "delivered", "--timeout", "0"], {
      code: 75,
      stdout: /pending/,
      stderr: /not delivered yet/,
    });
  },
);

test.each([
  [["--wait", "read"], /--wait.*"read".*delivered.*acked/],
  [["--timeout", "1s"], /--timeout.*--wait/],
])("show refuses %j", async (flags, stderr) => {
  using place = new Workstation();
  await place.enqueue({});
  await place.runInProcess(["show", "1", ...flags], { code: 2, stderr });
});

test.concurrent("ls --watch --json prints each message that changes, in every source", async () => {
  using place = new Workstation();
  const shop = place.file("shop.db");
  place.settings({
    database: place.database,
    sources: { shop },
    dispatch: { notify_template: sh("exit 0") },
  });
  await place.enqueue({});
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], {
    stdout: /./,
  });
  const out = place.file("out");
  writeFileSync(out, "");
  const child = Bun.spawn(
    [
      "/bin/sh",
      "-c",
      `exec "$0" ls --watch --json --status delivered --status cancelled > "${out}"`,
      BINARY,
    ],
    { env: place.env(), cwd: place.home },
  );
  const seen = (): unknown[] =>
    readFileSync(out, "utf8")
      .split("\n")
      .filter(Boolean)
      .map((line) => {
        const { ref, status } = JSON.parse(line) as Record<string, unknown>;
        return `${String(ref)} ${String(status)}`;
      });
  // `ls --watch` prints only changes after its start. The test cannot see that start, so it makes
  // changes until one is printed.
  while (seen().length === 0) {
    await place.enqueue({});
    await place.runInProcess(
      ["cancel", "--status", "pending", "--to", "seat-1", "--source", "default"],
      {
        stdout: /./,
      },
    );
  }
  const before = seen().length;
  await place.runInProcess(["cancel", "shop:1"], { stdout: /./ });
  await until(() => seen().length > before && seen().includes("shop:1 expired"));
  child.kill("SIGTERM");
  expect(await child.exited).toBe(143);
});

test.concurrent("ls --watch redraws on a terminal, and ends with Ctrl-C", async () => {
  using place = new Workstation();
  await place.enqueue({});
  let screen = "";
  const child = place.spawn(["ls", "--watch"], {
    terminal: {
      cols: 80,
      rows: 10,
      data: (_, data) => void (screen += new TextDecoder().decode(data)),
    },
  });
  await until(() => screen.includes("pending"));
  await place.enqueue({ deliver_to: "seat-77" });
  await until(() => screen.includes("seat-77"));
  child.kill("SIGINT");
  expect(await child.exited).toBe(130);
  await place.run(["ls", "--watch"], { code: 2, stderr: /^outbox: --watch .*terminal/ });
});

test.concurrent.each(["ls --watch --json", "show 1 --wait delivered --body"])(
  "%s ends with a signal, though nobody reads what it prints",
  async (command) => {
    using place = new Workstation();
    place.settings({ dispatch: { notify_template: ["/bin/true"] } });
    await place.enqueue({ body: { text: "x".repeat(100_000) } });
    const pipe = place.file("pipe");
    Bun.spawnSync(["mkfifo", pipe]);
    const unread = openSync(pipe, "r+");
    const child = place.spawn(command.split(" "), { stdout: unread, stderr: "ignore" });
    await Bun.sleep(500);
    await place.enqueue(...Array.from({ length: 400 }, () => ({})));
    await place.drain();
    await Bun.sleep(1_500);
    child.kill("SIGTERM");
    expect(await child.exited).toBeOneOf([74, 143]);
    closeSync(unread);
  },
);

test.concurrent("show --wait follows an ID of 32 digits to the source it is moved to", async () => {
  using place = new Workstation();
  const shop = place.file("shop.db");
  place.settings({
    database: place.database,
    sources: { shop },
    dispatch: { notify_template: ["/bin/true"] },
  });
  await place.runInProcess(["enqueue", "--kind", "k", "--to", "d", "--source", "shop"], {
    stdout: /./,
  });
  await place.enqueue({});
  const waits = place.background("show", place.row(1).id, "--wait", "delivered");
  await Bun.sleep(500);
  await place.runInProcess(["move", "1", "--into", "shop"], { stdout: /^1 message moved/ });
  await Bun.sleep(1_500);
  await place.drain();
  expect(await waits.exited).toBe(0);
});
