/** `ls` and `show` say why a message fails. */
import { expect, test } from "bun:test";
import { hostClock } from "../../../src/platform/host.ts";
import { inProcess } from "../../support/in_process.ts";
import { Workstation } from "../../support/workstation.ts";
import { build, NOW, STATES } from "../states.ts";

test("the last error appears once, and no line wraps", async () => {
  using place = await build(STATES["ls-mix"], NOW);
  for (const columns of [60, 80, 81, 100, 125, 140, 160, 240]) {
    const { stdout } = await inProcess(["ls", "--limit", "12"], {
      cwd: place.home,
      env: place.env(),
      terminal: { stdout: true, stderr: false, columns, rows: 24, color: false },
      clock: { ...hostClock, now: () => NOW },
    });
    expect(stdout.split("500 Internal Server Error"), stdout).toHaveLength(2);
    expect(stdout.split("\n").filter((line) => Bun.stringWidth(line) > columns)).toEqual([]);
  }
}, 60_000);

test("show summarizes a stack trace in one field and prints it whole under the attempt", async () => {
  const trace = 'Traceback (most recent call last):\n  File "a.py", line 1\nValueError: no seat';
  using place = new Workstation().settings({
    dispatch: { notify_template: ["sh", "-c", 'echo "$0" >&2; exit 1', trace] },
  });
  await place.enqueue({});
  await inProcess(["run", "--once"], { cwd: place.home, env: place.env() });
  const shown = await place.runInProcess(["show", "1"], { stdout: /./ });
  expect(shown).toMatch(/last error +ValueError: no seat/);
  for (const line of trace.split("\n")) expect(shown).toContain(`| ${line}\n`);
});
