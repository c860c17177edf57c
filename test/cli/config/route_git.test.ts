/** `config route` keeps the secrets that it saves out of Git. */
import { expect } from "bun:test";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const NTFY = ["config", "route", "ntfy", "https://ntfy.example/SECRET"];
const DIRECTORY = ".config/outbox";
const SAVED = { stdout: /sends to/ };

/** Runs a script in the directory of the settings. */
async function prepare(home: Workstation, script: string): Promise<void> {
  const line = `umask 077 && mkdir -p ${DIRECTORY} && cd ${DIRECTORY} && ${script}`;
  expect(await home.sh(line)).toMatchObject({ code: 0 });
}

/** Makes the home a repository if it is none, and returns the secrets that Git stages. */
async function stagedSecrets(home: Workstation): Promise<string> {
  const result = await home.sh("git init -q && git add -A && ! git grep --cached -l SECRET");
  return result.code === 0 ? "" : result.stdout + result.stderr;
}

const gitignoreOf = (home: Workstation): string =>
  readFileSync(home.file(`${DIRECTORY}/.gitignore`), "utf8");

test("Git stages the settings, but no secret", async () => {
  using home = new Workstation();
  await prepare(home, "git init -q ~");
  await home.runInProcess(NTFY, SAVED);
  const pushover = ["config", "route", "pushover", "--kind", "k"];
  await home.runInProcess(pushover, SAVED, { stdin: "SECRET\nSECRET" });
  expect(await stagedSecrets(home)).toBe("");
  expect((await home.sh("git ls-files")).stdout).toContain("settings.yaml");
});

rareTest.each([
  ["*.bak", "*.bak\n/ntfy.url\n"],
  ["", "/ntfy.url\n"],
  ["a\r\nntfy.url\r\n", "a\r\nntfy.url\r\n"],
  ["/ntfy.url", "/ntfy.url"],
  ["# /ntfy.url\n", "# /ntfy.url\n/ntfy.url\n"],
  ["/ntfy.url\n!*.url\n", "/ntfy.url\n!*.url\n/ntfy.url\n"],
])("the .gitignore %j becomes %j, also for a later repository", async (before, after) => {
  using home = new Workstation();
  await prepare(home, `printf %s '${before}' > .gitignore`);
  await home.runInProcess(NTFY, SAVED);
  await home.runInProcess(NTFY, SAVED);
  expect(gitignoreOf(home)).toBe(after);
  expect(await stagedSecrets(home)).toBe("");
});

rareTest("a name with wildcards is listed so that it matches only itself", async () => {
  const http = { url: { file: "ntfy [a]*?\\.url" } };
  using home = new Workstation().settings({ dispatch: { http }, alerts: { on: [] } });
  await home.runInProcess([...NTFY, "--force"], { ...SAVED, stderr: /(?:)/ });
  expect(gitignoreOf(home)).toBe("/ntfy \\[a]\\*\\?\\\\.url\n");
  expect(await stagedSecrets(home)).toBe("");
});

rareTest("a repeat lists a secret that was saved earlier, and says if Git tracks it", async () => {
  using home = new Workstation();
  await home.runInProcess(NTFY, SAVED);
  await prepare(home, "rm .gitignore && git init -q && git add -A");
  await home.runInProcess(NTFY, { stdout: /already/, stderr: /Git tracks .*git rm --cached/ });
  expect(gitignoreOf(home)).toBe("/ntfy.url\n");
});

const LINK = "touch ~/shared && ln -s ~/shared .gitignore";

rareTest.each([
  [LINK, /\.gitignore: Git does not follow that symlink.*regular file/s],
  ["mkdir .gitignore", /not a regular file/],
  ["printf a > .gitignore && touch ntfy.url && git add -A && rm ntfy.url", /git rm --cached/],
])("after %s, no secret is saved in a work tree", async (script, stderr) => {
  using home = new Workstation();
  await prepare(home, `git init -q && ${script}`);
  const files = () => home.sh(`ls -A ${DIRECTORY}; cat ${DIRECTORY}/.gitignore`);
  const before = await files();
  await home.runInProcess(NTFY, { code: 1, stderr });
  expect(await files()).toEqual(before);
});

rareTest.each([
  ["git init -q && echo '*.url' > .git/info/exclude", ""],
  ["true", /cannot list the secret file ntfy\.url/],
])("a symlink as .gitignore is no obstacle after %s", async (script, stderr) => {
  using home = new Workstation();
  await prepare(home, `${script} && ${LINK}`);
  await home.runInProcess(NTFY, { ...SAVED, stderr });
  expect(gitignoreOf(home)).toBe("");
});

rareTest("the entry needs no Git on the PATH", async () => {
  using home = new Workstation();
  await prepare(home, "git init -q ~");
  await home.runInProcess(NTFY, SAVED, { env: { PATH: "/missing" } });
  expect(await stagedSecrets(home)).toBe("");
});

rareTest.each(["true", "printf a > .gitignore"])(
  "after %s, a secret that cannot be saved leaves no entry",
  async (script) => {
    // With the recipe's extension, this name is too long for the file system.
    const file = `pushover${"x".repeat(243)}.url`;
    using home = new Workstation().settings({ dispatch: { http: { url: { file } } } });
    await prepare(home, script);
    const before = readdirSync(home.file(DIRECTORY));
    const expected = { code: 74, stdout: /./, stderr: /nothing was changed/ };
    await home.runInProcess(["config", "route", "pushover", "--force"], expected, {
      stdin: "a\nb",
    });
    expect(readdirSync(home.file(DIRECTORY))).toEqual(before);
    if (existsSync(home.file(`${DIRECTORY}/.gitignore`))) expect(gitignoreOf(home)).toBe("a");
  },
);
