/** Runs tests of test/library on Node, against the packed package. */
import { fileURLToPath } from "node:url";
import { defineConfig } from "vitest/config";

const path = (relative: string) => fileURLToPath(new URL(relative, import.meta.url));

export default defineConfig({
  root: path("../../../library"),
  cacheDir: path("../../node_modules/.cache/vitest"),
  oxc: { target: "node26" },
  resolve: {
    alias: {
      "bun:test": path("./runner.js"),
      "../fixtures/library.ts": path("./library.js"),
      "../../src/index.ts": path("../../node_modules/outbox/lib/index.cjs"),
    },
  },
  test: { testTimeout: 60_000, env: { TEST_LONG: "1" } },
});
