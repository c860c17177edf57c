/**
 * Tests the files in dist/release: on a new user with each shell, on a full disk, on other
 * machines, as package, formula and container. Run `npm run test:release` after `npm run release`,
 * or after `npm run release -- --draft`. It needs a Debian machine. A missing tool is an error, so
 * that no test passes by not running.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { ensureRequirements } from "./requirements.ts";

const root = join(import.meta.dir, "../..");

ensureRequirements("test:release");
if (!existsSync(join(root, "dist/release/SHA256SUMS"))) {
  console.error("test:release needs dist/release; run npm run release, with or without -- --draft");
  process.exit(1);
}

// The timeout is long because an emulated processor is slow.
const tests = Bun.spawnSync([process.execPath, "test", "--timeout", "300000", "./test/release"], {
  cwd: root,
  env: { ...process.env, TZ: "UTC" },
  stdio: ["ignore", "inherit", "inherit"],
});
process.exit(tests.exitCode);
