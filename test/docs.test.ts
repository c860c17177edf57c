/**
 * The documents hold. Each page is followed from top to bottom by somebody in a home of their own:
 * a block whose first comment names a file becomes that file, `sh` is run, `console` must show what
 * it shows, `yaml` must pass `outbox config check`, `ts` must compile, crontab and unit must be
 * what cron and systemd take. `python` is written here and run by test/system/docs.test.ts, which
 * has the same pages followed with the python3 and the sqlite3 of the machine. Every way of being
 * wrong is shown to be noticed.
 */
import { Database } from "bun:sqlite";
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { version } from "../package.json" with { type: "json" };
import { COMMANDS } from "./fixtures/cli/commands.ts";
import { hostClock } from "../src/platform/host.ts";
import { install } from "../src/store/sqlite/migrate.ts";
import { REASONS, shortReason, STATUSES } from "../src/core/lifecycle.ts";
import { PLACEHOLDERS } from "../src/core/template.ts";
import { quoted } from "../src/core/text.ts";
import {
  type Block,
  blocksOf,
  brokenLinks,
  longLines,
  namedFiles,
  stepsOf,
  strangers,
} from "./docs/markdown.ts";
import { firstWrong, follower } from "./docs/follow.ts";
import { blockWith, GUIDES, INDEX, LOCAL_PAGES, PAGES, readerOf, textOf } from "./docs/pages.ts";
import { Reader, ROOT } from "./docs/reader.ts";

setDefaultTimeout(60_000);

const read = (file: string): string | null =>
  existsSync(join(ROOT, file)) ? readFileSync(join(ROOT, file), "utf8") : null;
const DOCUMENTS = [...PAGES, "ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md"];
const block = (language: string, text: string, file: string | null = null): Block => ({
  language,
  text,
  line: 1,
  file,
});

/**
 * What following a page leaves behind, apart from what its screens show: proof that the commands
 * were given what they should.
 */
const LEFT: Readonly<Record<string, readonly (readonly [file: string, text: string])[]>> = {
  "docs/cron.md": [
    ["~/crontab.txt", " run --once"],
    ["~/asked.txt", "systemctl --user enable --now outbox.service"],
    [
      "~/asked.txt",
      `sudo loginctl enable-linger ${Bun.spawnSync(["id", "-un"]).stdout.toString()}`,
    ],
    ["~/Library/LaunchAgents/outbox.plist", "<string>run</string>"],
  ],
  "docs/agents.md": [
    ["~/typed.txt", "read your mail"],
    ["~/crontab.txt", " run --once"],
  ],
  "docs/enqueue.md": [["~/messages.txt", "main is green"]],
  "docs/outages.md": [["~/sms.txt", "this one arrives at once"]],
  "docs/sql.md": [
    ["~/messages.txt", '{"order": 9}'],
    ["~/messages.txt", '{"order":10}'],
  ],
  "docs/transports.md": [
    ["~/asked.txt", "mail -s outbox me@mail.example: disk full"],
    ["~/asked.txt", "notify-send -- outbox disk full"],
  ],
};

test.each(LOCAL_PAGES)("the examples of %s run in order, except those in Python", (page) => {
  using reader = readerOf(page);
  expect(firstWrong(reader, blocksOf(textOf(page)))).toBeNull();
  for (const [file, text] of LEFT[page] ?? [])
    expect(readFileSync(reader.path(file), "utf8")).toContain(text);
  expect(reader.exposed()).toEqual([]);
});

test("the manual has examples in every expected language, and every page with exceptions exists", () => {
  const languages = new Set(
    PAGES.flatMap((page) => blocksOf(textOf(page)).map((each) => each.language)),
  );
  expect([...languages].toSorted()).toEqual([
    "console",
    "crontab",
    "ini",
    "js",
    "nginx",
    "python",
    "sh",
    "text",
    "ts",
    "yaml",
  ]);
  expect(PAGES).toContainValues(Object.keys(LEFT));
});

