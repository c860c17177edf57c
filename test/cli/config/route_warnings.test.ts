/** `config route` says what would lose a message or expose a secret. */
import { describe, expect } from "bun:test";
import { writeFileSync } from "node:fs";
import { CRONTAB } from "../../docs/reader.ts";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { until, Workstation } from "../../support/workstation.ts";

const NTFY = "config route ntfy https://ntfy.example/SECRET";

async function warnings(home: Workstation, line: string): Promise<string> {
  const output = await home.runLine(line);
  expect(output).not.toContain("SECRET");
  return output.match(/^outbox: .*/gm)?.join("\n") ?? "";
}

test.each([
  ["/triggers/T1/2/SECRET", /workflow.*body: \{ text: "\[\{title\}\] \{text\}" \}/],
  ["/workflows/T1/A1/2/SECRET", /workflow.*body: /],
  ["/hooks/SECRET", /Mattermost.*body: \{ text: "\[\{title\}\] \{text\}" \}/],
  ["/chat/hooks/SECRET/", /Mattermost/],
  ["/services/T1/B1/SECRET", /^$/],
  ["/hooks/services/T1/B1/SECRET", /^$/],
])("the Slack URL %s gets the warning %p", async (path, warning) => {
  using home = new Workstation();
  expect(await warnings(home, `config route slack hooks.example${path}`)).toMatch(warning);
});

test("an ntfy token without its colon gets a warning that does not quote it", async () => {
  using home = new Workstation();
  const route = (login: string) =>
    warnings(home, `config route ntfy https://${login}@ntfy.example/builds --force`);
  expect(await route("tk_SECRET")).toMatch(/sent as a user name.*colon before the token/);
  expect(await route("tk_SECRET:")).toContain("colon before the token");
  expect(await route(":tk_SECRET")).not.toContain("token");
  expect(await route("tk_user:SECRET")).not.toContain("token");
});

test("Telegram's parse_mode gets a warning, and a new token none about the body", async () => {
  using home = new Workstation();
  const route = (rest: string) =>
    home.runLine(`config route telegram a.example/bot1:${rest}`, { stdin: "5" });
  expect(await route("a/sendMessage?parse_mode=HTML")).toMatch(/markup.*without parse_mode/);
  expect(await route("b --force")).not.toMatch(/markup|http\.body/);
});

test("a route for alerts says how to turn them on only if they are not on by default", async () => {
  using home = new Workstation();
  await home.runLine("init");
  expect(await home.runLine(`${NTFY} --kind dead_letter`)).not.toContain("alerts.to");
  home.settings({ defaults: { to: "team" } });
  expect(await home.runLine(`${NTFY} --kind dead_letter`)).toMatch(/set alerts.to.*config edit/);
});

test("a first setup has the same alerts before and after that of the agents", async () => {
  using home = new Workstation();
  await home.runLine(NTFY);
  expect(await home.runLine("config show")).toMatch(/alerts\.on .*dead_letter.*expired/);
});

describe("if other routes share the pace that Teams would change", () => {
  const TEAMS = "config route teams a.example/workflows/1?sig=SECRET --force";
  const cat = { notify_template: ["cat"] };
  const sharing = (pace: string) => ({ dispatch: { pace, ...cat, routes: { a: cat, b: cat } } });

  rareTest("a pace that the webhook accepts stays, with a warning", async () => {
    using home = new Workstation().settings(sharing("1s"));
    for (const line of [TEAMS, TEAMS, TEAMS.replace("SECRET", "SECRET2")])
      expect(await warnings(home, line)).toMatch(/may exceed.*set pace: 12s in the settings$/m);
    expect(await home.runLine("config show")).toMatch(/dispatch\.pace +1s/);
  });

  test("a faster pace is refused, with the lines to merge", async () => {
    using home = new Workstation().settings(sharing("999ms"));
    const expected = { code: 1, stdout: /pace: 12s/, stderr: /several routes share/ };
    await home.runInProcess(TEAMS.split(" "), expected);
  });
});

describe("--force names what it drops or loosens", () => {
  const http = {
    url: "https://me:SECRET@old.example/t?priority=5&SECRET",
    headers: { Authorization: "Bearer SECRET", title: "{title}" },
    body: "text",
    max_text: 100,
    expect: { ok: true },
  };

  rareTest.each([
    ["", { pace: "1m", http }],
    [" --kind k", { routes: { k: { pace: "1m", http } } }],
  ])("with the flags %j", async (flags, dispatch) => {
    using home = new Workstation().settings({ dispatch });
    expect((await warnings(home, `${NTFY} --force${flags}`)).split("\n")).toEqual([
      "outbox: --force dropped http.headers.Authorization, http.expect, the URL's login, the URL's parameter priority",
      "outbox: --force replaced http.max_text",
      "outbox: --force loosened the rate limit (pace) from 1m to 5s",
    ]);
  });

  test("such as a command and its pace", async () => {
    using home = new Workstation().settings({ dispatch: { pace: "2s", notify_template: ["cat"] } });
    const line = "config route discord a.example/api/webhooks/1/SECRET --force";
    expect(await warnings(home, line)).toMatch(/dropped notify_template\n.*from 2s to none$/);
  });

  rareTest("and nothing if only the example command or the URL is replaced", async () => {
    using home = new Workstation();
    expect(await warnings(home, `${NTFY} --force`)).toBe("");
    expect(await warnings(home, `${NTFY}2 --force`)).not.toContain("--force");
  });
});

rareTest.each(["SQLite", "PostgreSQL"])(
  "cron is named only without a runner, on %s",
  async (engine) => {
    await using schema = engine === "SQLite" ? null : await reusedSchema();
    using home = new Workstation().settings({ database: schema?.address });
    writeFileSync(home.file("crontab"), CRONTAB, { mode: 0o700 });
    const env = { PATH: `${home.home}:/usr/bin:/bin` };
    const namesCron = async () =>
      (await home.runLine(NTFY, { env })).includes("outbox service cron --install\n");
    expect(await namesCron()).toBe(true);

    await home.runUnchecked(["service", "cron", "--install"], { env });
    expect(await namesCron()).toBe(false);
    await home.runUnchecked(["service", "cron", "--uninstall"], { env });
    expect(await namesCron()).toBe(true);

    const runner = home.background("run");
    await until(async () => !(await namesCron()));
    runner.kill("SIGTERM");
    await runner.exited;
    expect(await namesCron()).toBe(true);
  },
);
