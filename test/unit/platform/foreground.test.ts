/** The C library knows the foreground of a terminal as /proc does, which macOS lacks. */
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { Workstation } from "../../support/workstation.ts";

const pathOf = (name: string): string =>
  JSON.stringify(import.meta.resolve(`../../../src/platform/${name}.ts`));

/** Asks about itself, a child in its process group, one outside it, and one that has ended. */
const ASKER = `
  const { isInForegroundByLibc } = await import(${pathOf("foreground")});
  const { isInForegroundByProc } = await import(${pathOf("linux")});
  const children = [false, true].map((detached) => Bun.spawn(["cat"], { stdin: "pipe", detached }));
  const pids = [process, ...children, Bun.spawnSync(["true"])].map(({ pid }) => pid);
  const answers = [isInForegroundByLibc, isInForegroundByProc].map((ask) => pids.map(ask));
  await Bun.write("answers", JSON.stringify(answers));
  process.exit();`;

const TERMINAL = { terminal: { data: () => undefined } };

test.each([
  ["in the foreground", 'exec "$0" ask.js', TERMINAL, [true, true, false, null]],
  ["in the background", 'set -m; "$0" ask.js & wait', TERMINAL, [false, false, false, null]],
  ["without a terminal", 'exec "$0" ask.js', { detached: true }, [false, false, false, null]],
])("a process %s", async (_, line, session, expected) => {
  using home = new Workstation();
  writeFileSync(home.file("ask.js"), ASKER);
  const shell = Bun.spawn(["bash", "-c", line, process.execPath], { cwd: home.home, ...session });
  await shell.exited;
  shell.terminal?.close();
  expect(await Bun.file(home.file("answers")).json()).toEqual([expected, expected]);
});
