/** `config route` takes a service's values, and saves its recipe and its secrets. */
import { describe, expect } from "bun:test";
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { withFilesSaved } from "../../../src/app/setup/secret_files.ts";
import { hostClock } from "../../../src/platform/host.ts";
import { loadSettings } from "../../../src/settings/mistakes.ts";
import { RECIPES } from "../../../src/settings/recipes.ts";
import { hasExampleRoute } from "../../../src/settings/skeleton.ts";
import { sampleOf, SAMPLES } from "../../recipes/services.ts";
import { inProcess } from "../../support/in_process.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";

const LOCK = `${import.meta.dir}/../../../src/app/setup/settings_lock.ts`;
const NAMES = RECIPES.map(({ name }) => name);
const NTFY = "config route ntfy https://ntfy.example/SECRET";
/** What `config check` says of a first setup, whose alerts share its only route. */
const CHECKED = /^\S+: ok\n.*alerts are sent to your only URL.*$/;
const path = (home: Workstation, name: string): string => home.file(`.config/outbox/${name}`);
const read = (home: Workstation, name: string): string => readFileSync(path(home, name), "utf8");
const settingsOf = (home: Workstation) =>
  loadSettings({ env: home.env(), uid: process.getuid?.() ?? 0 }).settings;

function everyFile(home: Workstation): Record<string, string> {
  return Object.fromEntries(readdirSync(path(home, "")).map((name) => [name, read(home, name)]));
}

test("without arguments, it lists the services and what each needs", async () => {
  using home = new Workstation();
  expect(await home.runLine("config route")).toMatch(/^telegram +bot token, then chat ID$/m);
  const listed = await home.jsonInProcess(["config", "route"]);
  expect(listed.map(({ service }) => service)).toEqual(NAMES);
  // Each service has a sample, and none has been dropped from the recipes.
  for (const name of NAMES) sampleOf(name);
  expect(NAMES.toSorted()).toEqual(Object.keys(SAMPLES).toSorted());
  expect(readdirSync(home.home)).toEqual([]);
});

test("it creates valid settings, keeps the secret private, and names the test", async () => {
  using home = new Workstation();
  const output = await home.runLine(NTFY);
  expect(output).toEndWith("Send a test message with: outbox test me");
  expect(output + read(home, "settings.yaml")).not.toContain("SECRET");
  expect(read(home, "ntfy.url")).toBe("https://ntfy.example/SECRET\n");
  expect(statSync(path(home, "ntfy.url")).mode & 0o777).toBe(0o600);
  expect(await home.runLine("config check")).toMatch(CHECKED);
  expect(hasExampleRoute(settingsOf(home).dispatch.default)).toBe(false);
  expect(existsSync(home.database)).toBe(false);
});

test("--kind leaves the default route alone, and the test names the kind and the file", async () => {
  using home = new Workstation();
  const [result] = await home.jsonInProcess([...NTFY.split(" "), "--kind", "deploy"]);
  expect(result).toEqual({
    file: home.settingsFile,
    outcome: "created",
    service: "ntfy",
    kind: "deploy",
    secret_files: [path(home, "ntfy-deploy.url")],
    test: "outbox test me --kind deploy",
  });
  expect(hasExampleRoute(settingsOf(home).dispatch.default)).toBe(true);
  expect(await home.runLine(`${NTFY} --config new.yaml`)).toEndWith("test me --config new.yaml");
  expect(existsSync(home.file("ntfy.url"))).toBe(true);
});

