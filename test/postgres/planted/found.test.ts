/** Tests the tests: each fault in a PostgreSQL function must make the named test fail. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { SERVER_URL } from "../../fixtures/postgres/database.ts";
import { FAULTS } from "./faults.ts";

test.each(FAULTS)("a test finds that $name", async ({ name, foundBy: [file, title] }) => {
  const preload = ["--preload", join(import.meta.dir, "preload.ts")];
  const only = ["--test-name-pattern", `^(?!SQLite).*${RegExp.escape(title)}`];
  const child = Bun.spawn(
    [process.execPath, "test", "--timeout=30000", ...preload, ...only, `./test/${file}`],
    {
      cwd: join(import.meta.dir, "../../.."),
      env: {
        ...process.env,
        TEST_POSTGRES_URL: SERVER_URL,

        TEST_PLANTED_FAULT: name,
      },
      stdio: ["ignore", "ignore", "pipe"],
    },
  );
  const output = Bun.stripANSI(await child.stderr.text());
  // An expectation must fail. An error of the server would only show that the fault is badly made.
  expect(output).toMatch(/expect\(received\)|^\+ Received/m);
  expect(await child.exited).toBe(1);
});
