/** Repeating `config route` leaves the route of an earlier release as it is. */
import { expect, test } from "bun:test";
import { Workstation } from "../support/workstation.ts";
import { buildRelease } from "./releases.ts";

/** The first release with the command. */
const RELEASE = "aa1a355a";

test.each([
  ["ntfy", "ntfy.example/builds"],
  ["ntfy", "http://me:50%off@ntfy.example/t?priority=5"],
  ["slack", "slack.example/services/T/B/x"],
  ["slack", "slack.example/triggers/T/1/x"],
  ["discord", "discord.example/api/webhooks/1/x"],
  ["teams", "teams.example/workflows/1/invoke?sp=%2Frun&sig=x"],
  ["telegram", "telegram.example/bot1:x\n5"],
  ["telegram", "telegram.example/bot1:x/sendMessage?chat_id=5&text=a%20b&message_thread_id=7\n5"],
  ["pushover", "token\nuser"],
])("repeating config route %s with %j changes nothing", async (service, values) => {
  const old = `${await buildRelease(RELEASE)}/dist/outbox`;
  for (const flags of ["", "--kind k"]) {
    using home = new Workstation();
    const connect = (program: string) =>
      home.sh(`echo '${values}' | '${program}' config route ${service} ${flags}`);
    const files = () => home.sh("grep -r --exclude=.gitignore '' .config | sort");
    expect(await connect(old)).toMatchObject({ code: 0 });

    const before = await files();
    const stdout = expect.stringContaining("already sends");
    expect(await connect("outbox")).toMatchObject({ code: 0, stdout });
    expect(await files()).toEqual(before);
  }
});

test("a repeat says what Slack's earlier route lacks, and --force updates it", async () => {
  using home = new Workstation();
  const line = "config route slack https://slack.example/services/T/B/x";
  const old = `${await buildRelease(RELEASE)}/dist/outbox`;
  expect(await home.sh(`'${old}' ${line}`)).toMatchObject({ code: 0 });

  expect(await home.runLine(line)).toContain("shows only the kind of each message");
  await home.runLine(`${line} --force`);
  expect(await home.runLine(line)).not.toContain("--force");
  expect(await Bun.file(home.settingsFile).text()).toContain("{slack_summary}");
});
