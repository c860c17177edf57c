/** Pastes every command that `status`, `ls` and `show` suggest, each into a fresh copy of the state. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { hostClock } from "../../../src/platform/host.ts";
import { CRONTAB } from "../../docs/reader.ts";
import { inProcess } from "../../support/in_process.ts";
import type { Result } from "../../support/home.ts";
import type { Workstation } from "../../support/workstation.ts";
import { build, COMMAND, NOW, STATES } from "../states.ts";

setDefaultTimeout(60_000);

/** An editor that replaces the settings with valid ones. */
const EDITOR = `echo '${JSON.stringify({ dispatch: COMMAND })}' >`;

function type(place: Workstation, line: string): Promise<Result> {
  const args = (line.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replaceAll("'", ""));
  // A suggestion must not change the crontab of this machine.
  mkdirSync(place.file("bin"), { recursive: true });
  writeFileSync(place.file("bin/crontab"), CRONTAB, { mode: 0o700 });

  // `run` would not end by itself.
  return inProcess(line === "run" ? ["run", "--once"] : args, {
    cwd: place.home,
    env: place.env({ EDITOR, PATH: `${place.file("bin")}:/usr/bin:/bin` }),
    terminal: { stdout: true, stderr: true },
    clock: { ...hostClock, now: () => NOW },
  });
}

const SCREENS = [
  ...["no-command", "circuit", "key", "held", "dead", "typo"].map((name) => [
    `status-${name}`,
    "status",
  ]),
  ["ls-no-runner", "ls"],
  ["ls-empty", "ls"],
  ["ls-no-match", "ls --to seat5"],
  ["ls-mix", "show 2840"],
  ["show-circuit", "show 2871"],
  ["show-unacknowledged", "show 2873"],
  ["show-dead", "show 2412"],
  ["show-killed", "show 2870"],
];

test.each(SCREENS)("in %s, every command that %s suggests works", async (state, screen) => {
  using place = await build(STATES[state], NOW);
  const { stdout, stderr } = await type(place, screen);
  const suggested = [...(stdout + stderr).matchAll(/: {2,}outbox (.*?)(?: \| less)?$/gm)];
  expect(suggested).not.toBeEmpty();
  for (const [, line = ""] of suggested) {
    using copy = await build(STATES[state], NOW);
    const before = copy.rows();
    const result = await type(copy, line);
    expect({ line, ...result }).toEqual({ line, ...result, code: 0 });
    if (/^(?:retry|cancel|ack|run|resume)\b/.test(line))
      expect([line, copy.rows()]).not.toEqual([line, before]);
  }
});

test("a command that ls suggests uses the same database", async () => {
  using place = await build({ scene: null }, NOW);
  await type(place, "enqueue --kind k --to seat-5 --db other.db");
  const { stderr } = await type(place, "ls --to seat5 --db other.db");
  const [, line = ""] = /: {2,}outbox (.*)/.exec(stderr) ?? [];
  expect((await type(place, line)).stdout).toContain("seat-5");
});
