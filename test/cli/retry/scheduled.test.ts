/** A retry by filter skips scheduled messages, and says how to include them. */
import { expect, test } from "bun:test";
import { Workstation } from "../../support/workstation.ts";

test("a retry that misses a reminder names the command that moves it", async () => {
  using home = new Workstation();
  await home.runLine("enqueue --kind note --to me --dedup-key tea --delay 20m");
  const [before] = await home.listField("next_attempt_at");

  const command = "retry --scheduled --dedup-key tea --delay 40m";
  await home.runInProcess("retry --dedup-key tea --delay 40m".split(" "), {
    stdout: "0 messages retried\n",
    stderr: `outbox: 1 matching message is scheduled for later; include it: outbox ${command}\n`,
  });
  await home.runLine(command);
  const [after] = await home.listField("next_attempt_at");
  expect(after).not.toBe(before);

  // These match no scheduled message, or mean the dead letters.
  for (const flags of [
    "--dedup-key coffee --delay 40m",
    "--to me",
    "--all --delay 1h",
    "--to me --status dead_letter --delay 1h",
  ])
    expect(await home.runLine(`retry ${flags}`)).not.toContain("--scheduled");
});
