/** The pages of the documentation, and a reader for each. */
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { hostClock } from "../../src/platform/host.ts";
import { type Block, blocksOf, stepsOf } from "./markdown.ts";
import { writeRelease } from "../fixtures/release.ts";
import { Reader, ROOT } from "./reader.ts";

/** All pages. They are found in the directory, so that none can be forgotten. */
export const PAGES: readonly string[] = [
  "README.md",
  ...[...new Bun.Glob("docs/*.md").scanSync({ cwd: ROOT })].toSorted(),
];

/** The pages that need a PostgreSQL server. test/docs/server.ts follows them. */
export const SERVER_PAGES: readonly string[] = ["docs/postgres-programs.md", "docs/team.md"];

/** The page that needs a browser. test/browser/docs.test.ts follows it. */
export const BROWSER_PAGE = "docs/web.md";

export const LOCAL_PAGES: readonly string[] = PAGES.filter(
  (page) => ![...SERVER_PAGES, BROWSER_PAGE].includes(page),
);

export function textOf(page: string): string {
  return readFileSync(join(ROOT, page), "utf8");
}

/** Returns the only block of a page that contains this text. */
export function blockWith(page: string, text: string): Block {
  const [block, ...others] = blocksOf(textOf(page)).filter((each) => each.text.includes(text));
  if (block === undefined || others.length > 0)
    throw new Error(
      `${page} has ${others.length + (block === undefined ? 0 : 1)} blocks with ${text}`,
    );
  return block;
}

/**
 * Makes a reader at the beginning of a page. A reader of docs/ has already followed the README. So
 * the program, its settings, the first messages and the directory of the example program exist.
 * The heartbeat guide starts from an empty home.
 */
export function readerOf(page: string, machine = false): Reader {
  const reader = new Reader(machine);
  if (page === "README.md" || page === "docs/install.md") writeFirstRelease(reader);
  if (page === "README.md" || page === "docs/heartbeats.md") return reader;
  writeFirstSettings(reader);
  mkdirSync(dirname(reader.path(DATABASE)), { recursive: true, mode: 0o700 });
  writeFileSync(reader.path(DATABASE), recentDatabase(), { mode: 0o600 });
  for (const directory of ["~/.local/bin", "~/shop"])
    mkdirSync(reader.path(directory), { mode: 0o700 });
  symlinkSync(join(ROOT, "dist/outbox"), reader.path("~/.local/bin/outbox"));
  return reader;
}

/** Puts the files of a release where the reader would download them. */
function writeFirstRelease(reader: Reader): void {
  writeRelease(reader.clone, `#!/bin/sh\nexec '${join(ROOT, "dist/outbox")}' "$@"\n`);
  symlinkSync(join(ROOT, "scripts/release/install.sh"), join(reader.clone, "install.sh"));
}

const DATABASE = "~/.local/state/outbox/outbox.db";
const REUSE_MS = 5_000;
let latest: { readonly bytes: Uint8Array; readonly madeMs: number } | null = null;

/** The pages expect that the failed message of the README still waits. In an old copy it is due. */
function recentDatabase(): Uint8Array {
  if (latest === null || hostClock.monotonicMs() - latest.madeMs > REUSE_MS)
    latest = { bytes: databaseOfReadme(), madeMs: hostClock.monotonicMs() };
  return latest.bytes;
}

function databaseOfReadme(): Uint8Array {
  using reader = new Reader();
  writeFirstSettings(reader);
  const { code, text } = reader.sh(
    stepsOf(blockWith("README.md", "$ outbox run --once").text)
      .map(({ command }) => command)
      .join("\n"),
  );
  if (code !== 0) throw new Error(`the first messages of the README: exit ${code}: ${text}`);
  return readFileSync(reader.path(DATABASE));
}

function writeFirstSettings(reader: Reader): void {
  const { file, text } = blockWith("README.md", "notify_template");
  reader.write(file ?? "", text);
  mkdirSync(reader.path("~/delivered"), { mode: 0o700 });
}
