/** The commands for settings: init and config check, show, path and schema. */
import { expect } from "bun:test";
import { chmodSync, mkdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { settingsSchema } from "../../../src/settings/json_schema.ts";
import { type Expected, TestHome } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";

/** Writes a settings file that outbox trusts, and returns its path. */
function settings(place: TestHome, text: string): string {
  const file = join(place.home, "settings.yaml");
  writeFileSync(file, text, { mode: 0o600 });
  return file;
}

test("init writes the user's file, private, and it delivers at once", async () => {
  using place = new TestHome();
  const file = join(place.home, ".config/outbox/settings.yaml");
  await place.run(["init"], { stdout: `${file}\n` });
  expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(statSync(join(file, "..")).mode & 0o777).toBe(0o700);
  await place.run(["config", "path"], { stdout: `${file}\n` });
  await place.run(["config", "check"], { stdout: `${file}: ok\n` });
  await place.runInProcess(["test", "me", "--text", "hello"], { stdout: /exit 0/ });
  expect(readFileSync(join(place.home, "messages.txt"), "utf8")).toBe("hello\n");
  // These attempts take three days, because a workstation may be offline for a weekend.
  const [row] = await place.json(["enqueue", "--kind", "k", "--to", "d"]);
  expect((await place.jsonInProcess(["show", String(row?.["id"])]))[0]).toMatchObject({
    max_attempts: 149,
  });
});

test("no variable makes the parser of YAML print the settings", async () => {
  using place = new TestHome();
  const file = settings(place, "dispatch: { notify_template: [cat] }\n");
  const env = { LOG_STREAM: "1", LOG_TOKENS: "1" };
  await place.run(["config", "check", "--config", file], { stdout: `${file}: ok\n` }, { env });
});

test("init says on a terminal where the messages go", async () => {
  using place = new TestHome();
  const terminal = { stderr: true };
  const stderr = /~\/messages\.txt.*notify_template/;
  await place.runInProcess(["init"], { stdout: /settings\.yaml\n$/, stderr }, { terminal });
});

test("config check looks for each command where a runner would, and exits 1 when one is missing", async () => {
  using place = new TestHome();
  mkdirSync(join(place.home, "bin"), { mode: 0o700 });
  writeFileSync(join(place.home, "bin/notify"), "#!/bin/sh\n", { mode: 0o700 });
  const file = settings(
    place,
    `dispatch:
  notify_template: [cat]
  routes:
    found: { notify_template: [notify], env: { PATH: "${place.home}/bin" } }
    missing: { notify_template: [notify] }
    too: { notify_template: [notify] }
    nowhere: { env: { PATH: /nowhere } }
`,
  );
  const reported = [
    `${file}:5: dispatch.routes.missing.notify_template: .*"notify".*PATH.*/usr/bin:/bin`,
    `${file}:7: dispatch.routes.nowhere.notify_template: .*"cat".*PATH.*/nowhere`,
  ];
  await place.run(["config", "check", "--config", file], {
    code: 1,
    stderr: new RegExp(`^${reported.map((line) => `outbox: ${line}.*\n`).join("")}$`),
  });
  const [answer] = await place.json(["config", "check", "--config", file], { code: 1 });
  const problems = reported.map((line) => expect.stringMatching(new RegExp(line)) as string);
  expect(answer).toEqual({ file, ok: false, problems, warnings: [] });
});

test("config check requires a command for dead-letter alerts", async () => {
  using place = new TestHome();
  const check = (routes: string, expected: Expected): Promise<string> => {
    const file = settings(place, `dispatch: { routes: { ${routes} } }\nalerts: { to: me }\n`);
    return place.runInProcess(["config", "check", "--config", file], expected);
  };
  const cat = "{ notify_template: [cat] }";
  await check(`mail: ${cat}`, {
    code: 1,
    stderr: /:2: alerts\.to: .*dead_letter/,
  });
  const others = {
    stdout: /: ok\n$/,
    stderr: /not set.*route/,
  };
  await check(`dead_letter: ${cat}`, others);
  await check(`mail: ${cat}, dead_letter: null`, others);
});

rareTest("config check warns of a command that others can change", async () => {
  using place = new TestHome();
  const bin = join(place.home, "bin");
  mkdirSync(bin);
  writeFileSync(join(bin, "notify"), "#!/bin/sh\n", { mode: 0o755 });
  chmodSync(bin, 0o777);
  for (const template of ["bin/notify", `sh, ${bin}/notify`]) {
    const file = settings(place, `dispatch: { notify_template: [${template}] }\n`);
    await place.run(["config", "check", "--config", file], {
      stdout: `${file}: ok\n`,
      stderr: new RegExp(`${file}:1: dispatch.notify_template: .*${bin}/notify.*write.*${bin}\n$`),
    });
  }
  const file = settings(place, `dispatch: { notify_template: [sh, ${bin}/notify] }\n`);
  chmodSync(bin, 0o755);
  await place.run(["config", "check", "--config", file], { stdout: `${file}: ok\n` });
});

rareTest(
  "init writes the file that is named, and never over an existing one or through a link",
  async () => {
    using place = new TestHome();
    const file = join(place.home, "mine.yaml");
    await place.run(["init", "mine.yaml"], { stdout: `${file}\n` });
    const again = {
      code: 1,
      stderr: new RegExp(`${file} .*exists`),
    };
    await place.run(["init", "mine.yaml"], again);
    await place.run(["init", "--config", file], again);
    await place.run(["init"], again, { env: { OUTBOX_CONFIG: file } });
    symlinkSync(join(place.home, "elsewhere"), join(place.home, "link.yaml"));
    await place.run(["init", "link.yaml"], { code: 1, stderr: /link\.yaml .*exists/ });
    await place.run(["init", "no/such/place.yaml"], {
      code: 74,
      stderr: /directory does not exist/,
    });
  },
);

test("init says at once that its file will be refused where others can write", async () => {
  using place = new TestHome();
  const open = join(place.home, "open");
  mkdirSync(open);
  chmodSync(open, 0o777);
  const file = join(open, "s.yaml");
  await place.run(["init", file], {
    stdout: `${file}\n`,
    stderr: new RegExp(`, or chmod go-w ${open}\n$`),
  });
});

test("config check reports each mistake on its own line and exits 78", async () => {
  using place = new TestHome();
  const file = settings(
    place,
    "dispatch:\n  timeot: 3s\n  notify_template: [n, 5]\nlog: { level: '\\u001b[2J' }\n",
  );
  const reported = [
    `${file}:2:3: dispatch.timeot is not a known setting; did you mean timeout?`,
    `${file}:3:24: dispatch.notify_template[1] must be a string; put it in quotes`,
    `${file}:4:15: log.level must be error, warn, info or debug, not "\\u001b[2J"`,
  ];
  await place.run(["config", "check", "--config", file], {
    code: 78,
    stderr: reported.map((line) => `outbox: ${line}\n`).join(""),
  });
  const [answer] = await place.json(["config", "check", "--config", file], { code: 78 });
  expect(answer).toEqual({ file, ok: false, problems: reported, warnings: [] });
});

rareTest("a wrong file is reported by its first mistake and the number of others", async () => {
  using place = new TestHome();
  const file = settings(place, "a: 1\nb: 2\n");
  const stderr = `outbox: ${file}:1:1: a is not a known setting; 1 more: run outbox config check to list them`;
  for (const command of [
    ["config", "show"],
    ["enqueue", "--kind", "k", "--to", "d"],
  ])
    await place.run([...command, "--config", file], { code: 78, stderr: `${stderr}\n` });
  await place.run(["config", "path", "--config", file], {
    stdout: `${file}\n`,
    stderr: `${stderr}; runners cannot start until this is fixed\n`,
  });
});

test("a file that others can write is named, with the chmod, and neither checked nor shown", async () => {
  using place = new TestHome();
  const file = settings(place, "run: {}\n");
  chmodSync(file, 0o666);
  const env = { OUTBOX_CONFIG: file };
  for (const question of ["check", "show"])
    await place.runInProcess(
      ["config", question],
      { code: 77, stderr: new RegExp(`; chmod go-w ${file}\n$`) },
      { env },
    );
  await place.runInProcess(
    ["config", "path"],
    { stdout: `${file}\n`, stderr: new RegExp(`; chmod go-w ${file}; .*\n$`) },
    { env },
  );
});

test("config show says where each value comes from", async () => {
  using place = new TestHome();
  const file = settings(place, "dispatch:\n  timeout: 3s\nsources: { shop: shop.db }\n");
  const show = async (flags: readonly string[], env = {}) =>
    new Map(
      (await place.json(["config", "show", "--config", file, ...flags], {}, { env })).map((one) => [
        one["name"],
        one,
      ]),
    );
  const plain = await show([]);
  expect(plain.get("dispatch.timeout")).toEqual({
    name: "dispatch.timeout",
    value: "3s",
    from: `${file}:2`,
  });
  expect(plain.get("database")).toEqual({
    name: "database",
    value: place.database,
    from: "default",
  });
  expect((await show(["--db", "x.db"])).get("database")).toMatchObject({
    value: join(place.home, "x.db"),
    from: "--db",
  });
  expect((await show(["--source", "shop"])).get("database")).toMatchObject({
    value: join(place.home, "shop.db"),
    from: "--source",
  });
  expect((await show([], { OUTBOX_DB: "/y.db" })).get("database")).toMatchObject({
    value: "/y.db",
    from: "OUTBOX_DB",
  });
  await place.run(["config", "show", "--config", file], {
    stdout: /^SETTING +VALUE +FROM\n(.+\n)*dispatch\.timeout +3s +\S+:2\n/,
  });
});

test("config show fits a terminal, with the line of each value and a hint for truncated values", async () => {
  using place = new TestHome();
  const file = settings(place, `dispatch:\n  timeout: 3s\n  env: { ${"A".repeat(90)}: b }\n`);
  const { stdout } = await place.sh(
    `script -qec 'stty cols 80; export TERM=dumb; outbox config show --config ${file}' /dev/null`,
  );
  const lines = stdout.replaceAll("\r", "").split("\n");
  expect(lines).toContainEqual(expect.stringMatching(/^dispatch\.timeout +3s +line 2$/));
  expect(lines).toContainEqual(expect.stringMatching(/^dispatch\.env +\["A+… +line 3$/));
  expect(lines.slice(-3, -1)).toEqual([
    "Long values are truncated.",
    `    See all:  outbox config show --config ${file} | less`,
  ]);
});

test("config show names the variables of commands, and hides what is in them", async () => {
  using place = new TestHome();
  const file = settings(
    place,
    "dispatch: { env: { TOKEN: secret }, routes: { ping: { env: { PIN: secret } } } }\n",
  );
  for (const more of [[], ["--json"]]) {
    const said = await place.runInProcess(["config", "show", "--config", file, ...more], {
      stdout: /./,
    });
    for (const name of ["TOKEN", "PIN"]) expect(said).toContain(name);
    expect(said).not.toContain("secret");
  }
});

test("config path fails if there is no settings file, or if the named one is missing", async () => {
  using place = new TestHome();
  await place.run(["config", "path"], {
    code: 1,
    stderr: /no settings file.*outbox init/,
  });
  await place.run(["config", "check"], {
    code: 1,
    stderr: /^outbox: built-in settings: dispatch\.notify_template is not set/,
  });
  await place.run(["config", "path", "--config", "gone.yaml"], {
    code: 78,
    stderr: /--config .*does not exist/,
  });
});

test("config schema prints the JSON Schema", async () => {
  using place = new TestHome();
  const text = await place.run(["config", "schema"], { stdout: /^\{\n/ });
  expect(text).toBe(settingsSchema().trimEnd());
});
