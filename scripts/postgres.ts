/**
 * `npm run test:postgres`: storms and failover on several hosts, and all other tests of PostgreSQL
 * on its oldest supported version. A missing tool is an error, so no test passes by not running.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { BIN } from "../test/cluster/server.ts";
import { faketime } from "./faketime.ts";

const root = join(import.meta.dir, "..");

/** What the tests need of the machine. The names of packages are those of Debian. */
const NEEDED: readonly (readonly [advice: string, isThere: boolean])[] = [
  ["run it as root on Linux, with the right to make namespaces", works("unshare -nmui true")],
  ["install postgresql-15, or set TEST_POSTGRES_BIN", existsSync(join(BIN, "pg_basebackup"))],
  ["install iproute2", works("command -v ip")],
  ["install util-linux", works("command -v nsenter && command -v setpriv")],
  ["install libfaketime, or name its library in LIBFAKETIME", faketime() !== null],
  ["install pgbouncer", works("command -v pgbouncer")],
  ["install openssl", works("command -v openssl")],
  ["install nodejs", works("command -v node")],
  ["install python3-psycopg", works("/usr/bin/python3 -c 'import psycopg'")],
];

const missing = NEEDED.filter(([, isThere]) => !isThere);
for (const [advice] of missing) console.error(`test:postgres cannot run: ${advice}`);
if (missing.length > 0) process.exit(1);

// The tests on several hosts mostly wait for leases, so the others run beside them.
const files = [...new Bun.Glob("./test/cluster/*.test.ts").scanSync({ cwd: root })].toSorted();
const onHosts = files.filter((file) => /storm|failover/.test(file));
const others = files.filter((file) => !onHosts.includes(file));
const codes = await Promise.all([
  runTests(onHosts),
  runTests(["./test/store/contract", "./test/postgres", ...others]),
]);
process.exit(codes.every((code) => code === 0) ? 0 : 1);

function works(command: string): boolean {
  return Bun.spawnSync(["sh", "-c", command]).success;
}

async function runTests(paths: readonly string[]): Promise<number> {
  const tests = Bun.spawn([process.execPath, "test", "--timeout", "120000", ...paths], {
    cwd: root,
    env: { ...process.env, TZ: "UTC", TEST_POSTGRES_BIN: BIN, TEST_POSTGRES_URL: undefined },
    stdio: ["ignore", "inherit", "pipe"],
  });
  console.error(await tests.stderr.text());
  return tests.exited;
}
