/** `enqueue` with a dedup key whose first message has ended. */
import { expect } from "bun:test";
import { ID } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";

const ASK = ["enqueue", "--kind", "backup", "--to", "me", "--dedup-key", "backup:today"];
const SAID = "outbox: .*message 1 .*dedup key.*";

/** Makes a workstation where the message with this dedup key has died. */
async function died(): Promise<Workstation> {
  const place = new Workstation().settings({
    dispatch: { notify_template: sh("exit 1"), max_attempts: 1 },
  });
  await place.runInProcess(ASK, { stdout: ID });
  await place.runInProcess(["run", "--once"], { stderr: /dead-lettered/ });
  return place;
}

test.concurrent(
  "every way to enqueue reports a dead-lettered duplicate, with the command that resends it",
  async () => {
    using place = await died();
    const [{ id } = {}] = await place.jsonInProcess(["ls"]);
    const stdout = `${String(id)}\n`;
    const stderr = new RegExp(`^${SAID} dead-lettered \\S+ ago; .*: outbox retry 1\n$`);
    await place.run(ASK, { stdout, stderr });
    await place.runInProcess([...ASK, "--json"], {
      stdout: /"outcome":"duplicate","status":"dead_letter"/,
      stderr,
    });
    await place.run([...ASK, "--now"], { stdout, stderr });
    await place.runInProcess(
      ["enqueue", "--batch", "-"],
      { stdout, stderr },
      { stdin: '{"kind":"backup","deliver_to":"me","dedup_key":"backup:today"}\n' },
    );
    const taken = new RegExp(
      `${stderr.source.slice(0, -1)}outbox: .*dedup key.* ${String(id)} \\(dead_letter\\); .*\n$`,
    );
    await place.run([...ASK, "--on-duplicate", "fail"], { code: 1, stderr: taken });
    await place.runInProcess([...ASK, "--on-duplicate", "fail", "--now"], {
      code: 1,
      stderr: taken,
    });
    expect(place.rows()).toHaveLength(1);
    // The command in the hint works.
    await place.run(["retry", "1"], { stdout: "1 message retried\n" });
    await place.run(ASK, { stdout });
  },
);

rareTest.concurrent(
  "a duplicate of a cancelled or expired message is reported too, and so is that of a heartbeat",
  async () => {
    using place = new Workstation().settings({ dispatch: { notify_template: ["/bin/true"] } });
    const late = [...ASK, "--expires-at", "2020-01-01"];
    await place.runInProcess(late, { stdout: ID, stderr: /expiry .*past/ });
    await place.runInProcess(["run", "--once"]);
    await place.run(late, { stdout: ID });
    const again = new RegExp(`^${SAID} expired .*; .*: outbox retry 1 --expires-in 2h\n$`);
    await place.run([...ASK, "--expires-in", "2h"], { stdout: ID, stderr: again });
    await place.run(["retry", "1", "--expires-in", "2h"], { stdout: "1 message retried\n" });

    const revive = ["revive", "seat-1", "seat-2", "--reset-epoch", "0"];
    await place.runInProcess(revive, { stdout: /./ });
    await place.runInProcess(["cancel", "3"], { stdout: /./ });
    await place.run(revive, {
      stdout: /./,
      stderr: /^outbox: .* message 3 .* cancelled .*; .*: outbox retry 3\n$/,
    });
  },
);

rareTest.concurrent(
  "on a terminal the command has its own line, and a delivered duplicate is reported too",
  async () => {
    using place = await died();
    const screen = async (): Promise<string> => {
      const { stdout } = await place.sh(`script -qec "outbox ${ASK.join(" ")}" /dev/null`);
      return stdout.replaceAll("\r\n", "\n");
    };
    expect(await screen()).toMatch(
      /^[0-9a-f]{32}\n.* message 1 .* dead-lettered \S+ ago\n {4}.+: {2}outbox retry 1\n$/,
    );
    place.settings({ dispatch: { notify_template: ["/bin/true"] } });
    await place.runInProcess(["retry", "1"], { stdout: /./ });
    await place.runInProcess(["run", "--once"]);
    expect(await screen()).toMatch(/^[0-9a-f]{32}\n.* message 1 .* delivered \S+ ago\n$/);
    await place.run(ASK, { stdout: ID });
  },
);