describe("an example that does not do what it says is noticed", () => {
  test.each([
    ["a script that fails", "exit 1", block("sh", "false\ntrue\n")],
    [
      "an unknown flag",
      "unknown flag --frobnicate",
      block("sh", "outbox enqueue --kind a --to b --frobnicate\n"),
    ],
    ["a script that is no npm script", "no script frobnicate", block("sh", "npm run frobnicate\n")],
    ["another answer", "outbox 9.9.9", block("console", "$ outbox --version\noutbox 9.9.9\n")],
    [
      "an answer where there is none",
      "id-1",
      block("console", "$ true\n01a228dedfd875f7b1de4aacb20abf48\n"),
    ],
    ["silence where there is an answer", "word", block("console", "$ echo word\n")],
    [
      "one id for two messages",
      "id-2",
      block(
        "console",
        "$ for n in 1 2; do outbox enqueue --kind a --to b; done\n".concat(
          `${"0a".repeat(16)}\n`.repeat(2),
        ),
      ),
    ],
    [
      "an unknown setting",
      "dispach",
      block("yaml", "dispach: {}\n", "~/.config/outbox/settings.yaml"),
    ],
    [
      "an unwise template",
      "process list",
      block(
        "yaml",
        'dispatch: { notify_template: [cat, "{payload}"] }\n',
        "~/.config/outbox/settings.yaml",
      ),
    ],
    [
      "a program with a wrong type",
      "error TS2345",
      block("ts", 'import { OutboxClient } from "outbox";\nnew OutboxClient(1);\n', "~/a.ts"),
    ],
    [
      "a program with a wrong name",
      "has no exported member",
      block("ts", 'import { enqueu } from "outbox";\nenqueu();\n', "~/a.ts"),
    ],
    [
      "a crontab with a relative PATH",
      "no such PATH: bin",
      block("crontab", "PATH=bin\n* * * * * outbox run --once && curl x\n"),
    ],
    [
      "a cron job without a program",
      "not found",
      block("crontab", "PATH=/usr/bin:/bin\n* * * * * outboxx run --once && curl x\n"),
    ],
    [
      "a cron job that talks",
      "hello",
      block("crontab", "PATH=/home/me/.local/bin:/usr/bin:/bin\n* * * * * echo hello && curl x\n"),
    ],
    [
      "a cron job that hides a fault",
      "a fault goes unnoticed",
      block("crontab", "PATH=/home/me/.local/bin:/usr/bin:/bin\n* * * * * curl -s x\n"),
    ],
    [
      "a cron job that says each minute that the network is away",
      "Could not resolve host",
      block("crontab", "PATH=/home/me/.local/bin:/usr/bin:/bin\n* * * * * curl -fsS x\n"),
    ],
    [
      "a cron job that says each minute that a database is gone",
      "source gone",
      block(
        "crontab",
        "PATH=/home/me/src/outbox/dist:/usr/bin:/bin\n* * * * * (outbox revive a --reset-epoch 0; outbox status --json) > /dev/null\n",
      ),
    ],
    [
      "a percent sign that cron takes for the end",
      "exit 2",
      block("crontab", 'PATH=/usr/bin:/bin\n0 7 * * * echo "$(date +%F)" > /dev/null\n'),
    ],
    [
      "a crontab with four fields",
      "no line of a crontab",
      block("crontab", "PATH=/usr/bin:/bin\n* * * * outbox run --once\n"),
    ],
    [
      "a unit with a relative program",
      "no absolute path",
      block("ini", unit("ExecStart=outbox run")),
    ],
    [
      "a unit with a wrong flag",
      "unknown flag --forever",
      block("ini", unit("ExecStart=%h/outbox run --forever")),
    ],
    [
      "a unit with a wrong exit code",
      "no exit code 79",
      block("ini", unit("ExecStart=%h/outbox run\nRestartPreventExitStatus=79")),
    ],
    [
      "a program in python without a name",
      "a program without a name",
      block("python", "print(1)\n"),
    ],
    [
      "a statement that the SQL interface refuses",
      "kind is missing",
      block("sh", shell("INSERT INTO dispatch_enqueue (deliver_to) VALUES ('a');")),
    ],
    [
      "a route without a place in the settings",
      "no line routes:",
      block("yaml", '    # Add below the line "routes:"\n    a: {}\n'),
    ],
    ["a language that nobody runs", "ruby", block("ruby", "puts 1\n")],
    ["a file in a directory that was never created", "no directory", block("sh", "", "~/bin/a")],
  ])("%s", (_, said, wrong) => {
    using reader = new Reader();
    mkdirSync(reader.path("~/.config/outbox"), { recursive: true, mode: 0o700 });
    expect(firstWrong(reader, [wrong])?.wrong ?? "nothing was noticed").toContain(said);
  });

  function shell(sql: string): string {
    return `outbox enqueue --db a.db --kind a --to b\nsqlite3 -bail a.db <<'SQL'\n.timeout 1000\n${sql}\nSQL\n`;
  }

  function unit(service: string): string {
    return `# x\n[Unit]\nDescription=x\n\n[Service]\n${service}\n\n[Install]\nWantedBy=default.target\n`;
  }

  test("and a correct example is not", () => {
    using reader = new Reader();
    expect(
      follower(reader)(block("ini", unit("ExecStart=%h/outbox run\nRestartPreventExitStatus=78"))),
    ).toBeNull();
    expect(
      follower(reader)(block("console", `$ outbox enqueue --kind a --to b\n${"0a".repeat(16)}\n`)),
    ).toBeNull();
  });
});

