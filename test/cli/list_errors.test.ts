/** `ls` shows why a message fails at every terminal width. */
import { expect, test } from "bun:test";
import { hostClock } from "../../src/platform/host.ts";
import { inProcess } from "./in_process.ts";
import { build, NOW, STATES } from "./states.ts";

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
