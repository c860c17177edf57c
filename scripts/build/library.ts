/**
 * Builds lib/index.cjs, the library for Node. npm runs this before it packs or installs from git.
 * `import` and `require` load the same file, so each class exists only once.
 */
import { join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import * as library from "../../src/index.ts";

const root = join(import.meta.dir, "../..");

/** Loads Node's modules without `require`, which would fail in an ESM bundle. */
const BUILTINS: Bun.BunPlugin = {
  name: "builtins",
  setup(build) {
    // Bun's own helpers import node:module, and the build drops them only if it stays external.
    build.onResolve({ filter: /^node:(?!module$)/ }, ({ path }) => ({
      path,
      namespace: "builtin",
    }));
    build.onLoad({ filter: /^/, namespace: "builtin" }, ({ path }) => ({
      contents: `module.exports = process.getBuiltinModule(${JSON.stringify(path)});`,
      loader: "js",
    }));
  },
};

/** Writes the build into the directory, and returns the path of index.cjs. */
export async function buildLibrary(outdir: string = join(root, "lib")): Promise<string> {
  await Bun.build({
    entrypoints: [join(root, "src/index.ts")],
    outdir,
    naming: "index.cjs",
    target: "node",
    format: "cjs",
    plugins: [BUILTINS],
    define: { OUTBOX_VERSION: JSON.stringify(version) },
    banner: '"use strict";',
    // Node scans for this form to find the named exports of a CommonJS module.
    footer: `0 && (module.exports = { ${Object.keys(library).join(", ")} });`,
  });
  return join(outdir, "index.cjs");
}

if (import.meta.main) await buildLibrary();