test("the retry loop for a busy database repeats after exit 75 and after no other code", () => {
  const loop = blockWith("docs/enqueue.md", "-eq 75").text;
  for (const [codes, ends] of [
    ["75 75 0", 0],
    ["75 65", 1],
    ["74", 1],
  ] as const) {
    using reader = new Reader();
    reader.write("~/stand-ins/sleep", "#!/bin/sh\n");
    reader.write("~/codes", `${codes.replaceAll(" ", "\n")}\n`);
    reader.write(
      "~/stand-ins/outbox",
      '#!/bin/sh\ncode=$(head -n 1 "$HOME/codes")\nsed -i.old 1d "$HOME/codes"\nexit "$code"\n',
    );
    expect({
      codes,
      code: reader.sh(loop).code,
      left: readFileSync(reader.path("~/codes"), "utf8"),
    }).toEqual({
      codes,
      code: ends,
      left: "",
    });
  }
});

test("a report has expired when that of the next hour comes, so that never two wait", () => {
  const report = blockWith("docs/enqueue.md", "--kind hourly").text;
  using reader = new Reader();
  const nextHour = (Math.floor(hostClock.now() / 3_600) + 1) * 3_600;
  for (const now of [nextHour - 1, nextHour, nextHour + 3_599]) {
    reader.write("~/stand-ins/date", `#!/bin/sh\necho ${now}\n`);
    expect(reader.sh(report).code).toBe(0);
  }
  const rows = reader.sh("outbox ls --oldest --json").text.trimEnd().split("\n");
  expect(rows.map((row) => (JSON.parse(row) as { expires_at: number }).expires_at)).toEqual([
    nextHour,
    nextHour + 3_600,
  ]);
});

test("the dead man's switch fires only when its last delay is over, and can be rearmed", () => {
  const page = "docs/recipes.md";
  using reader = readerOf(page);
  expect(firstWrong(reader, blocksOf(textOf(page)).slice(0, 1))).toBeNull();
  const arm = blockWith(page, "--delay 25h").text;
  const overdue = arm.replace("25h", "0");
  const alertsAfter = (script: string): string =>
    reader.sh(`${script}outbox run --once; touch ~/messages.txt; grep -c backup ~/messages.txt`)
      .text;
  expect([overdue + arm, overdue, overdue].map(alertsAfter)).toEqual(["0\n", "1\n", "2\n"]);
});

test("the alert for a full disk is sent once, whether or not it can be stored", () => {
  const page = "docs/recipes.md";
  using reader = readerOf(page);
  const alert = blockWith(page, "disk is full").text;
  const received = (): string => readFileSync(reader.path("~/messages.txt"), "utf8");
  expect(reader.sh(`outbox init\n${alert}`).code).toBe(0);
  expect(received()).toBe("disk is full\n");
  // Filling a disk needs root, and a damaged file makes enqueue fail too.
  reader.write("~/.local/state/outbox/outbox.db", "not a database");
  expect(reader.sh(alert)).toEqual({ code: 0, text: expect.stringContaining("outbox.db") });
  expect(received()).toBe("disk is full\n".repeat(2));
});

