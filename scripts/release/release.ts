/**
 * Makes a release in dist/release: `npm run release`. It has a compressed executable for each
 * machine, packages, licences and checksums. Equal commits give equal files. It refuses a changed
 * tree, a version without a date in CHANGELOG.md, and a failed check. `--draft` skips these
 * conditions. A draft is for tests, not for publication.
 */
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { repository, version } from "../../package.json" with { type: "json" };
import { exactCommit, git } from "../build/commit.ts";
import { compileOutbox, type Origin } from "../build/compile.ts";
import { gzip } from "./archive.ts";
import { entryOf } from "./changelog.ts";
import { debianPackage } from "./debian.ts";
import { packLibrary } from "./library_tarball.ts";
import { licences, LICENSES } from "./licences.ts";
import { manual } from "./manual.ts";
import { placeOf } from "./place.ts";
import { fetchRuntime } from "./runtime.ts";
import { fileOf, type Target, TARGETS } from "./targets.ts";
import { containerFile, formula, installer, type Release } from "./texts.ts";

const root = join(import.meta.dir, "../..");
const dist = join(root, "dist");

const { values } = parseArgs({ options: { draft: { type: "boolean", default: false } } });
const entry = entryOf(readFileSync(join(root, "CHANGELOG.md"), "utf8"), version);
const commit = exactCommit();

const refusal = values.draft ? null : refused();
if (refusal === null) await make();
else {
  console.error(`release: ${refusal}`);
  process.exitCode = 1;
}

/** Returns why no release can be made. Null if it can. The quick checks come first. */
function refused(): string | null {
  if (commit === null)
    return "the tree differs from its commit; commit or remove what `git status` shows";
  if (entry === null)
    return `CHANGELOG.md has no dated entry for ${version}; write one: ## [${version}] - YYYY-MM-DD`;
  const passes = (...flags: string[]): boolean =>
    Bun.spawnSync([process.execPath, "scripts/suites/check.ts", ...flags], {
      cwd: root,
      stdio: ["ignore", "inherit", "inherit"],
    }).success;
  return passes() && passes("--slow") && passes("--mutations")
    ? null
    : "the checks fail; fix what they report";
}

/**
 * Makes the release in a temporary directory and renames that at the end, so that nobody gets half
 * a release.
 */
async function make(): Promise<void> {
  mkdirSync(dist, { recursive: true });
  const work = mkdtempSync(join(dist, ".release-"));
  const out = join(work, "release");
  mkdirSync(out);
  try {
    await write(out, work);
    rmSync(join(dist, "release"), { recursive: true, force: true });
    renameSync(out, join(dist, "release"));
    console.log(`dist/release: outbox ${version}, ${commit ?? "no exact commit"}`);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}

async function write(out: string, work: string): Promise<void> {
  const [commitS = "0", day = "1970-01-01"] = (
    git("show", "--no-patch", "--format=%ct %cs") ?? ""
  ).split(" ");
  const beside = {
    manual: manual(version, day),
    licenses: await licences(),
    license: readFileSync(join(root, "LICENSE"), "utf8"),
  };
  writeFileSync(join(out, "outbox.1"), beside.manual);
  writeFileSync(join(out, LICENSES), beside.licenses);
  writeFileSync(join(out, "LICENSE"), beside.license);

  for (const target of TARGETS) {
    const program = await programFor(target, work);
    const name = fileOf(target);
    const packed = gzip(program);
    writeFileSync(join(out, name), packed);
    if (target.debian !== undefined)
      writeFileSync(
        join(out, `outbox_${version}_${target.debian}.deb`),
        debianPackage({
          version,
          architecture: target.debian,
          program,
          manual: beside.manual,
          copyright: `${beside.license}\n${beside.licenses}`,
          epochS: Number(commitS),
        }),
      );
    console.log(`${name}, ${megabytes(packed)} of ${megabytes(program)} MB`);
    // Without this, all programs stay in memory until the end: 5 GB.
    Bun.gc(true);
  }

  packFullPackage(out);
  await packLibrary(out);
  const place = placeOf(repository, version);
  const release: Release = { version, place, sums: sumsOf(out) };
  const installText = readFileSync(join(root, "scripts/release/install.sh"), "utf8");
  writeFileSync(join(out, "install.sh"), installer(installText, place), { mode: 0o755 });
  writeFileSync(join(out, "outbox.rb"), formula(release));
  writeFileSync(join(out, "Containerfile"), containerFile(release));
  writeFileSync(join(out, "NOTES.md"), `${entry?.text ?? "A draft."}\n`);
  const lines = [...sumsOf(out)].map(([name, sum]) => `${sum}  ${name}\n`);
  writeFileSync(join(out, "SHA256SUMS"), lines.join(""));
  if (place === null)
    console.log(
      "`repository` in package.json is empty: install.sh takes --from, and outbox.rb has a blank",
    );
}

/** Returns the executable. Starts it if it is for this machine. */
async function programFor(target: Target, work: string): Promise<Uint8Array<ArrayBuffer>> {
  const origin: Origin = { version, commit };
  const directory = mkdtempSync(join(work, `${target.name}-`));
  const file = join(directory, "outbox");
  const executable = fetchRuntime(target.runtime, directory);
  await compileOutbox(file, origin, { target: target.bun, executable });
  if (isThisMachine(target)) proveItRuns(file);
  const program = readFileSync(file);
  rmSync(directory, { recursive: true });
  return program;
}

function isThisMachine({ name }: Target): boolean {
  return name === `${process.platform}-${process.arch}`;
}

function proveItRuns(file: string): void {
  const run = Bun.spawnSync([file, "version", "--json"], { stdin: "ignore", stderr: "pipe" });
  const said = run.stdout.toString();
  if (run.exitCode !== 0 || !said.includes(`"version":"${version}"`))
    throw new Error(`\`outbox version\` failed: ${said}${run.stderr.toString()}`);
}

/** Makes the npm package of the CLI and the library, with the files that package.json lists. */
function packFullPackage(out: string): void {
  const run = Bun.spawnSync(["npm", "pack", "--silent", `--pack-destination=${out}`], {
    cwd: root,
    stdin: "ignore",
    stderr: "pipe",
  });
  if (run.exitCode !== 0) throw new Error(`\`npm pack\` failed\n${run.stderr.toString()}`);
}

function sumsOf(directory: string): ReadonlyMap<string, string> {
  const sum = (name: string): string =>
    new Bun.CryptoHasher("sha256").update(readFileSync(join(directory, name))).digest("hex");
  return new Map(
    readdirSync(directory)
      .toSorted()
      .map((name) => [name, sum(name)]),
  );
}

function megabytes(bytes: Uint8Array): number {
  return Math.round(bytes.length / 1e6);
}
