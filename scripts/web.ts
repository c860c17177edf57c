/**
 * `npm run test:web`: the page in real browsers, behind nginx and through ssh. A missing tool is an
 * error, so no test passes by not running.
 */
import { join } from "node:path";
import { dependencies } from "../test/browser/package.json";
import { PROGRAMS } from "../test/browser/programs.ts";
import { installPackages } from "../test/fixtures/postgres/programs.ts";

const root = join(import.meta.dir, "..");
const TESTS = "./test/browser";
const LINT = ["node_modules/oxlint/bin/oxlint", "--type-check", "--type-aware", "--deny-warnings"];

const missing = Object.entries(PROGRAMS).filter(([, path]) => path === null);
for (const [name] of missing) console.error(`test:web cannot run: install ${name}`);
// Tests fill a disk, give a database to another user, and start an sshd.
const isRoot = Bun.spawnSync(["sh", "-c", "unshare --mount true"]).success;
if (!isRoot) console.error("test:web cannot run: run it as root on Linux, with the right to mount");
if (missing.length > 0 || !isRoot) process.exit(1);

for (const [name, version] of Object.entries(dependencies)) {
  const manifest = Bun.file(join(root, TESTS, "node_modules", name, "package.json"));
  const found = (await manifest.json().catch(() => null)) as { version: string } | null;
  if (found?.version !== version) await installPackages(join(root, TESTS));
}

const codes = [await bun(...LINT, TESTS), await bun("test", "--timeout=120000", TESTS)];
process.exit(codes.every((code) => code === 0) ? 0 : 1);

function bun(...args: readonly string[]): Promise<number> {
  return Bun.spawn([process.execPath, ...args], {
    cwd: root,
    stdio: ["ignore", "inherit", "inherit"],
  }).exited;
}
