/** Every command learns how its children end, even if its parent ignores SIGCHLD. */
import { expect, setDefaultTimeout } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { CRONTAB } from "../docs/reader.ts";
import { rareTest, test } from "../support/matrix.ts";
import { Workstation } from "../support/workstation.ts";

setDefaultTimeout(60_000);

const routed = () =>
  new Workstation().settings({ dispatch: { notify_template: ["true"], timeout: "20s" } });

/** A process that never learns of its child's exit would wait for ever. */
const ignoring = (home: Workstation, line: string) =>
  home.sh(`timeout -s KILL 30 bash -c 'trap "" CHLD; PATH=$PWD/bin:$PATH; exec outbox ${line}'`);

test("enqueue --now delivers", async () => {
  using home = routed();
  expect(await ignoring(home, "enqueue --kind a --to b --now")).toMatchObject({ code: 0 });
  expect(home.row(1).status).toBe("delivered");
});

rareTest("run --once delivers", async () => {
  using home = routed();
  await home.enqueue({});
  await ignoring(home, "run --once");
  expect(home.row(1).status).toBe("delivered");
});

rareTest("inbox run records a success", async () => {
  using home = routed();
  await home.enqueue({});
  expect(await ignoring(home, "inbox run 1 -- true")).toMatchObject({ code: 0, stderr: "" });
  await home.runLine("inbox run 1 -- false");
});

rareTest("test reports a delivery", async () => {
  using home = routed();
  expect(await ignoring(home, "test b --kind a")).toMatchObject({ code: 0 });
});

rareTest("service cron --install writes the crontab", async () => {
  using home = routed();
  mkdirSync(home.file("bin"));
  writeFileSync(home.file("bin/crontab"), CRONTAB, { mode: 0o700 });
  expect(await ignoring(home, "service cron --install")).toMatchObject({ code: 0 });
  expect(home.lines("crontab.txt").join()).toContain("run --once");
});

rareTest("the job of exec does not inherit the ignored signal", async () => {
  using home = routed();
  const { stdout } = await ignoring(home, "exec -- grep SigIgn /proc/self/status");
  const ignored = BigInt(`0x${stdout.slice("SigIgn:".length).trim()}`);
  const SIGCHLD = 1n << 16n;
  expect(ignored & SIGCHLD).toBe(0n);
});
