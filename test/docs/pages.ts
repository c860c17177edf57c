/** The pages of the documentation, and a reader for each. */
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { type Block, blocksOf } from "./markdown.ts";
import { writeRelease } from "../fixtures/release.ts";
import { Reader, ROOT } from "./reader.ts";

export const found = (pattern: string): string[] =>
  [...new Bun.Glob(pattern).scanSync({ cwd: ROOT })].toSorted();

export const INDEX = "docs/README.md";

export const GUIDES: readonly string[] = found("docs/*.md").filter((page) => page !== INDEX);

/** All pages. They are found in the directory, so that none can be forgotten. */
export const PAGES: readonly string[] = ["README.md", ...found("docs/**/*.md")];

/** The page that needs a PostgreSQL server. test/docs/server.ts follows it. */
export const SERVER_PAGE = "docs/postgres.md";

/** The page that needs a browser. test/browser/docs.test.ts follows it. */
export const BROWSER_PAGE = "docs/dashboard.md";

/** The pages that need ORMs and frameworks. The tests in test/integrations run their examples. */
const ORM_PAGES = ["docs/orms.md", "docs/reference/clients.md"];

/** The pages that need a web server. test/docs/stories.test.ts follows them. */
const STORY_PAGES = ["README.md", "docs/webhooks.md"];

export const LOCAL_PAGES: readonly string[] = PAGES.filter(
  (page) => ![SERVER_PAGE, BROWSER_PAGE, ...ORM_PAGES, ...STORY_PAGES].includes(page),
);

/** The pages that continue in the project of docs/library.md. */
const SHOP_PAGES = [
  "docs/after-commit.md",
  "docs/customer-webhooks.md",
  "docs/library-tests.md",
  "docs/monitoring.md",
  "docs/priorities.md",
  "docs/reference/library.md",
  "docs/running-webhooks.md",
  "docs/schedules.md",
  "docs/switching.md",
  "docs/workers.md",
];

/** For a reference page, the block of its guide that the reader has already run. */
const SET_UP: Readonly<Record<string, readonly [page: string, text: string]>> = {
  "docs/reference/agents.md": ["docs/agents.md", "init --agents"],
  "docs/reference/runner.md": ["docs/cron.md", "systemctl --user"],
  "docs/reference/sqlite.md": ["docs/sql.md", "migrate --install"],
};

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

/** Creates a reader who has installed outbox, and has only what the page builds on. */
export function readerOf(page: string, machine = false): Reader {
  const reader = new Reader(machine);
  if (page === "README.md") reader.hasTerminal = true;
  if (page === "docs/reference/packages.md") writeFirstRelease(reader);
  if (SHOP_PAGES.includes(page)) writeShop(reader);
  // These pages import npm packages.
  if (["docs/library.md", "docs/reference/monitoring.md", ...SHOP_PAGES].includes(page))
    symlinkSync(join(ROOT, "node_modules"), reader.path("~/node_modules"));
  mkdirSync(reader.path("~/.local/bin"), { recursive: true, mode: 0o700 });
  symlinkSync(join(ROOT, "dist/outbox"), reader.path("~/.local/bin/outbox"));
  const setUp = SET_UP[page];
  const screen = setUp === undefined ? null : reader.sh(blockWith(...setUp).text);
  if (screen !== null && screen.code !== 0) throw new Error(`set-up of ${page}: ${screen.text}`);
  return reader;
}

function writeShop(reader: Reader): void {
  reader.write("~/shop/kinds.ts", blockWith("docs/library.md", "// ~/shop/kinds.ts").text);
  mkdirSync(reader.path("~/shop/node_modules"));
  symlinkSync(reader.clone, reader.path("~/shop/node_modules/outbox"));
}

/** Puts the files of a release where the reader would download them. */
function writeFirstRelease(reader: Reader): void {
  writeRelease(reader.clone, `#!/bin/sh\nexec '${join(ROOT, "dist/outbox")}' "$@"\n`);
  symlinkSync(join(ROOT, "scripts/release/install.sh"), join(reader.clone, "install.sh"));
}
