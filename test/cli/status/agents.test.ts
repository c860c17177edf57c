/** Each adapter adds the agents to the queue's report itself, so each is tried here. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { sh, until, Workstation } from "../../support/workstation.ts";
import { Looking } from "../../web/looking.ts";
import { startListening } from "../listening.ts";

const UNWATCHED = /Cannot watch the agents: .*broken tmux/;
const NEEDS_ATTENTION = 'outbox_needs_attention{source="default"} 1';

/** Watches agents through a stand-in for tmux, which always fails with this error. */
function watching(error: string): Workstation {
  const home = new Workstation();
  writeFileSync(home.file("tmux"), `#!/bin/sh\necho '${error}' >&2; exit 1`, { mode: 0o700 });
  const revival_ping = { notify_template: sh("exit 0"), env: { PATH: pathIn(home) } };
  return home.settings({
    run: { watch_agents: true },
    dispatch: { notify_template: sh("exit 0"), routes: { revival_ping } },
  });
}

const pathIn = (home: Workstation): string => `${home.home}:/usr/bin:/bin`;

test("agents that cannot be watched need attention in every report", async () => {
  using home = watching("broken tmux");
  await home.enqueue({});
  const runner = await startListening(home);
  await until(() => home.rows()[0]?.status === "delivered");

  expect(await home.runLine("status", { code: 1 })).toMatch(UNWATCHED);
  expect(await home.runLine("status --check", { code: 1 })).toMatch(UNWATCHED);
  expect(await home.runLine("status --json")).toMatch(UNWATCHED);
  expect(await home.runLine("status --prometheus")).toContain(NEEDS_ATTENTION);
  expect(await (await runner.get("/metrics")).text()).toContain(NEEDS_ATTENTION);
  expect(await new Looking(home).overview()).toMatchObject({
    state: "troubled",
    troubles: [{ why: expect.stringMatching(UNWATCHED) }],
  });
  await until(() => runner.readStderr().includes("broken tmux"));
});

test("before its first run, status says how to start the watcher", async () => {
  using home = watching("no server running");
  const status = (table: string): Promise<string> => {
    writeFileSync(home.file("crontab"), `#!/bin/sh\necho '${table}'`, { mode: 0o700 });
    return home.runLine("status", { code: 1, env: { PATH: pathIn(home) } });
  };

  expect(await status("")).toMatch(/To get started:\s+Start watching: +outbox service cron/);
  expect(await status(`* * * * * PATH=/bin HOME=${home.home} outbox run --once`)).toMatch(
    /cron job is installed, but has not run yet.*\s+Run it now: +outbox run --once\n/,
  );
});
