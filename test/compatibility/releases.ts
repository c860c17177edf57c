/** The released programs, and the fixtures that were recorded from them. */
import { $ } from "bun";
import { existsSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import type { TestHome, Result } from "../support/home.ts";

const ROOT = join(import.meta.dir, "../..");

/** The releases that support PostgreSQL, oldest first. */
export const COMPATIBLE: readonly string[] = [
  "05bde28",
  "a25a2cf",
  "197ea76b",
  "d43e6a65",
  "2ecf26b8",
  "1564268a",
  "1ac61d77",
  "a41a6376",
  "aa1a355a",
  "3b5fc407",
  "310be44b",
  "e682703e",
  "908589c0",
  "d055fdd3",
];

/** The last release. It alone must keep working on today's schemas. */
export const PREVIOUS: string = COMPATIBLE.at(-1) ?? "";

/** The commits that wrote SQLite schemas 5 and 6, and all later releases. */
export const RELEASES: readonly string[] = ["90c8677", "972233a", ...COMPATIBLE];

export type Run = (args: readonly string[]) => Promise<Result>;

export function fixtureOf(release: string, name: string): string {
  return join(ROOT, "test/fixtures/releases", release, name);
}

/** Builds a release from the git history, once. Returns the directory of its checkout. */
export async function buildRelease(release: string): Promise<string> {
  const directory = join(ROOT, "dist/previous", release);
  if (existsSync(join(directory, "dist/outbox"))) return directory;
  if ((await $`git cat-file -e ${release}`.cwd(ROOT).nothrow().quiet()).exitCode !== 0)
    throw new Error(`this clone lacks commit ${release}; run: git fetch --unshallow`);
  mkdirSync(directory, { recursive: true });
  const paths = ["src", "scripts", "package.json", "tsconfig.json"];
  await $`git archive ${release} ${paths} | tar -x -C ${directory}`.cwd(ROOT);
  await runBuildScript(directory, "build.ts");
  return directory;
}

/** Runs a build script in a release's checkout. Up to 0.11.0, these are in `scripts` itself. */
export async function runBuildScript(checkout: string, name: string): Promise<void> {
  const folder = existsSync(join(checkout, "scripts/build")) ? "scripts/build" : "scripts";
  await $`${process.execPath} ${join(folder, name)}`.cwd(checkout).quiet();
}

export function runWith(binary: string, place: TestHome, env: Record<string, string> = {}): Run {
  return async (args) => {
    const result = await $`${binary} ${args}`.cwd(place.home).env(place.env(env)).nothrow().quiet();
    return { code: result.exitCode, stdout: String(result.stdout), stderr: String(result.stderr) };
  };
}

/** Returns the output of a command line that must succeed. */
export async function succeed(run: Run, line: string): Promise<string> {
  const { code, stdout, stderr } = await run(line.split(" "));
  if (code !== 0) throw new Error(`outbox ${line} exited ${code}: ${stderr}`);
  return stdout;
}
