/**
 * Builds dist/outbox, the executable for this machine, and runs it once: `npm run build`. `npm
 * start` and the check call it too. `--to DIRECTORY` installs the executable there instead, and
 * `--man DIRECTORY` installs the man page below that directory: `npm run install:user`.
 */
import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { compileOutbox } from "./compile.ts";
import { exactCommit, git } from "./commit.ts";
import { version } from "../../package.json" with { type: "json" };

const root = join(import.meta.dir, "../..");

// The file is built elsewhere and then renamed. So a test never starts half a file, and a running
// binary does not block the build. The name stays `outbox` because the binary contains it: the same
// sources then give the same file.
let aside: string | undefined;
try {
  const { to, man } = parseArgs({
    options: { to: { type: "string" }, man: { type: "string" } },
  }).values;
  const directory = resolve(to ?? join(root, "dist"));
  const target = join(directory, "outbox");
  mkdirSync(directory, { recursive: true });
  aside = mkdtempSync(join(directory, ".build-"));
  const built = join(aside, "outbox");
  await compileOutbox(built, { version, commit: exactCommit() });
  proveItRuns(built);
  const isUpToDate = to === undefined && (await haveSameBytes(built, target));
  if (!isUpToDate) renameSync(built, target);
  if (to !== undefined) reportInstall(target, directory);
  else console.log(`dist/outbox ${version}, ${Math.round(Bun.file(target).size / 1_000_000)} MB`);
  if (man !== undefined) await installManPage(resolve(man, "man1/outbox.1"));
} catch (error) {
  console.error(`build: ${error instanceof Error ? error.message : String(error)}`);
  process.exitCode = 1;
} finally {
  if (aside !== undefined) rmSync(aside, { recursive: true, force: true });
}

/** Suites that run side by side each build, and must not replace the file under the others. */
async function haveSameBytes(built: string, target: string): Promise<boolean> {
  if (Bun.file(built).size !== Bun.file(target).size) return false;
  return Buffer.compare(await Bun.file(built).bytes(), await Bun.file(target).bytes()) === 0;
}

function reportInstall(target: string, directory: string): void {
  console.log(`Installed outbox ${version}: ${target}`);
  const found = Bun.which("outbox");
  if (found === null) console.log(`Add ${directory} to your PATH.`);
  else if (realpathSync(found) !== realpathSync(target))
    console.log(`Another outbox comes first in your PATH: ${found}`);
}

/** The executable works without the page, so a failure to write it is only a warning. */
async function installManPage(path: string): Promise<void> {
  // The npm package runs this script without `--man`, and does not contain scripts/release.
  const { manual } = await import("../release/manual.ts");
  const page = manual(version, git("show", "--no-patch", "--format=%cs") ?? "");
  try {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, page);
    console.log(`Installed the man page: ${path}`);
    if (Bun.which("man") !== null && !Bun.spawnSync(["man", "-w", "outbox"]).success)
      console.log(`Add ${dirname(dirname(path))} to your MANPATH, so that man finds it.`);
  } catch (error) {
    console.error(`build: cannot install the man page: ${(error as Error).message}`);
  }
}

/** Runs the binary, because a build can succeed and leave one that dies at its start. */
function proveItRuns(binary: string): void {
  const run = Bun.spawnSync([binary, "version"], {
    stdin: "ignore",
    stdout: "pipe",
    stderr: "pipe",
  });
  const said = run.stdout.toString().trim();
  if (run.exitCode === 0 && said.split(" ").at(-1) === version) return;

  // Bun's own error names the option, but not the variable that it came from.
  const hint = process.env["BUN_OPTIONS"]
    ? "outbox does not take every option of Bun; unset BUN_OPTIONS, also where outbox runs"
    : "";
  throw new Error(
    `\`outbox version\` should print ${version}; ` +
      `it printed "${said}", exit ${run.exitCode}\n${run.stderr.toString()}${hint}`,
  );
}
