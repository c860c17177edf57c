/**
 * `npm run test:integrations`: the packed library with real drivers, ORMs and schema tools, on Bun
 * and several versions of Node. Anything missing is an error. Arguments go to `bun test`, and
 * names such as clients.test.ts select files.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { version } from "../../package.json" with { type: "json" };
import { installPackages } from "../../test/fixtures/postgres/programs.ts";
import {
  bunPath,
  MODULES,
  nodePath,
  nodeVariable,
  OLDEST_NODE,
  PRISMA_SHOP,
  REFUSED_BUNS,
  REFUSED_NODES,
  run,
  SQLITE_VERSIONS,
  sqlitePath,
  TSC,
} from "../../test/integrations/project.ts";
import { packLibrary } from "../release/library_tarball.ts";
import { ensureRequirements } from "./requirements.ts";

const root = join(import.meta.dir, "../..");
const INSTALL_MS = 900_000;

ensureRequirements("test:integrations");
for (const project of [join(MODULES, ".."), PRISMA_SHOP])
  await run(["node", join(root, "scripts/build/in_step.mjs")], project).catch(() =>
    installPackages(project),
  );
for (const owner of [
  join(MODULES, ".."),
  join(PRISMA_SHOP, "node_modules/@prisma/adapter-better-sqlite3"),
])
  await run(["node", "-e", "require('better-sqlite3')()"], owner).catch(() =>
    run(["npm", "run", "build-release"], join(owner, "node_modules/better-sqlite3"), INSTALL_MS),
  );

for (const node of [OLDEST_NODE, ...REFUSED_NODES]) {
  if (existsSync(nodePath(node))) continue;
  if (Bun.which("micromamba") === null || nodeVariable(node) in process.env)
    fail(
      `set ${nodeVariable(node)} to the path of Node ${node}, or unset it and install micromamba`,
    );
  const create = ["micromamba", "create", "-y", "-p", join(nodePath(node), "../..")];
  await run([...create, "-c", "conda-forge", `nodejs=${node}`], root, INSTALL_MS);
}

for (const sqlite of SQLITE_VERSIONS.filter((each) => !existsSync(sqlitePath(each)))) {
  if (Bun.which("micromamba") === null)
    fail("install micromamba, which fetches older SQLite builds");
  const create = ["micromamba", "create", "-y", "-p", join(sqlitePath(sqlite), "../..")];
  await run([...create, "-c", "conda-forge", `libsqlite=${sqlite}`], root, INSTALL_MS);
}

for (const bun of REFUSED_BUNS.filter((each) => !existsSync(bunPath(each)))) {
  const name = `bun-${process.platform}-${process.arch.replace("arm64", "aarch64")}`;
  const prefix = join(bunPath(bun), "../..");
  mkdirSync(prefix, { recursive: true });
  await run(["npm", "pack", `@oven/${name}@${bun}`], prefix, INSTALL_MS);
  await run(["tar", "-xzf", `oven-${name}-${bun}.tgz`, "--strip-components=1"], prefix);
}

const installed = join(MODULES, "outbox");
rmSync(installed, { recursive: true, force: true });
mkdirSync(installed);
await run(["npm", "pack", "--pack-destination", installed], root);
await run(["tar", "-xzf", `outbox-${version}.tgz`, "--strip-components=1"], installed);
await packLibrary(installed);

for (const provider of ["postgresql", "sqlite"]) {
  const schema = join(MODULES, `${provider}.prisma`);
  writeFileSync(
    schema,
    `generator client {\nprovider = "prisma-client-js"\noutput = "generated-${provider}"\n}
    datasource db {\nprovider = "${provider}"\n}
    model orders {\nid Int @id\n}`,
  );
  await run(["node", join(MODULES, "prisma/build/index.js"), "generate", "--schema", schema]);
}

// This also checks each client's types against the published declarations.
await run([...TSC, "-p", "app"]);

const args = process.argv.slice(2);
const files = args.filter((arg) => arg.endsWith(".test.ts"));
const tests = [
  process.execPath,
  "test",
  "--timeout=300000",
  ...(files.length === 0 ? [""] : files).map((file) => `./test/integrations/${basename(file)}`),
  ...args.filter((arg) => !files.includes(arg)),
];
process.exitCode = await Bun.spawn(tests, { cwd: root, stdio: ["ignore", "inherit", "inherit"] })
  .exited;

function fail(fix: string): never {
  console.error(`test:integrations cannot run: ${fix}`);
  process.exit(1);
}