describe("a URL is taken as the service gives it", () => {
  const HOOK = "webhooks/12/a-B_c";
  const FLOW =
    "https://a.example/powerautomate/automations/direct/workflows/1f/triggers/manual/paths/invoke?api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig=a-B_c";
  rareTest.each([
    ["ntfy", "ntfy.example/my_topic", "https://ntfy.example/my_topic"],
    ["ntfy", " http://u:p@nas:8080/t/ ", "http://u:p@nas:8080/t"],
    ["ntfy", "https://a.example/t?auth=QQ", "https://a.example/t?auth=QQ"],
    ["slack", "https://a.example/services/T/B/x", "https://a.example/services/T/B/x"],
    ["discord", `https://a.example/api/${HOOK}`, `https://a.example/api/v10/${HOOK}?wait=true`],
    [
      "discord",
      `https://a.example/api/v9/${HOOK}?thread_id=7&wait=false`,
      `https://a.example/api/v10/${HOOK}?thread_id=7&wait=true`,
    ],
    ["teams", FLOW.replace(".example", ".example:443"), FLOW],
    ["ntfy", ":tk_a@a.example/t", "https://:tk_a@a.example/t"],
    ["ntfy", "me:pw@a.example/t", "https://me:pw@a.example/t"],
    ...[
      "https://a.example/topic7",
      "https://a.example/@ann/t",
      "https://a.example:8443/ntfy/t?email=ann@mail.example&click=https://b.example/@ann/1",
    ].map((url) => ["ntfy", url, url]),
    ["ntfy", "https://me:p@ss%2Fw@a.example/t", "https://me:p%40ss%2Fw@a.example/t"],
    ["teams", "https://a.example:8443/webhookb2/a@b/c", "https://a.example:8443/webhookb2/a@b/c"],
    ["telegram", "12:a-B", "https://api.telegram.org/bot12:a-B/sendMessage"],
    ["telegram", "https://a.example/bot12:a/", "https://a.example/bot12:a/sendMessage"],
    ["telegram", "https://a.example/bot12:a/getUpdates", "https://a.example/bot12:a/sendMessage"],
    [
      "telegram",
      "https://a.example/bot12:a/sendMessage?chat_id=5&text=test",
      "https://a.example/bot12:a/sendMessage",
    ],
    [
      "telegram",
      "https://a.example/bot12:a/sendMessage?text=a&message_thread_id=7&chat_id=5&text=",
      "https://a.example/bot12:a/sendMessage?message_thread_id=7",
    ],
  ])("%s %s", async (service, given, saved) => {
    using home = new Workstation();
    await home.runInProcess(["config", "route", service, given], { stdout: /./ }, { stdin: "5" });
    expect(read(home, `${service}.url`)).toBe(`${saved}\n`);
  });
});

test("a script passes the values on stdin, one per line", async () => {
  using home = new Workstation();
  await home.runLine("config route pushover", { stdin: "\ufeffapp1\r\n\r\nuser1\r\n" });
  expect(everyFile(home)).toMatchObject({
    "pushover.url": "https://api.pushover.net/1/messages.json\n",
    "pushover.token": "app1\n",
    "pushover.user": "user1\n",
  });
});

rareTest.each([
  ["ntfy https://SECRET.example", "", 65, "invalid topic URL for ntfy; use the server and"],
  ["ntfy ntfy://SECRET", "", 65, "invalid topic URL"],
  ["ntfy http://me:a#SECRET@a.example/t", "", 65, "write it as %23"],
  ["ntfy http://me:12#SECRET@a.example/t", "", 65, "write it as %23"],
  ["ntfy me:a#SECRET@a.example/t", "", 65, "write it as %23"],
  ["ntfy me:12#SECRET@a.example/t", "", 65, "write it as %23"],
  ["ntfy http://me:a\\SECRET@a.example/t", "", 65, "write it as %5C"],
  ["slack http://me:a/SECRET@a.example/t", "", 65, "write it as %2F"],
  ...["2024/SECRET", "/SECRET", "p@s/SECRET@x", "p@s/w?SECRET", "p@s/w#SECRET", "p@s\\SECRET"].map(
    (password) => [`ntfy https://me:${password}@a.example/t`, "", 65, "%2F"],
  ),
  ["ntfy", "me:p@ss/SECRET@a.example/t", 65, "write / as %2F"],
  ["ntfy", "ntfy.example/TOPIC/", 65, "a random topic"],
  ["ntfy ntfy.example/topic --force", "", 65, "a random topic"],
  ["ntfy http://a.example:80/@SECRET", "", 65, "use the server and"],
  ["slack xoxb-SECRET", "", 65, "invalid incoming webhook URL"],
  ["discord https://a.example/channels/1/SECRET", "", 65, "invalid webhook URL"],
  ["teams https://a.example/workflows/SECRET/invoke?api-version=1", "", 65, "in quotes"],
  ["telegram", "1:SECRET\nSECRET\n", 65, "invalid chat ID"],
  ["telegram", "1:SECRET\n", 2, "needs the bot token, then chat ID, but stdin has 1 line"],
  ["telegram 1:SECRET", "1:SECRET\n5\n", 2, "needs the chat ID, but stdin has 2 lines"],
  ["pushover SECRET", "", 65, "give the token and the key"],
  ["slack", "", 2, "pass one value per line"],
  ["https://a.example/SECRET", "", 2, `unknown SERVICE [hidden]; use one of ${NAMES.join(", ")}`],
  ["slak https://a.example/SECRET", "", 2, "did you mean slack?"],
  ["slack https://a.example/SECRET --frce", "", 2, "did you mean --force?"],
  ["telegram 1:SECRET 2:SECRET", "", 2, "unexpected argument [hidden]"],
  ["--kind k", "", 2, "requires SERVICE"],
])("config route %s with %j saves and repeats nothing", async (line, stdin, code, error) => {
  using home = new Workstation();
  const output = await home.runLine(`config route ${line}`, { code, stdin });
  expect(output).toContain(error);
  expect(output).not.toContain("SECRET");
  expect(readdirSync(home.home)).toEqual([]);
});

