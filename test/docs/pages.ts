/** The pages of the documentation, and a reader for each. */
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { type Block, blocksOf } from "./markdown.ts";
import { writeRelease } from "../fixtures/release.ts";
import { Reader, ROOT } from "./reader.ts";

/** All pages. They are found in the directory, so that none can be forgotten. */
export const PAGES: readonly string[] = [
  "README.md",
  ...[...new Bun.Glob("docs/*.md").scanSync({ cwd: ROOT })].toSorted(),
];

/** The page that needs a PostgreSQL server. test/docs/server.ts follows it. */
export const SERVER_PAGE = "docs/postgres.md";

/** The page that needs a browser. test/browser/docs.test.ts follows it. */
export const BROWSER_PAGE = "docs/dashboard.md";

/** The page that needs ORMs. test/integrations/schema_tools.test.ts runs its examples. */
const ORM_PAGE = "docs/orms.md";

export const LOCAL_PAGES: readonly string[] = PAGES.filter(
  (page) => ![SERVER_PAGE, BROWSER_PAGE, ORM_PAGE].includes(page),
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

/** Creates a reader who has installed outbox, but has no settings and no database. */
export function readerOf(page: string, machine = false): Reader {
  const reader = new Reader(machine);
  if (page === "README.md") reader.hasTerminal = true;
  if (page === "docs/install.md") writeFirstRelease(reader);
  if (page === "docs/library.md" || page === "docs/schedules.md")
    mkdirSync(reader.path("~/shop"), { mode: 0o700 });
  // These pages import npm packages.
  if (["docs/library.md", "docs/monitoring.md", "docs/schedules.md"].includes(page))
    symlinkSync(join(ROOT, "node_modules"), reader.path("~/node_modules"));
  mkdirSync(reader.path("~/.local/bin"), { recursive: true, mode: 0o700 });
  symlinkSync(join(ROOT, "dist/outbox"), reader.path("~/.local/bin/outbox"));
  return reader;
}

/** Puts the files of a release where the reader would download them. */
function writeFirstRelease(reader: Reader): void {
  writeRelease(reader.clone, `#!/bin/sh\nexec '${join(ROOT, "dist/outbox")}' "$@"\n`);
  symlinkSync(join(ROOT, "scripts/release/install.sh"), join(reader.clone, "install.sh"));
}