test("docs/reference/runner.md names every placeholder and every variable that a command is given, and no others", () => {
  const table =
    /^\| Placeholder \|[\s\S]*?\n\n/m.exec(textOf("docs/reference/runner.md"))?.[0] ?? "";
  expect([...table.matchAll(/`\{(\w+)\}`/g)].map((match) => match[1] ?? "").toSorted()).toEqual(
    [...PLACEHOLDERS].toSorted(),
  );
  using reader = new Reader();
  reader.write(
    "~/.config/outbox/settings.yaml",
    'dispatch: { notify_template: [sh, -c, "env > env.txt"] }\n',
  );
  const origin =
    "--tenant-id e --user-id f --user-roles g --correlation-id h" +
    " --schedule-run-id s@2026-01-01T00:00:00.000Z";
  expect(
    reader.sh(
      `outbox enqueue --kind a --to b --ack --dedup-key c --ordering-key d ${origin} && outbox run --once`,
    ).code,
  ).toBe(0);
  const given = [
    ...readFileSync(reader.path("~/env.txt"), "utf8").matchAll(/^(OUTBOX_\w+)=/gm),
  ].map((match) => match[1] ?? "");
  expect([...table.matchAll(/`(OUTBOX_\w+)`/g)].map((match) => match[1] ?? "").toSorted()).toEqual(
    given.toSorted(),
  );
});

test("the removal script in docs/reference/sqlite.md drops every table and view of outbox, and no other", () => {
  using db = new Database(":memory:");
  db.run("CREATE TABLE orders (id INTEGER PRIMARY KEY)");
  install(db);
  db.run(
    blockWith("docs/reference/sqlite.md", "DROP TABLE").text.split("\n").slice(1, -2).join("\n"),
  );
  const left = db
    .query<{ name: string }, []>("SELECT name FROM sqlite_schema WHERE name NOT LIKE 'sqlite%'")
    .all();
  expect(left.map(({ name }) => name)).toEqual(["orders"]);
});

test("the texts for cron and systemd are what the program prints", () => {
  using reader = readerOf("docs/cron.md");
  const PATH = "/home/me/.local/bin:/usr/local/bin:/usr/bin:/bin";
  const url = "https://ping.example/my-outbox";
  for (const [page, text, args] of [
    ["docs/cron.md", "run --once\n", "cron"],
    ["docs/cron.md", url, `cron --ping ${url}`],
    ["docs/reference/runner.md", "ExecStart", "systemd"],
  ] as const) {
    const command = `PATH=${PATH.replaceAll("/home/me", reader.home)} outbox service ${args}`;
    const printed = reader.sh(command).text.replaceAll(reader.home, "/home/me");
    expect(asUser(printed)).toBe(blockWith(page, text).text);
  }
});