test("the manual's TOPIC is refused, with a random topic to use instead", async () => {
  using home = new Workstation();
  const line = "config route ntfy https://:SECRET@ntfy.example/TOPIC?priority=5";
  const offered = async () => {
    const output = await home.runLine(line, { code: 65 });
    expect(output).not.toContain("SECRET");
    return /[\da-f]{32}/.exec(output)?.[0] ?? "";
  };
  const topic = await offered();
  expect(topic).not.toBe(await offered());
  expect(readdirSync(home.home)).toEqual([]);
  await home.runLine(line.replace("TOPIC", topic));
});

test("a password that would move the host of ntfy into the path is refused", async () => {
  using home = new Workstation();
  const line = "config route ntfy https://ann:p@ss/SECRET@ntfy.example/builds";
  const output = await home.runLine(line, { code: 65 });
  expect(output).toContain("write / as %2F");
  expect(output).not.toContain("SECRET");

  await home.runLine(line.replace("ss/", "ss%2F"));
  expect(new URL(read(home, "ntfy.url")).host).toBe("ntfy.example");
});

test("the other subcommands take no service and no kind", async () => {
  using home = new Workstation();
  expect(await home.runLine("config check ntfy", { code: 2 })).toContain('argument "ntfy"');
  expect(await home.runLine("config show --kind k", { code: 2 })).toContain("only applies");
});

