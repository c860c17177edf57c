/**
 * Writes types/, the declarations of the library for programs of other projects, whose compilers do
 * not know our settings. Run `bun scripts/build/types.ts` after a change of what `src/index.ts`
 * exports. With `--check`, it writes nothing and fails if the files are stale.
 */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";

const root = join(import.meta.dir, "../..");
const target = join(root, "types");
const ENTRY = "index.d.ts";
const CLIENT = join("library", "client.d.ts");

/** Returns the text of index.d.ts and of every file that it imports, by name. */
export function declarations(): ReadonlyMap<string, string> {
  const out = mkdtempSync(join(tmpdir(), "outbox-types-"));
  try {
    emit(out);
    // The build for Node is CommonJS, which both kinds of module can import.
    const files = new Map([["package.json", '{ "type": "commonjs" }\n']]);
    const ahead = [ENTRY];
    for (let name = ahead.pop(); name !== undefined; name = ahead.pop()) {
      if (files.has(name)) continue;
      const text = readFileSync(join(out, name), "utf8");
      // A compiler accepts imports that end in `.ts` only with a special setting.
      const portable = text.replaceAll(RELATIVE, '$1.js"');
      files.set(name, name === CLIENT ? withSpreadableMethods(portable) : portable);
      for (const [, path = ""] of text.matchAll(RELATIVE))
        ahead.push(`${join(dirname(name), path.slice(path.indexOf(".")))}.d.ts`);
    }
    return files;
  } finally {
    rmSync(out, { recursive: true, force: true });
  }
}

/** Matches a relative import up to its `.ts"`. */
const RELATIVE = /((?:from |import\()"\.{1,2}\/[^"]*)\.ts"/g;

/**
 * Declares the methods of `OutboxClient`, which follow its constructor, in an interface of the same
 * name. They are bound, so `{ ...outbox }` has them. TypeScript knows that only for the methods of
 * an interface, and properties would keep a subclass from overriding them with methods.
 */
function withSpreadableMethods(declaration: string): string {
  const [constructor] = /^ {4}constructor\(.*\n/m.exec(declaration) ?? [];
  if (constructor === undefined) throw new Error(`types: ${CLIENT} has no constructor`);
  const methods = "export interface OutboxClient<K extends Kinds = Kinds> {\n";
  return declaration.replace(constructor, () => `${constructor}}\n${methods}`);
}

function emit(out: string): void {
  const project = join(out, "tsconfig.json");
  const compilerOptions = {
    noEmit: false,
    declaration: true,
    emitDeclarationOnly: true,
    noCheck: true, // the linter does that
    stripInternal: true,
    rootDir: join(root, "src"),
    outDir: out,
    typeRoots: [join(root, "node_modules/@types")],
  };
  const files = [join(root, "src", "index.ts"), join(root, "src", "text_files.d.ts")];
  writeFileSync(
    project,
    JSON.stringify({ extends: join(root, "tsconfig.json"), compilerOptions, files, include: [] }),
  );
  const run = Bun.spawnSync(
    [process.execPath, join(root, "node_modules/typescript/bin/tsc"), "-p", project],
    { stdin: "ignore" },
  );
  if (run.exitCode !== 0)
    throw new Error(`tsc failed\n${run.stdout.toString()}${run.stderr.toString()}`);
}

/** Reads the files that are in types/ now. */
function standing(): ReadonlyMap<string, string> {
  try {
    const names = readdirSync(target, { recursive: true, encoding: "utf8" }).filter((name) =>
      /\.(?:ts|json)$/.test(name),
    );
    return new Map(names.map((name) => [name, readFileSync(join(target, name), "utf8")]));
  } catch {
    return new Map();
  }
}

if (import.meta.main) {
  const fresh = declarations();
  if (!parseArgs({ options: { check: { type: "boolean" } } }).values.check) {
    rmSync(target, { recursive: true, force: true });
    for (const [name, text] of fresh) {
      mkdirSync(dirname(join(target, name)), { recursive: true });
      writeFileSync(join(target, name), text);
    }
  } else {
    const found = standing();
    const stale = [...new Set([...fresh.keys(), ...found.keys()])].filter(
      (name) => fresh.get(name) !== found.get(name),
    );
    if (stale.length > 0) {
      console.error(`types: ${stale.join(", ")} in types/ stale; run \`npm run types\``);
      process.exitCode = 1;
    }
  }
}
