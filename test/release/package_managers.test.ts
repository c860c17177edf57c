/**
 * Every documented way to install with npm, Bun or git delivers a message. Dependencies come from
 * the registry that this machine is configured to use. Git installs take the current commit.
 */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { existsSync, readFileSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import { quoted } from "../../src/core/text.ts";
import { until } from "../support/workstation.ts";
import { scratch } from "../support/basics.ts";
import { ROOT, User } from "../install/user.ts";

const shared = scratch();
afterAll(() => shared[Symbol.dispose]());
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^(?:OUTBOX_|XDG_|npm_|BUN_INSTALL)/i.test(name),
);
const registryEnv = {
  ...Object.fromEntries(inherited),
  npm_config_userconfig: join(homedir(), ".npmrc"),
  npm_config_registry: (await Bun.$`npm config get registry`.text()).trim(),
  npm_config_cache: shared.file("npm"),
  BUN_INSTALL_CACHE_DIR: shared.file("bun"),
};
const repository = shared.file("outbox.git");
await Bun.$`git clone --bare ${ROOT} ${repository}`.quiet();
await Bun.$`npm pack --pack-destination ${shared.path}`.cwd(ROOT).quiet();
const SOURCES = {
  tarball: quoted(shared.file(`outbox-${version}.tgz`)),
  git: quoted(`git+file://${repository}`),
};

test.each([
  ["npm install -g --install-links", "git"],
  ["bun add -g", "tarball"],
] as const)("%s from %s", async (command, source) => {
  using user = new User(registryEnv);
  await user.install(`${command} ${SOURCES[source]}`);
  await user.expectDelivery("outbox");
});

test.each([
  ["npm install", "git"],
  ["bun add", "git"],
  ["bun add", "tarball"],
] as const)("%s from %s in a project", async (command, source) => {
  using user = new User(registryEnv);
  await user.install(`${command} ${SOURCES[source]}`);
  await user.expectDelivery("node_modules/.bin/outbox");
  await user.expectLibrary();
});

test.each([
  ["npm install", "git"],
  ["npm install --omit=dev --omit=optional", "git"],
  ["npm install --ignore-scripts --omit=optional", "tarball"],
] as const)("Node imports the library after %s from %s", async (command, source) => {
  using user = new User(registryEnv);
  await user.install(`${command} ${SOURCES[source]}`);
  await user.expectNodeLibrary();
});

test("npx from the tarball, with a warning for services", async () => {
  using user = new User(registryEnv);
  const npx = `npx --yes file:${SOURCES.tarball}`;
  await user.expectDelivery(npx, user.install);
  expect(await user.install(`${npx} service cron >/dev/null`)).toContain("npx");
});

test("without optional dependencies, the command compiles with the Bun in PATH", async () => {
  using user = new User(registryEnv);
  await user.install(`npm install --omit=optional ${SOURCES.tarball}`);
  expect(existsSync(user.file("node_modules/@oven/bun-linux-x64"))).toBe(false);
  await user.expectDelivery("node_modules/.bin/outbox", user.install);
});

test.each(["npm install -g", "bun add -g"])(
  "after %s by root, both root and another user get each update",
  async (command) => {
    using root = new User(registryEnv);
    using other = new User({});
    await root.install(`umask 022; chmod 755 ..; ${command} ${SOURCES.tarball}`);
    await other.sh("chown -hR 65534:65534 ..");
    const launcher = quoted(root.file(".local/bin/outbox"));
    const outbox = `setpriv --reuid 65534 --regid 65534 --clear-groups ${launcher}`;
    await other.expectDelivery(outbox);
    await root.expectDelivery("outbox");
    await root.install(`umask 022; tar -xzf ${SOURCES.tarball}; cd package
      npm pkg set version=99.0.0; npm pack --ignore-scripts; cd ..
      ${command} "$HOME/package/outbox-99.0.0.tgz"`);
    expect(await other.sh(`${outbox} version`)).toBe("outbox 99.0.0\n");
    expect(await root.sh("outbox version")).toBe("outbox 99.0.0\n");
  },
);

test("install:user installs a fresh clone, also while a runner is using the old file", async () => {
  using user = new User(registryEnv);
  await user.install(`git clone ${quoted(repository)} clone; cd clone; npm run install:user`);
  await user.expectDelivery("outbox");
  const binary = user.file(".local/bin/outbox");
  const { ino } = statSync(binary);
  await using runner = Bun.spawn([binary, "run"], { env: user.env, stderr: "ignore" });
  await user.install("cd clone; npm run install:user; cd ..; rm -rf clone");
  expect(statSync(binary).ino).not.toBe(ino);
  await user.sh("outbox enqueue --kind note --to me --text updated");
  await until(() => readFileSync(user.file("messages.txt"), "utf8").includes("updated"));
  expect(runner.exitCode).toBeNull();
});

// The command and the scripts run in the pinned Bun, whichever Bun has installed them.
describe("with only a Bun that the library refuses", () => {
  const old = "1.4.5";
  const directory = shared.file(`bun-${old}`);
  beforeAll(async () => {
    await Bun.$`mkdir ${directory}`;
    await Bun.$`npm pack @oven/bun-linux-x64@${old}`.cwd(directory).quiet();
    await Bun.$`tar -xzf oven-bun-linux-x64-${old}.tgz --strip-components=1`.cwd(directory);
  });
  const withOldBun = (user: User, script: string): Promise<string> =>
    user.sh(script, { ...registryEnv, HOME: user.home, PATH: `${directory}/bin:/usr/bin:/bin` });

  test.each(["tarball", "git"] as const)("the command from %s delivers", async (source) => {
    using user = new User(registryEnv);
    await withOldBun(user, `bun add ${SOURCES[source]}`);
    await user.expectDelivery("bun run --silent outbox", (script) => withOldBun(user, script));
  });

  test("`bun run start` works in a fresh clone", async () => {
    using user = new User(registryEnv);
    const script = `git clone ${quoted(repository)} clone; cd clone; bun run start`;
    expect(await withOldBun(user, script)).toContain("delivered");
  });
});
