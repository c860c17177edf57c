/** Installs the package tarball. test/release/package_managers.test.ts covers git and clones. */
import { afterAll, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import { packLibrary } from "../../scripts/release/library_tarball.ts";
import { quoted } from "../../src/core/text.ts";
import { brokenLinks } from "../docs/markdown.ts";
import { startRegistry } from "./registry.ts";
import { ROOT, User } from "./user.ts";

/** The suite also runs on machines that have only Bun. */
const [PACK, INSTALL_GLOBALLY] =
  Bun.which("npm") === null
    ? ["bun pm pack --destination", "bun add -g"]
    : ["npm pack --pack-destination", "npm install -g"];

const publisher = new User({});
const server = await startRegistry(publisher.file("registry"));
afterAll(async () => {
  await server.stop(true);
  publisher[Symbol.dispose]();
});
await publisher.install(`cd ${quoted(ROOT)}; ${PACK} "$HOME"`);
const tarball = publisher.file(`outbox-${version}.tgz`);
const newUser = (): User => new User({ npm_config_registry: server.url.href });

test("a global install delivers, and its cron line survives an update", async () => {
  using user = newUser();
  await user.install(`${INSTALL_GLOBALLY} --ignore-scripts ${quoted(tarball)}`);
  await user.expectDelivery("outbox");
  const line = await user.sh("PATH=/usr/bin:/bin .local/bin/outbox service cron");
  expect(line).toEndWith(` ${quoted(user.file(".local/bin/outbox"))} run --once\n`);
  expect(await user.sh("outbox --no-such-flag 2>/dev/null || echo $?")).toBe("2\n");
});

test.each([
  ["the full package", async () => tarball],
  ["the library", () => packLibrary(publisher.home)],
])("every link in the manual of %s leads to a file in it", async (_, pack) => {
  using user = newUser();
  await user.sh(`tar -xzf ${quoted(await pack())}`);
  const read = (file: string) => (existsSync(file) ? readFileSync(file, "utf8") : null);
  const pages = [...new Bun.Glob("package/**/*.md").scanSync(user.home)];
  expect(pages).toContain("package/docs/reference/library.md");
  const broken = pages.flatMap((page) =>
    brokenLinks(read(user.file(page)) ?? "", (to) => read(user.file(join(dirname(page), to)))).map(
      (link) => `${page}: ${link}`,
    ),
  );
  expect(broken).toEqual([]);
});

test("with hoisted dependencies, concurrent first calls build the complete program", async () => {
  using user = newUser();
  const outbox = user.file("node_modules/.bin/outbox");
  await user.install(`bun add ${quoted(tarball)}`);
  const calls = [1, 2, 3].map(() => user.sh(`${quoted(outbox)} version`));
  for (const output of await Promise.all(calls)) expect(output).toBe(`outbox ${version}\n`);
  await user.expectDelivery(quoted(outbox));
  // The Node build of `yaml` would print the settings.
  expect(await user.sh(`LOG_TOKENS=1 ${quoted(outbox)} config check`)).toMatch(/^.*: ok\n$/);

  await using web = Bun.spawn([outbox, "web"], { env: user.env });
  const url = new TextDecoder().decode((await web.stdout.getReader().read()).value).trim();
  const [, path = ""] = /src="([^"]+\.js)"/.exec(await (await fetch(url)).text()) ?? [];
  const script = await fetch(new URL(path, url));
  expect(script.headers.get("content-type")).toContain("javascript");
  // The signal must reach outbox, not a shell that waits for it.
  web.kill("SIGTERM");
  expect(await web.exited).toBe(0);
});

test("a read-only install compiles into a private cache, and again after an update", async () => {
  using user = newUser();
  await user.install(`bun add ${quoted(tarball)}`);
  // Root can write anywhere, but must leave another user's package alone.
  await user.sh(`${process.getuid?.() === 0 ? "chown 65534" : "chmod 555"} node_modules/outbox`);
  try {
    await user.expectDelivery("node_modules/.bin/outbox");
    expect(existsSync(user.file("node_modules/outbox/dist"))).toBe(false);
    expect(statSync(user.file(".cache/outbox")).mode & 0o777).toBe(0o700);
    const cached = user.file(`.cache/outbox${user.home}/node_modules/outbox/outbox`);
    const { ino } = statSync(cached);
    await user.sh(
      "touch -t 202001010000 node_modules/outbox/bin; node_modules/.bin/outbox version",
    );
    expect(statSync(cached).ino).not.toBe(ino);
    // A current cache needs no Bun.
    await user.sh("rm -r node_modules/@oven; node_modules/.bin/outbox version");
  } finally {
    await user.sh("chmod 755 node_modules/outbox");
  }
});

test("--omit=optional installs the library without Bun, and the command names the fix", async () => {
  using user = newUser();
  await user.install(`bun add --omit=optional ${quoted(tarball)}`);
  expect(statSync(tarball).size).toBeLessThan(3_000_000);
  expect(readdirSync(user.file("node_modules"))).not.toContain("@oven");
  expect(readdirSync(user.file("node_modules/outbox"))).not.toContain("test");
  await user.expectLibrary();
  await user.expectNodeLibrary();
  await user.sh("mkdir -p .local/bin; cd .local/bin; echo 'echo 1.0.0' > bun; chmod +x bun");
  expect(await user.sh("node_modules/.bin/outbox version || echo $?")).toMatch(
    /--omit=optional.*\n69\n$/,
  );
});
