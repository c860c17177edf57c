/** The hour's second alert, when a sleeping machine sends it days later. */
import { expect, test } from "bun:test";
import { Workstation } from "../../support/workstation.ts";

const HOUR_S = 3_600;

test.each([
  ["expired", "--delay 2h --expires-in 3h"],
  ["dead_letter", "--delay 2h"],
])("its command lists the %s messages of that hour in any time zone", async (_, flags) => {
  using home = new Workstation().settings({
    alerts: { to: "me", on: ["dead_letter", "expired"] },
    dispatch: {
      notify_template: ["false"],
      permanent_exit_codes: [1],
      routes: { dead_letter: { notify_template: ["sh", "-c", "awk 1 >> alerts"], stdin: "text" } },
    },
  });
  const loseMessages = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n += 1) await home.runLine(`enqueue --kind note --to me ${flags}`);
    home.aheadS += 8 * HOUR_S;
    await home.runLine("run --once");
  };

  // Begin at ten past an hour, so that the losses of one run share their hour.
  home.aheadS = HOUR_S - ((Date.now() / 1_000) % HOUR_S) + 600;
  await loseMessages(3);
  home.aheadS += 72 * HOUR_S;
  await loseMessages(1);

  const [, command] = /List them: outbox (.*)/.exec(home.lines("alerts").join("\n")) ?? [];
  for (const TZ of ["UTC", "Pacific/Kiritimati", "America/St_Johns"]) {
    const listed = await home.runLine(`${command} --json`, { env: { TZ } });
    expect(listed.match(/(?<="seq":)\d+/g)?.toSorted()).toEqual(["1", "2", "3"]);
  }
});
