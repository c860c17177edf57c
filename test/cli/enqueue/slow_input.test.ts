/** `enqueue` behind a command that takes long. */
import { expect, test } from "bun:test";
import { runCommandLine } from "../../../src/cli/command_line.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { ioIn } from "../../support/in_process.ts";
import { Workstation } from "../../support/workstation.ts";

test.each(["--text-file", "--body-file", "--batch"])(
  "--expires-in counts from the end of %s",
  async (flag) => {
    using home = new Workstation();
    let now = 1_800_000_000;
    const io = ioIn({ cwd: home.home, env: home.env(), clock: { ...hostClock, now: () => now } });
    async function* stdin() {
      yield Buffer.from("{}\n");
      now += 7_200;
    }

    await runCommandLine(["enqueue", "--kind=k", "--to=me", "--expires-in=1h", flag, "-"], {
      ...io,
      stdin,
    });
    expect(home.row(1).expires_at).toBe(1_800_010_800);
  },
);
