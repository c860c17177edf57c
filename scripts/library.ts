/**
 * Builds lib/index.cjs, the library for Node 20 and later. npm runs this before it packs or
 * installs from git. `import` and `require` load the same file, so each class exists only once.
 */
import { join } from "node:path";
import { version } from "../package.json" with { type: "json" };
import * as library from "../src/index.ts";

const root = join(import.meta.dir, "..");

/** What Node 20.0 lacks. The replacements are local to the bundle, so no global is patched. */
const REPLACEMENTS: Readonly<Record<string, string>> = {
  "process.getBuiltinModule": `(name) => process.getBuiltinModule
    ? process.getBuiltinModule(name)
    : name.startsWith("node:") ? require("node:module").createRequire("/")(name) : undefined`,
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

/** Writes index.cjs into the directory, and returns its path. */
export async function buildLibrary(outdir: string = join(root, "lib")): Promise<string> {
  const replacements = Object.entries(REPLACEMENTS);
  await Bun.build({
    entrypoints: [join(root, "src/index.ts")],
    outdir,
    naming: "index.cjs",
    target: "node",
    format: "cjs",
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
  return join(outdir, "index.cjs");
}

if (import.meta.main) await buildLibrary();
