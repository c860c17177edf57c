/**
 * Strict projects compile against the packed declarations. One with `declaration: true` exports
 * what the library gives it, without annotations.
 */
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { Project, TARBALLS } from "./packed.ts";
import { MODULES, TSC } from "./project.ts";

const COMPILERS = { 5: ["node", join(MODULES, "typescript5/bin/tsc")], 7: TSC };
const EXTENSIONS = { nodenext: ["mts", "cts"], bundler: ["ts"] };

const DECLARING = {
  strict: true,
  declaration: true,
  emitDeclarationOnly: true,
  skipDefaultLibCheck: true,
  target: "es2022",
  types: [],
  rootDir: "src",
  outDir: "out",
};
const UNUSABLE_TYPE = /node_modules|"outbox\/|: any\b/;

const SETUP = `
import { type BodySchema, OutboxClient, type Database, type AsyncTransaction } from "outbox";
export declare const db: Database;
export declare const tx: AsyncTransaction;
declare const body: BodySchema<{ order: string }, { order: number }>;
export const outbox = new OutboxClient(db, { kinds: { paid: { body }, note: {} } });
export const untyped = new OutboxClient(db);`;

/** The module with these does not import the package, like most modules of an application. */
const METHODS = [
  "outbox",
  "outbox.kinds.paid.body",
  "outbox.inbox",
  "untyped",
  "outbox.get(1)",
  "(await outbox.get(1))!.history[0]",
  "(await outbox.list())[0]",
  "outbox.stats()",
  "(await outbox.stats()).lag",
  "(await outbox.holds())[0]",
  "outbox.hold({ all: true })",
  "outbox.resume({ all: true })",
  "outbox.retry(1)",
  "outbox.retry({ all: true })",
  "outbox.cancel(1)",
  "outbox.purge({ all: true })",
  "{ acked: await outbox.ack(1, '') }",
  "outbox.inbox.begin('billing', '1')",
  "outbox.enqueue(db, 'paid', { order: '1' })",
  "outbox.enqueue(tx, 'note', {})",
  "outbox.enqueueMany(db, [{ kind: 'note', body: {} }])[0]",
  "outbox.revive(db, [], { reset_epoch: 0 })[0]",
  "outbox.deliver([], {})",
  "outbox.work({})",
  "outbox.work({}).stop()",
  "outbox.drain({})",
  ...["list", "hold", "retry", "enqueue", "work", "drain", "deliver"].map(
    (name) => `{ all: taken(outbox.${name}) }`,
  ),
  "taken(outbox.list)[0]",
  "taken(outbox.enqueue)[3]",
  "taken(outbox.work)[0]",
  "taken(outbox.drain)[1]",
  "taken(taken(outbox.work)[0].paid!)[0]",
  "taken(taken(outbox.work)[1]!.on_event!)[0]",
];

const FUNCTIONS = [
  "library",
  "{ Client: library.OutboxClient, webhook: library.webhook }",
  "taken(library.installSql)[1]",
  "new library.OutboxError('no', '')",
  "({} as ConstructorParameters<typeof library.OutboxError>)[3]",
  "new library.Permanent('')",
];

/** Exports each value, and a copy whose declaration must spell out the type of every field. */
function exporting(expressions: readonly string[]): string {
  const lines = expressions.flatMap((expression, at) => [
    `export const value${at} = async () => (${expression});`,
    `export const fields${at} = async () => ({ ...(await value${at}()) });`,
  ]);
  return `declare function taken<A extends unknown[]>(f: (...args: A) => unknown): A;
    ${lines.join("\n")}`;
}

function emittedBy(project: Project): string {
  return readdirSync(project.file("out"))
    .map((name) => readFileSync(project.file(`out/${name}`), "utf8"))
    .join("");
}

const cases = (["full", "library"] as const).flatMap((tarball) =>
  (["npm", "pnpm"] as const).flatMap((layout) =>
    (["5", "7"] as const).flatMap((compiler) =>
      (["nodenext", "bundler"] as const).map(
        (resolution) => [tarball, layout, compiler, resolution] as const,
      ),
    ),
  ),
);

test.each(cases)(
  "the %s package in %s's layout, TypeScript %s, %s",
  async (tarball, layout, compiler, moduleResolution) => {
    const compilerOptions = {
      ...DECLARING,
      module: moduleResolution === "bundler" ? "esnext" : "nodenext",
      moduleResolution,
    };
    using project = new Project({ "tsconfig.json": JSON.stringify({ compilerOptions }) });
    await project.unpack(TARBALLS[tarball], layout);
    for (const extension of EXTENSIONS[moduleResolution]) {
      const setup = `"./setup.${extension.replace("ts", "js")}"`;
      project.write({
        [`src/setup.${extension}`]: SETUP,
        [`src/methods.${extension}`]: `import { db, outbox, tx, untyped } from ${setup};
          export const f = () => outbox.get("1");
          ${exporting(METHODS)}`,
        [`src/functions.${extension}`]: `import * as library from "outbox";
          ${exporting(FUNCTIONS)}`,
      });
    }
    expect(await project.run(...COMPILERS[compiler])).toBe("");

    const emitted = emittedBy(project);
    expect(emitted).toContain('import("outbox").Transition');
    expect(emitted).not.toMatch(UNUSABLE_TYPE);
  },
);

const EVERY_MEMBER = readFileSync(join(import.meta.dir, "app/every_member.ts"), "utf8");

test.each(["5", "7"] as const)(
  "a strict program uses every member of OutboxClient, as ESM and CommonJS, in TypeScript %s",
  async (compiler) => {
    const compilerOptions = {
      ...DECLARING,
      exactOptionalPropertyTypes: true,
      noImplicitOverride: true,
      noUncheckedIndexedAccess: true,
      module: "nodenext",
    };
    using project = new Project({
      "tsconfig.json": JSON.stringify({ compilerOptions }),
      "src/esm.mts": EVERY_MEMBER,
      "src/commonjs.cts": EVERY_MEMBER,
    });
    await project.unpack(TARBALLS.library);
    expect(await project.run(...COMPILERS[compiler])).toBe("");

    expect(readdirSync(project.file("out")).toSorted()).toEqual(["commonjs.d.cts", "esm.d.mts"]);
    expect(emittedBy(project)).not.toMatch(UNUSABLE_TYPE);
  },
);

/** The default target is ES5, for which a declaration must not have a `#private` member. */
test.each(["--lib es2022,dom", "--skipLibCheck"])(
  "a program compiles for the default target of TypeScript 5, with %s",
  async (flags) => {
    using project = new Project({
      "shop.ts": `${SETUP}
        export const placed = outbox.enqueue(tx, "paid", { order: "7" });
        export const worker = outbox.work({ paid: ({ body }) => body.order.toFixed() });`,
    });
    await project.unpack(TARBALLS.library);
    const command = [...COMPILERS[5], "--strict", "--noEmit", ...flags.split(" "), "shop.ts"];
    expect(await project.run(...command)).toBe("");
  },
);
