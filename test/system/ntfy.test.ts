/**
 * The ntfy recipe of docs/push.md against a real server with the defaults of a self-hosted one,
 * which has no attachment cache. `scripts/suites/system.ts` runs this; it needs ntfy, and root for
 * cron.
 */
import { expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { faketime } from "../../scripts/suites/faketime.ts";
import { blockWith } from "../docs/pages.ts";
import { BINARY } from "../support/home.ts";
import { until, Workstation } from "../support/workstation.ts";
import { deliver, edited, follow, type Recipe, recipeOf, sectionOf } from "../recipes/recipe.ts";

setDefaultTimeout(60_000);

const NTFY = Bun.which("ntfy") ?? "";
if (NTFY === "") throw new Error("ntfy is missing; put the server from conda-forge on the PATH");

/** Without its pace, which would put five seconds between the messages of each test. */
const RECIPE = edited(recipeOf("ntfy"), "pace: 5s");

const PASSWORD = "50%off";

interface Published {
  readonly title: string;
  readonly message: string;
}

/** A server on a loopback port, and a home that sends to it. */
class Ntfy implements AsyncDisposable {
  readonly place = new Workstation();
  readonly #config = this.place.file("server.yml");
  #origin = "";
  #server: Bun.Subprocess | undefined;

  async start(recipe: Recipe | null, settings: object = {}): Promise<void> {
    // ntfy does not report which port it got, so the test finds a free one. A restart keeps it.
    const probe = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: () => undefined } });
    this.#origin ||= `http://127.0.0.1:${probe.port}`;
    probe.stop(true);
    writeFileSync(this.#config, JSON.stringify({ "listen-http": this.host, ...settings }));
    const log = this.place.file("server.log");
    writeFileSync(log, "");
    const server = Bun.spawn([NTFY, "serve", "--config", this.#config], {
      env: this.place.env(),
      stdio: ["ignore", "ignore", Bun.file(log)],
    });
    this.#server = server;
    await until(async () => {
      if (server.exitCode !== null) throw new Error(`ntfy ended: ${readFileSync(log, "utf8")}`);
      if (!readFileSync(log, "utf8").includes("Listening on")) return false;
      return (await fetch(`${this.#origin}/v1/health`).catch(() => null))?.ok === true;
    });
    if (recipe === null) return;
    const sh = recipe.sh.replace("TOPIC", "builds");
    await follow(this.place, { ...recipe, sh }, this.#origin);
  }

  get host(): string {
    return new URL(this.#origin).host;
  }

  /** Returns the text with this server in place of the public one, and with a real topic. */
  local(text: string): string {
    return text.replace(/https:\/\/[^/]+/g, this.#origin).replaceAll("TOPIC", "builds");
  }

  /** Runs an administration command, and returns what it prints. */
  admin(command: string, ...args: readonly string[]): string {
    const env = this.place.env({ NTFY_PASSWORD: PASSWORD });
    const result = Bun.spawnSync([NTFY, command, "--config", this.#config, ...args], { env });
    const output = result.stdout.toString() + result.stderr.toString();
    if (!result.success) throw new Error(output);
    return output;
  }

  /** Sends the bodies in order. */
  async send(...bodies: readonly object[]): Promise<string[]> {
    const request = { kind: "büro 日本 🔥", ordering_key: "all" };
    await this.place.enqueue(...bodies.map((body) => ({ ...request, body })));
    return deliver(this.place);
  }

  async published(headers: Record<string, string> = {}): Promise<Published[]> {
    const response = await fetch(`${this.#origin}/builds/json?poll=1`, { headers });
    expect(response.status).toBe(200);
    return Bun.JSONL.parse(await response.text()) as Published[];
  }

  async stop(): Promise<void> {
    this.#server?.kill("SIGKILL");
    await this.#server?.exited;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    this.place[Symbol.dispose]();
  }
}

test("every text arrives with its title, and is cut only above 4,095 bytes", async () => {
  await using ntfy = new Ntfy();
  await ntfy.start(RECIPE);
  const markup = '*a* <b>"é"</b> {{.b}}\n👩‍👩‍👧';
  const cases = [
    [{ text: markup }, markup],
    [{ order: 7 }, '{"order":7}'],
    [{ text: "" }, "triggered"],
    [{ text: " \n" }, "triggered"],
    [{ text: "a".repeat(4_095) }, "a".repeat(4_095)],
    [{ text: "a".repeat(4_096) }, `${"a".repeat(2_046)}…${"a".repeat(2_046)}`],
    [{ text: "日".repeat(1_365) }, "日".repeat(1_365)],
    [{ text: "é".repeat(2_048) }, `${"é".repeat(1_023)}…${"é".repeat(1_023)}`],
    [{ text: `a${"😀".repeat(70_000)}` }, `a${"😀".repeat(511)}…${"😀".repeat(511)}`],
  ] as const;
  expect(await ntfy.send(...cases.map(([body]) => body))).toEqual(cases.map(() => "delivered"));
  expect((await ntfy.published()).map(({ title, message }) => [title, message])).toEqual(
    cases.map(([, message]) => ["büro 日本 🔥", message]),
  );
});

/** Runs some commands, and then a daemon with its own crontabs, whose minutes take 2 s. */
const WITH_CRON = `mount --make-rprivate / && mkdir tables run
mount --bind tables /var/spool/cron/crontabs && mount --bind run /run || exit 1
printf 'MAILTO=""\\nHOME=%s\\n%s\\n' "$HOME" "$3" | crontab -
sh -ec "$1" || exit 1
LD_PRELOAD=$2 FAKETIME="@2026-01-01 02:28:50 x30" exec /usr/sbin/cron -f`;

const README_LINE = blockWith("README.md", "outbox exec").text.trimEnd();
const README_JOB = README_LINE.replace(/^(?:\S+ ){5}/, "");

/** Installs outbox and sets it up as the README does. The crontab leaves cron's own PATH alone. */
function startCron(
  ntfy: Ntfy,
  line: string,
  commands = "",
): AsyncDisposable & { hasEnded(): boolean } {
  const { place } = ntfy;
  const bin = place.file(".local/bin");
  mkdirSync(bin, { recursive: true, mode: 0o700 });
  symlinkSync(BINARY, `${bin}/outbox`);

  const setUp = ntfy.local(blockWith("README.md", "config route").text) + commands;
  const isolated = "unshare --mount --pid --fork --kill-child --mount-proc".split(" ");
  const daemon = Bun.spawn(
    [...isolated, "sh", "-c", WITH_CRON, "sh", setUp, faketime() ?? "", line],
    {
      cwd: place.home,
      env: place.env({ PATH: `${bin}:/usr/bin:/bin` }),
      stdio: ["ignore", "ignore", "ignore"],
    },
  );
  return {
    hasEnded: () => daemon.exitCode !== null,
    async [Symbol.asyncDispose]() {
      daemon.kill("SIGKILL");
      await daemon.exited;
    },
  };
}

test("the README's lines work as printed, by hand and then under cron", async () => {
  await using ntfy = new Ntfy();
  await ntfy.start(null);
  const blockBackup = "test -d backup/outbox; rm -r backup; touch backup";
  await using cron = startCron(ntfy, README_LINE, `${README_JOB}\n${blockBackup}`);

  await until(async () => (await ntfy.place.runLine("jobs")).includes("✗") || cron.hasEnded());
  await until(() => ntfy.place.rows().filter(({ status }) => status === "delivered").length >= 2);
  expect(await ntfy.published()).toMatchObject([
    { title: "note", message: "Backup finished" },
    { title: "backup failed", message: expect.stringContaining("cp: cannot overwrite") },
  ]);
  expect(await ntfy.place.runLine("jobs")).toMatch(/^backup +failing .* ✓✗ {2}exit 1$/m);
}, 300_000);

test("under cron, the README's job reports its failure, recovery and absence across an outage", async () => {
  await using ntfy = new Ntfy();
  const { place } = ntfy;
  await ntfy.start(null);
  await ntfy.stop();

  // The backup fails at its first run and succeeds at its second, which is also its last.
  const backup = "test -e failed && exec truncate -s 0 job; touch failed; echo 'disk full'; exit 3";
  writeFileSync(place.file("backup"), backup);
  const job = README_JOB.replace("25h", "5s").replace(/ -- .*/, " -- sh backup");
  writeFileSync(place.file("job"), `flock -n lock ${job}\n`);
  await using cron = startCron(ntfy, "* * * * * sh job");

  await until(() => place.lines("job").length === 0 || cron.hasEnded());
  await place.sh("flock lock true"); // waits for the end of that run
  expect(place.rows().map(({ status }) => status)).not.toContain("delivered");

  await ntfy.start(null);
  await until(() => place.rows().filter(({ status }) => status === "delivered").length >= 4);
  // The README's first message has no ordering key, so it may arrive between the reports.
  const published = await ntfy.published();
  expect(published).toHaveLength(4);
  expect(published.filter(({ title }) => title !== "note")).toMatchObject([
    { title: "backup failed", message: expect.stringMatching(/Exit code 3[^]*disk full$/) },
    { title: "backup recovered" },
    { title: "backup is overdue" },
  ]);
}, 300_000);

test("a title arrives as one line of text, unless it is an encoded mail header", async () => {
  await using ntfy = new Ntfy();
  await ntfy.start(RECIPE);
  const cases = [
    ['Büro 🔥 *a* <b> "{{.x}}" %41 \\n', 'Büro 🔥 *a* <b> "{{.x}}" %41 \\n'],
    ["a\r\nPriority: 5", "a Priority: 5"],
    ["日".repeat(9_000), `${"日".repeat(249)}…`],
    ["=?UTF-8?Q?a?=", "a"],
  ] as const;
  await ntfy.send(...cases.map(([title]) => ({ title, text: "hi" })));
  expect((await ntfy.published()).map(({ title }) => title)).toEqual(cases.map(([, it]) => it));
});

test.each([
  ["without max_text", ""],
  ["with one byte more", "max_text: 4096B"],
])("%s, the server refuses 4,096 bytes", async (_, limit) => {
  await using ntfy = new Ntfy();
  await ntfy.start(edited(RECIPE, "max_text: 4095B", limit));
  const bodies = [4_095, 4_096].map((length) => ({ text: "a".repeat(length) }));
  expect(await ntfy.send(...bodies)).toEqual(["delivered", "pending"]);
  expect(ntfy.place.row(2).last_error).toMatch(/^HTTP 400.*attachments not allowed/);
});

test("a protected topic delays a message until the token is right", async () => {
  await using ntfy = new Ntfy();
  const header = /`(Authorization: .*?)`/.exec(sectionOf("ntfy"))?.[1];
  await ntfy.start(edited(RECIPE, "headers: {", `headers: { ${header},`), {
    "auth-file": ntfy.place.file("users.db"),
    "auth-default-access": "deny-all",
  });
  const save = (token: string): void =>
    writeFileSync(ntfy.place.file(".config/outbox/ntfy.auth"), `Bearer ${token}\n`, {
      mode: 0o600,
    });
  save(`tk_${"0".repeat(29)}`);
  expect(await ntfy.send({ text: "hi" })).toEqual(["pending"]);
  expect(ntfy.place.row(1).last_error).toStartWith("HTTP 401");
  ntfy.admin("user", "add", "--role=admin", "me");
  const token = /tk_\w+/.exec(ntfy.admin("token", "add", "me"))?.[0] ?? "";
  save(token);
  ntfy.place.ageWaits();
  expect(await deliver(ntfy.place)).toEqual(["delivered"]);
  expect(await ntfy.published({ authorization: `Bearer ${token}` })).toMatchObject([
    { message: "hi" },
  ]);
});

test("a URL carries a token or a password, and a priority, also for an alert", async () => {
  await using ntfy = new Ntfy();
  const { place } = ntfy;
  await ntfy.start(null, {
    "auth-file": place.file("users.db"),
    "auth-default-access": "deny-all",
  });
  ntfy.admin("user", "add", "--role=admin", "me");
  const token = /tk_\w+/.exec(ntfy.admin("token", "add", "me"))?.[0] ?? "";
  const [, documented = ""] = /`(https:\S+priority\S+)`/.exec(sectionOf("ntfy")) ?? [];
  const url = documented
    .replace("https", "http")
    .replace("ntfy.example/TOPIC", `${ntfy.host}/builds`);
  const send = async (login: string, to: string): Promise<void> => {
    await place.runLine(`config route ntfy ${url.replace(":TOKEN", login)} --force`);
    await place.runLine(`enqueue --to ${to} --text ${to} --max-attempts 1 --now`);
  };
  await send("me:wrong", "lost");
  await send(`:${token}`, "token");
  await send(`me:${PASSWORD}`, "password");
  await deliver(place);
  expect(await ntfy.published({ authorization: `Bearer ${token}` })).toMatchObject([
    { message: "token", priority: 4 },
    { message: "password" },
    { message: expect.stringContaining("to lost was dead-lettered") },
  ]);
});

test("a rate limit loses no message", async () => {
  await using ntfy = new Ntfy();
  await ntfy.start(RECIPE, {
    "visitor-request-limit-burst": 2,
    "visitor-request-limit-replenish": "1h",
  });
  await ntfy.place.enqueue({}, {}, {});
  const runner = ntfy.place.background("run");
  const states = (): string =>
    ntfy.place
      .rows()
      .map(({ status, last_error }) => `${status} ${last_error?.slice(0, 8) ?? ""}`.trim())
      .toSorted()
      .join();
  await until(() => /429|dead_letter/.test(states()) && !states().includes("delivering"));
  runner.kill("SIGTERM");
  await runner.exited;
  expect(states()).toBe("delivered,delivered,pending HTTP 429");
});

test("the recipe's pace is the rate at which the server allows requests by default", () => {
  const help = Bun.spawnSync([NTFY, "serve", "--help"]).stdout.toString();
  const [, interval] = /--visitor-request-limit-replenish .*default: "(\w+)"/.exec(help) ?? [];
  expect(recipeOf("ntfy").yaml).toContain(`pace: ${interval}\n`);
});