describe("an existing route", () => {
  rareTest.each([
    [{ notify_template: sh("exit 0") }, ""],
    [{ routes: { k: { notify_template: sh("exit 0") } } }, " --kind k"],
    [{ routes: { k: null } }, " --kind k"],
  ])("%j needs --force, before any value is asked for", async (dispatch, flags) => {
    using home = new Workstation().settings({ dispatch });
    const before = everyFile(home);
    expect(await home.runLine(`config route ntfy${flags}`, { code: 1 })).toContain("add --force");
    expect(everyFile(home)).toEqual(before);
    await home.runLine(`${NTFY}${flags} --force`);
    const after = settingsOf(home).dispatch;
    expect((after.routes.get("k") ?? after.default).http).toBeDefined();
  });

  test("a repeat changes nothing, and a new URL needs --force", async () => {
    using home = new Workstation();
    await home.runLine(NTFY);
    const before = everyFile(home);
    expect(await home.runLine(NTFY)).toContain("already sends to ntfy");
    await home.runLine(`${NTFY}2`, { code: 1 });
    expect(everyFile(home)).toEqual(before);
    await home.runLine(`${NTFY}2 --force`);
    expect(await home.runLine("config show")).toMatch(/dispatch\.http\.url +file \S+ntfy-2\.url/);
    expect(read(home, "ntfy-2.url")).toBe("https://ntfy.example/SECRET2\n");
  });

  rareTest("a repeat keeps a looser pace, which only --force corrects", async () => {
    using home = new Workstation();
    const line = "config route teams a.example/workflows/1?sig=SECRET";
    await home.runLine(line);
    home.settingsText(read(home, "settings.yaml").replace("pace: 12s", "pace: 1s"));
    const before = everyFile(home);
    expect(await home.runLine(line)).toMatch(/already sends[^]*pace: 12s.*--force/);
    expect(everyFile(home)).toEqual(before);
    await home.runLine(`${line} --force`);
    expect(settingsOf(home).dispatch.pace).toBe(12_000);
  });

  rareTest("a repeat keeps Telegram's saved parameters, which only --force drops", async () => {
    using home = new Workstation();
    const url = "https://a.example/bot1:a/sendMessage?chat_id=5&text=test";
    const run = (flags = "") =>
      home.runLine(`config route telegram ${url}${flags}`, { stdin: "5" });
    await run();
    expect(await run()).not.toContain("--force");
    writeFileSync(path(home, "telegram.url"), `${url}\n`);
    const before = everyFile(home);
    expect(await run()).toMatch(/already sends[^]*chat_id and text.*--force/);
    expect(everyFile(home)).toEqual(before);
    await run(" --force");
    expect(read(home, "telegram-2.url")).toEndWith("/sendMessage\n");
  });

  test("the same URL needs --force if the route's request was edited", async () => {
    using home = new Workstation();
    await home.runLine(NTFY);
    home.settingsText(read(home, "settings.yaml").replace("4095B", "900B"));
    await home.runLine(NTFY, { code: 1 });
  });

  test("a new URL of the same service keeps a stricter pace", async () => {
    using home = new Workstation();
    await home.runLine(NTFY);
    writeFileSync(home.settingsFile, read(home, "settings.yaml").replace("pace: 5s", "pace: 9s"));
    await home.runLine(NTFY);
    await home.runLine(`${NTFY}2 --force`);
    expect(settingsOf(home).dispatch.pace).toBe(9_000);
  });

  rareTest.each(["init", "--version"])(
    "parallel commands after %s keep all routes",
    async (first) => {
      using home = new Workstation();
      await home.runLine(first);
      const kinds = ["a", "b", "c"];
      const run = (kind: string) => home.runUnchecked([...NTFY.split(" "), "--kind", kind]);
      const results = await Promise.all(kinds.map(run));
      expect(results.map(({ code }) => code)).toEqual([0, 0, 0]);
      expect([...settingsOf(home).dispatch.routes.keys()].toSorted()).toEqual(kinds);
    },
  );

  rareTest("init --add waits for another edit, whose lock ends with its process", async () => {
    using home = new Workstation();
    await home.runLine("init");
    const script = `
      import { lockSettings } from ${JSON.stringify(LOCK)};
      await lockSettings(${JSON.stringify(home.settingsFile)}, { sleep: Bun.sleep });
      console.log("locked");
      setInterval(() => {}, 1000);`;
    await using holder = Bun.spawn([process.execPath, "-e", script]);
    await holder.stdout.getReader().read();
    const before = read(home, "settings.yaml");
    const clock = { ...hostClock, sleep: async () => {} };
    for (const line of [NTFY, "init --agents --add"]) {
      const result = await inProcess(line.split(" "), { cwd: home.home, env: home.env(), clock });
      expect(result).toMatchObject({ code: 1, stderr: expect.stringContaining("another command") });
    }
    expect(read(home, "settings.yaml")).toBe(before);
    holder.kill("SIGKILL");
    await holder.exited;
    await home.runLine(NTFY);
    expect(Object.keys(everyFile(home)).filter((name) => name.includes("lock"))).toEqual([]);
  });

  test("the pings that init prints do not inherit its pace", async () => {
    using home = new Workstation();
    await home.runLine(NTFY);
    expect(await home.runLine("init --agents")).toContain("\n      pace: 0s");
  });
});

