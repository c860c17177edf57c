/** What /proc tells of processes. */
import { expect, test } from "bun:test";
import { hasOnlyZombies } from "../../../src/platform/linux.ts";
import { groupLives } from "../../../src/transport/command/group.ts";

test("only a process group that consists of zombies counts as one", async () => {
  // `sleep` takes the place of the shell, and never asks for the child that the shell has begun.
  await using parent = Bun.spawn(["sh", "-c", "setsid sleep 0.3 & echo $!; exec sleep 9"], {
    stdout: "pipe",
  });
  const reader = parent.stdout.getReader();
  const group = Number(new TextDecoder().decode((await reader.read()).value));
  while (!groupLives(group)) await Bun.sleep(5);
  // Other systems cannot tell.
  if (process.platform === "linux") while (!hasOnlyZombies(group)) await Bun.sleep(5);
  else expect(hasOnlyZombies(group)).toBe(false);
  expect(groupLives(group)).toBe(true);
  const living = Bun.spawn(["sleep", "9"], { detached: true });
  expect(hasOnlyZombies(living.pid)).toBe(false);
  living.kill();
});