/** What the same program prints for somebody who is not root and lives where the reader does. */
function asUser(text: string): string {
  return text
    .replace(/^#.*\nAfter=network\.target\n/m, "")
    .replaceAll(/^Environment=HOME=.*\n|^User=root\n|(?<= )HOME=\S+ /gm, "")
    .replace("/etc/systemd/system/", "~/.config/systemd/user/")
    .replace("multi-user.target", "default.target");
}

test("the uninstall steps in docs/install.md leave nothing behind", () => {
  using reader = readerOf("docs/reference/packages.md");
  const found = "find . -name '*outbox*' -not -path './src/*' -not -path './stand-ins/*'";
  expect(reader.sh("outbox init && outbox enqueue --kind a --to b").code).toBe(0);
  expect(reader.sh(`cd\n${found}`).text).toContain("./.config/outbox");
  for (const page of ["docs/reference/packages.md", "docs/install.md"])
    expect(firstWrong(reader, blocksOf(textOf(page)))).toBeNull();
  expect(reader.sh(`cd\n${found}`).text).toBe("");
});

test("the job that backs up enqueues a message when it fails, and only then", () => {
  using reader = readerOf("docs/cron.md");
  const lines = blockWith("docs/cron.md", "tar -czf").text.split("\n");
  const job = lines.find((line) => line.includes("tar "))?.replace(/^([\d*]+ ){5}/, "") ?? "";
  const run = (): string =>
    reader.cron(`PATH=${reader.home}/.local/bin:/usr/bin:/bin\n${job.replaceAll("\\%", "%")}`, {})
      .text;
  const alarms = (): string =>
    reader.sh("outbox ls --search 'backup failed' --json 2> /dev/null").text;
  reader.sh("outbox init");
  expect([run(), alarms()]).toEqual(["", ""]);
  reader.sh('rm -r "$HOME/.config"');
  expect(run()).toContain(".config");
  expect(alarms()).toContain('"kind":"note"');
});

test("every command that prints data takes --json", () => {
  expect(
    COMMANDS.filter((command) => !Object.hasOwn(command.flags, "json")).map(
      (command) => command.name,
    ),
  ).toEqual(["send", "exec", "wake", "web", "inbox run", "service", "completion", "help"]);
});

describe("the warnings in the manual are true:", () => {
  test("a message sent twice has one id in both commands", () => {
    using reader = new Reader();
    reader.write(
      "~/.config/outbox/settings.yaml",
      'dispatch: { backoff: { base: 0 }, notify_template: [sh, -c, "echo $OUTBOX_ID >> ids.txt; exit 1"] }\n',
    );
    expect(
      reader.sh("outbox enqueue --kind a --to b && outbox run --once && outbox run --once").code,
    ).toBe(0);
    const [first, second] = readFileSync(reader.path("~/ids.txt"), "utf8").split("\n");
    expect(first).toMatch(/^[0-9a-f]{32}$/);
    expect(second).toBe(first ?? "");
  });

  test("a command cannot open /dev/stderr and can write to >&2", () => {
    using reader = new Reader();
    for (const [word, status] of [
      [">/dev/stderr", "pending"],
      [">&2", "delivered"],
    ] as const) {
      reader.write(
        "~/.config/outbox/settings.yaml",
        `dispatch: { notify_template: [sh, -c, "echo a ${word}"] }\n`,
      );
      expect(reader.sh(`outbox enqueue --kind ${status} --to b && outbox run --once`).code).toBe(0);
      expect(reader.sh(`outbox ls --kind ${status} --json`).text).toContain(`"status":"${status}"`);
    }
  });

  test("a command inherits the environment of its runner", () => {
    using reader = new Reader();
    reader.write(
      "~/.config/outbox/settings.yaml",
      'dispatch: { notify_template: [sh, -c, "[ \\"$SECRET\\" = x ]"] }\n',
    );
    expect(
      reader.sh("outbox enqueue --kind a --to b && SECRET=x outbox run --once --json").text,
    ).toContain('"delivered":1');
  });

  test("BUN_OPTIONS and BUN_BE_BUN can stop it, and run no other code", () => {
    using reader = new Reader();
    reader.write("~/other.ts", 'console.log("other code");\n');
    const loading = ["--preload $HOME/other.ts", "--require $HOME/other.ts", "--install=fallback"];
    for (const option of [...loading, "--inspect", "--watch", "--hot"])
      expect(reader.sh(`BUN_OPTIONS="${option}" outbox --version`)).toEqual({
        code: 1,
        text: expect.stringMatching(/^error: --\w+ can't be used with this executable[^\n]*\s*$/),
      });
    for (const args of ["~/other.ts", "exec --kind a --to b -- echo other code"]) {
      const { code, text } = reader.sh(`BUN_BE_BUN=1 outbox ${args}`);
      expect([code, text]).toEqual([70, expect.stringContaining("BUN_BE_BUN is set")]);
      expect(text).not.toContain("other code");
    }
    // What lies in the current directory is no such way.
    reader.write("~/bunfig.toml", `preload = ["./other.ts"]\n`);
    expect(reader.sh("cd && outbox --version").text).not.toContain("other code");
  });

  test("cp beside a runner loses the newest messages, and a backup has them", () => {
    using reader = new Reader();
    const database = reader.path("~/.local/state/outbox/outbox.db");
    expect(reader.sh("outbox enqueue --kind a --to b").code).toBe(0);
    using runner = new Database(database); // whoever has it open keeps the log
    runner.query("SELECT count(*) FROM dispatch_outbox").get();
    const made = 'outbox enqueue --kind a --to b && outbox backup --quiet "$HOME/backup"';
    expect(reader.sh(`${made} && cp ${database} "$HOME/copy"`).code).toBe(0);
    const messages = (file: string): unknown => {
      using db = new Database(reader.path(file), { readwrite: true });
      return db.query("SELECT count(*) FROM dispatch_outbox").values()[0]?.[0];
    };
    expect([messages("~/copy"), messages("~/backup")]).toEqual([1, 2]);
  });

  test("it does not start in a deleted directory", () => {
    using reader = new Reader();
    expect(
      reader.sh('mkdir "$HOME/gone" && cd "$HOME/gone" && rmdir "$HOME/gone" && outbox --version')
        .code,
    ).toBe(1);
  });

  test("messages and tokens are stored unencrypted in a file of mode 0600", () => {
    using reader = new Reader();
    const made = reader.sh("outbox enqueue --kind a --to b --text secret --ack --json").text;
    expect(statSync(reader.path("~/.local/state/outbox/outbox.db")).mode & 0o777).toBe(0o600);
    using db = new Database(reader.path("~/.local/state/outbox/outbox.db"), { readonly: true });
    const row = db
      .query<{ payload: string; ack_token: string }, []>(
        "SELECT payload, ack_token FROM dispatch_outbox",
      )
      .get();
    expect(row?.payload).toContain("secret");
    expect(made).toContain(row?.ack_token ?? "no row");
  });
});

test.each(DOCUMENTS)(
  "%s: links resolve, named files exist, and no path is specific to one machine",
  (page) => {
    const text = textOf(page);
    expect(text).not.toBe("");
    expect(brokenLinks(text, (target) => read(join(dirname(page), target)))).toEqual([]);
    expect(namedFiles(text).filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
    expect(strangers(text)).toEqual([]);
  },
);

/** All that the pattern finds in our own code. */
function foundIn(files: string, pattern: RegExp): string[] {
  const texts = [...new Bun.Glob(files).scanSync({ cwd: ROOT })]
    .filter((file) => !file.includes("node_modules/"))
    .map((file) => read(file) ?? "");
  return texts.flatMap((text) => [...text.matchAll(pattern)].map((match) => match[1] ?? ""));
}

test("every page that the code names is there, with its heading", () => {
  // The released PostgreSQL schema is left out because it is frozen, including its comments.
  const links = ["{src,scripts,test}/**/*.{ts,cjs,sh}", "src/store/**/*.sql"].flatMap((files) =>
    foundIn(files, /\b(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g),
  );
  expect(links.length).toBeGreaterThan(0);
  expect(brokenLinks(links.map((link) => `[x](${link})`).join(" "), read)).toEqual([]);
});

test("npm start shows an outage, and ends with the recovery", () => {
  using reader = new Reader();
  const demo = reader.sh(`bun ${quoted(join(ROOT, "scripts/docs/demo.ts"))}`);
  expect(demo.code, demo.text).toBe(0);
  expect(demo.text).toMatch(/\$ outbox send .*\n.*attempt 1 of 153 failed.*No such file/);
  expect(demo.text).toMatch(/\$ outbox ls .*\n.*\n +1 +pending .* disk is full\n/);
  expect(demo.text).toMatch(/1 delivered\.\n +disk is full\n\n.*arrived.*\n$/);
});

test("the README's first screen has the first five minutes", () => {
  const screen = textOf("README.md").split("\n").slice(0, 24).join("\n");
  const steps = ["install:user", "npm start", "npm test", "route ntfy", "cron --install"];
  expect(screen).toMatch(RegExp([...steps, "outbox send", "outbox status"].join("[^]*")));
});

test("the README is short, and leads to the index", () => {
  const text = textOf("README.md");
  const written = text.replace(/<!-- headline -->.*<!-- \/headline -->\n/s, "");
  expect(written.trimEnd().split("\n").length).toBeLessThanOrEqual(105);
  expect(text).toContain(`](${INDEX})`);
});

test("the index lists every page", () => {
  const links = DOCUMENTS.filter((page) => page !== INDEX).map((page) => relative("docs", page));
  expect(links.filter((link) => !textOf(INDEX).includes(`](${link})`))).toEqual([]);
});

const wordsOf = (text: string): number => text.trim().split(/\s+/).length;

test.each(GUIDES)("%s starts with an example, and is read in five minutes", (page) => {
  const text = textOf(page);
  const [introduction = ""] = text.split("```");
  expect(wordsOf(introduction)).toBeLessThanOrEqual(120);
  expect(wordsOf(text)).toBeLessThanOrEqual(1_000);
});

test("a guide with a whole settings file says how to keep the reader's own", () => {
  const overwriting = GUIDES.filter((page) =>
    blocksOf(textOf(page)).some(({ file }) => file?.endsWith("settings.yaml")),
  );
  expect(overwriting).toContain("docs/webhooks.md");
  expect(overwriting.filter((page) => !textOf(page).includes("#following-the-"))).toEqual([]);
});

test("the benchmark results and limits name no older release", () => {
  for (const page of ["docs/reference/performance.md", "docs/reference/limits.md"])
    expect(textOf(page)).not.toMatch(/(?:outbox|relative to|than|since|before) 0\.\d+\.0/);
});

test("only the pages on upgrades and design name an older release", () => {
  // The benchmark results name the versions of peers, and have the test above.
  const exempt = /^docs\/(?:internals\/|upgrading|reference\/(?:migrations|performance|upgrading))/;
  const isOlder = (name: string): boolean => Bun.semver.order(name, version) < 0;
  const named = PAGES.filter((page) => !exempt.test(page)).flatMap((page) =>
    (textOf(page).match(/(?<![\d.])0\.\d+\.0(?!\.?\d)/g) ?? [])
      .filter(isOlder)
      .map((name) => `${page}: ${name}`),
  );
  expect(named).toEqual([]);
});

test.each([...PAGES, "ARCHITECTURE.md"])(
  "%s: no line is longer than 100 columns, but for tables and screens",
  (page) => {
    expect(longLines(textOf(page))).toEqual([]);
  },
);

test("docs/reference/guarantees.md explains every status and every reason", () => {
  const explained = [...textOf("docs/reference/guarantees.md").matchAll(/^\| `(\w+)` \|/gm)].map(
    (match) => match[1] ?? "",
  );
  expect(explained.toSorted()).toEqual([...STATUSES, ...REASONS.map(shortReason)].toSorted());
});

test("docs/reference/monitoring.md explains every metric", () => {
  const explained = [
    ...textOf("docs/reference/monitoring.md").matchAll(/^\| `(outbox_\w+)` \|/gm),
  ].map((match) => match[1] ?? "");
  const named = foundIn("src/**/*.ts", /name: "(outbox_\w+)"/g);
  expect(named.length).toBeGreaterThan(5);
  expect(explained.toSorted()).toEqual(named.toSorted());
});

describe("the checks of the manual can fail", () => {
  test("brokenLinks()", () => {
    const document =
      "# A b: `c`!\n[x](#a-b-c) [x](#a) [x](OTHER.md) [x](OTHER.md#c) [x](NONE.md) `[x](no)` [x](https://a.example)";
    expect(brokenLinks("# A b!\n[x](#a-b)", read)).toEqual([]);
    expect(brokenLinks(document, (file) => (file === "OTHER.md" ? "# B" : null))).toEqual([
      "#a-b-c",
      "#a",
      "OTHER.md#c",
      "NONE.md",
    ]);
  });

  test("longLines()", () => {
    const long = "word ".repeat(21).trim();
    expect(longLines(`${long}\n| ${long} |\n\`\`\`console\n${long}\n\`\`\`\nshort`)).toEqual([
      long,
    ]);
  });

  test("namedFiles()", () => {
    expect(
      namedFiles("`core/a.ts` `src/b` `test/c.test.ts` `x/y.ts`\n```sh\n`core/z.ts`\n```\n"),
    ).toEqual(["src/core/a.ts", "src/b", "test/c.test.ts"]);
  });

  test("strangers()", () => {
    const known =
      "https://a.example/x, ~/bin/x, /usr/bin:/bin, /etc/outbox/settings.yaml, $HOME/x, %h/x, src/core, ./x, and/or, 2/3";
    expect(strangers(known)).toEqual([]);
    expect(
      strangers("https://a.example.org/x and /opt/b at http://host:80/c, in `/srv/x`"),
    ).toEqual(["a.example.org", "host:80", "/opt/b", "/srv/x"]);
  });

  test("stepsOf()", () => {
    expect(stepsOf("$ a\nb\nc\n$ d\n")).toEqual([
      { command: "a", shown: "b\nc\n" },
      { command: "d", shown: "" },
    ]);
  });
});
