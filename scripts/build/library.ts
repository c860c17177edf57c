/**
 * Builds lib/index.cjs, the library for Node 20 and later. npm runs this before it packs or
 * installs from git. `import` and `require` load the same file, so each class exists only once.
 */
import { join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import * as library from "../../src/index.ts";

const root = join(import.meta.dir, "../..");

/**
 * An application's ESM bundle has no `require`, and before Node 20.16 no `getBuiltinModule` either.
 * Its bundler inlines this file and keeps the import. Without a bundler, the file is never loaded.
 */
const FOR_BUNDLES = { name: "builtins.mjs", text: 'export { default } from "node:module";\n' };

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

/** What Node 20.0 lacks. The replacements are local to the bundle, so no global is patched. */
const REPLACEMENTS: Readonly<Record<string, string>> = {
  "process.getBuiltinModule": `(name) => {
    if (process.getBuiltinModule) return process.getBuiltinModule(name);
    if (!name.startsWith("node:")) return undefined;
    let modules;
    try {
      modules = require("node:module");
    } catch {
      modules = require("./${FOR_BUNDLES.name}").default;
    }
    return modules.createRequire("/")(name);
  }`,
  "Map.groupBy": `(items, keyOf) => {
    const groups = new Map();
    Array.from(items).forEach((item, index) => {
      const key = keyOf(item, index);
      if (groups.has(key)) groups.get(key).push(item);
      else groups.set(key, [item]);
    });
    return groups;
  }`,
  "Promise.withResolvers": `() => {
    const result = {};
    result.promise = new Promise((resolve, reject) => Object.assign(result, { resolve, reject }));
    return result;
  }`,
  "Symbol.dispose": `Symbol.dispose ?? Symbol.for("Symbol.dispose")`,
  "Symbol.asyncDispose": `Symbol.asyncDispose ?? Symbol.for("Symbol.asyncDispose")`,
};

const localName = (name: string): string => `$${name.replace(".", "_")}`;

/** Writes the build into the directory, and returns the path of index.cjs. */
export async function buildLibrary(outdir: string = join(root, "lib")): Promise<string> {
  const replacements = Object.entries(REPLACEMENTS);
  await Bun.build({
    entrypoints: [join(root, "src/index.ts")],
    outdir,
    naming: "index.cjs",
    target: "node",
    format: "cjs",
    plugins: [BUILTINS],
    define: {
      ...Object.fromEntries(replacements.map(([name]) => [name, localName(name)])),
      OUTBOX_VERSION: JSON.stringify(version),
    },
    banner: [
      '"use strict";',
      ...replacements.map(([name, code]) => `const ${localName(name)} = ${code};`),
    ].join("\n"),
    // Node scans for this form to find the named exports of a CommonJS module.
    footer: `0 && (module.exports = { ${Object.keys(library).join(", ")} });`,
  });
  await Bun.write(join(outdir, FOR_BUNDLES.name), FOR_BUNDLES.text);
  return join(outdir, "index.cjs");
}

if (import.meta.main) await buildLibrary();
