/**
 * Tests the files in dist/release: on a new user with each shell, on a full disk, on other
 * machines, as package, formula and container. Run `npm run test:release` after `npm run release`,
 * or after `npm run release -- --draft`. It needs a Debian machine. A missing tool is an error, so
 * that no test passes by not running.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";

const root = join(import.meta.dir, "../..");
const tool = (name: string, debian = name): readonly [string, boolean, string] => [
  name,
  Bun.which(name) !== null,
  `install the package ${debian}`,
];

/** The required tools, and how to get them. */
const NEEDED: readonly (readonly [what: string, there: boolean, advice: string])[] = [
  ["root", process.getuid?.() === 0, "run it as root, in a machine or container of its own"],
  ["a processor of the kind x64", process.arch === "x64", "run it on such a machine"],
  [
    "dist/release",
    existsSync(join(root, "dist/release/SHA256SUMS")),
    "run npm run release, or npm run release -- --draft",
  ],
  tool("dash"),
  tool("bash"),
  tool("busybox"),
  tool("curl"),
  tool("setpriv", "util-linux"),
  tool("ps", "procps"),
  tool("gcc"),
  tool("qemu-aarch64", "qemu-user"),
  tool("qemu-x86_64", "qemu-user"),
  tool("tini"),
  tool("ruby"),
  tool("mandoc"),
  tool("dpkg"),
  tool("node", "nodejs"),
  tool("npm"),
  tool("git"),
  ["the loader of musl", existsSync("/lib/ld-musl-x86_64.so.1"), "install the package musl"],
  [
    "the C library of arm64",
    existsSync("/usr/aarch64-linux-gnu/lib/libc.so.6"),
    "install the package libc6-arm64-cross",
  ],
];

const missing = NEEDED.filter(([, there]) => !there);
for (const [what, , advice] of missing)
  console.error(`test:release: ${what} is missing; ${advice}`);
if (missing.length > 0) process.exit(1);

// The timeout is long because an emulated processor is slow.
const tests = Bun.spawnSync([process.execPath, "test", "--timeout", "300000", "./test/release"], {
  cwd: root,
  env: { ...process.env, TZ: "UTC" },
  stdio: ["ignore", "inherit", "inherit"],
});
process.exit(tests.exitCode);