describe("secret files", () => {
  const via = { http: { url: { file: "ntfy.url" } } };

  rareTest("two settings files do not share one", async () => {
    using home = new Workstation();
    for (const name of ["a", "b"]) await home.runLine(`${NTFY} --config ${name}.yaml`);
    await home.runLine(`${NTFY}2 --config b.yaml --force`);
    expect(home.lines("ntfy.url")).toEqual(["https://ntfy.example/SECRET"]);
  });

  test("a copy of the settings does not change the secret of the original", async () => {
    using home = new Workstation();
    await home.runLine(NTFY);
    writeFileSync(path(home, "copy.yaml"), read(home, "settings.yaml"), { mode: 0o600 });
    const output = await home.runLine(`${NTFY}2 --config ${path(home, "copy.yaml")} --force`);
    expect(read(home, "ntfy.url")).toBe("https://ntfy.example/SECRET\n");
    expect(output).toContain(`no longer reads ${path(home, "ntfy.url")}`);
  });

  test("a file that another route still reads is not offered for deletion", async () => {
    using home = new Workstation().settings({ dispatch: { ...via, routes: { k: via } } });
    writeFileSync(path(home, "ntfy.url"), "https://old.example/old\n", { mode: 0o600 });
    expect(await home.runLine(`${NTFY} --force`)).not.toContain("delete");
  });

  const SAME = "https://ntfy.example/SECRET\n";

  // Each row fails exactly one of the conditions for using a file.
  rareTest.each([
    ["has another value", via, "https://old.example/old\n", 0o600],
    ["the route does not read", {}, SAME, 0o600],
    ["others can read", via, SAME, 0o644],
    ["another route is missing too", { ...via, routes: { k: via } }, undefined, 0],
  ])("a file that %s is neither used nor written", async (_, dispatch, content, mode) => {
    using home = new Workstation().settings({ dispatch });
    if (content !== undefined) {
      writeFileSync(path(home, "ntfy.url"), content);
      chmodSync(path(home, "ntfy.url"), mode);
    }
    await home.runLine(`${NTFY} --force`);
    expect(everyFile(home)["ntfy.url"]).toBe(content);
    expect(read(home, "ntfy-2.url")).toBe(SAME);
    expect(await home.runLine("config show")).toMatch(/dispatch\.http\.url +file \S+ntfy-2\.url/);
  });

  rareTest("a corrected route keeps its file name after the old file is deleted", async () => {
    using home = new Workstation();
    await home.runLine(`${NTFY}typo`);
    await home.runLine(`${NTFY} --force`);
    rmSync(path(home, "ntfy.url"));
    const before = everyFile(home);
    for (const line of [NTFY, `${NTFY} --force`])
      expect(await home.runLine(line)).toContain("already sends");

    rmSync(path(home, "ntfy-2.url"));
    await home.runLine(`${NTFY} --force`);
    expect(everyFile(home)).toEqual(before);
  });

  test("a missing file of another service does not lend its name", async () => {
    using home = new Workstation().settings({ dispatch: via });
    const output = await home.runLine("config route slack a.example/services/x --force");
    expect(output).toContain(`is in ${path(home, "slack.url")}`);
  });

  test("linked settings stay linked and keep their mode, and get no secret beside them", async () => {
    using home = new Workstation();
    await home.runLine("init");
    mkdirSync(home.file("dotfiles"), { mode: 0o700 });
    const target = home.file("dotfiles/outbox.yaml");
    renameSync(home.settingsFile, target);
    chmodSync(target, 0o640);
    symlinkSync(target, home.settingsFile);
    await home.runLine(NTFY);
    expect(lstatSync(home.settingsFile).isSymbolicLink()).toBe(true);
    expect(statSync(target).mode & 0o777).toBe(0o640);
    expect(readdirSync(home.file("dotfiles"))).toEqual(["outbox.yaml"]);
    expect(readFileSync(target, "utf8")).toContain('{ file: "~/.config/outbox/ntfy.url" }');
    expect(await home.runLine("config check")).toMatch(CHECKED);
    expect(await home.runLine(NTFY)).toContain("already");
  });

  test("are as before if the settings cannot be saved", () => {
    using home = new Workstation().settings({});
    writeFileSync(path(home, "a"), "old\n");
    const before = everyFile(home);
    const files = [
      { path: path(home, "a"), value: "old", isSaved: true },
      { path: path(home, "b"), value: "new", isSaved: false },
    ];
    const fail = (): never => {
      throw new Error(`saw ${read(home, "a").trim()} and ${read(home, "b").trim()}`);
    };
    expect(() => withFilesSaved(files, fail)).toThrow("saw old and new");
    expect(everyFile(home)).toEqual(before);
  });
});

test("invalid settings are reported and left alone", async () => {
  using home = new Workstation().settingsText("dispach: {}\n");
  expect(await home.runLine(NTFY, { code: 78 })).toContain("dispach");
  expect(everyFile(home)).toEqual({ "settings.yaml": "dispach: {}\n" });
});
