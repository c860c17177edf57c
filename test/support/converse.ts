/** Answers a program on a terminal. A shell there shows READY, and has the executable in $OUTBOX. */
import { BINARY } from "./home.ts";
import { until, type Workstation } from "./workstation.ts";

export const [READY, ASKED] = ["ready> ", "(not shown): "];

/** Types each answer after its cue has appeared once more, and returns the screen. */
export async function converse(
  home: Workstation,
  argv: readonly string[],
  steps: readonly (readonly [cue: string, keys: string])[],
) {
  let [screen, read] = ["", 0];
  const closed = Promise.withResolvers<void>();
  await using child = Bun.spawn([...argv], {
    cwd: home.home,
    env: { ...home.env(), PS1: READY, OUTBOX: BINARY },
    terminal: {
      data: (_, bytes) => void (screen += Buffer.from(bytes).toString()),
      exit: () => closed.resolve(),
    },
  });
  try {
    for (const [cue, keys] of steps) {
      await until(() => screen.includes(cue, read));
      read = screen.indexOf(cue, read) + cue.length;
      child.terminal?.write(keys);
    }
    const [code] = await Promise.all([child.exited, closed.promise]);
    return { code, screen };
  } finally {
    child.terminal?.close();
  }
}
