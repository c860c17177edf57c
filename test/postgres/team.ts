/** A machine of a team, on which tests type command lines. */
import { expect } from "bun:test";
import type { Terminal } from "../../src/cli/terminal/io.ts";
import { hostClock } from "../../src/platform/host.ts";
import { inProcess } from "../support/in_process.ts";
import { sh, Workstation } from "../support/workstation.ts";

/** Notes the id of each message in `sent`. Rejects those to `bad`. */
export const DISPATCH = {
  notify_template: sh('[ "$OUTBOX_DELIVER_TO" != bad ] || exit 9; echo "$1" >> sent'),
  permanent_exit_codes: [9],
};

export const TERMINAL = { stdout: true, stderr: true, columns: 160 };

interface Typing {
  readonly code?: number;
  readonly env?: Readonly<Record<string, string>>;
  readonly stdin?: string;
  readonly terminal?: Partial<Terminal>;
}

export class Host extends Workstation {
  /** By how many seconds its clock is ahead of the server's. */
  aheadS = 0;

  /** Runs a line without quotes in this process. Checks its exit code, and returns all output. */
  async runLine(line: string, { code = 0, env = {}, ...streams }: Typing = {}): Promise<string> {
    const clock = { ...hostClock, now: () => hostClock.now() + this.aheadS };
    const result = await inProcess(line.split(" "), {
      cwd: this.home,
      env: this.env(env),
      clock,
      ...streams,
    });
    const text = `${result.stdout}${result.stderr}`.trimEnd();
    expect({ line, text, code: result.code }).toEqual({ line, text, code });
    return text;
  }

  /** Returns one field of each message, the oldest first. */
  async listField(field: string, flags = "--limit 0"): Promise<unknown[]> {
    const lines = (await this.runLine(`ls --oldest --json ${flags}`)).split("\n");
    return lines
      .filter((line) => line.startsWith("{"))
      .map((line) => (JSON.parse(line) as Record<string, unknown>)[field]);
  }
}
