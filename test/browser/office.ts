/** A dashboard whose databases are on a given engine. */
import type { Browser } from "puppeteer-core";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { Workstation } from "../support/workstation.ts";
import { REFUSING } from "./scene.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";

export const ENGINES = ["SQLite", "PostgreSQL"] as const;

interface OfficeOptions {
  /** Adds a second source, named `shop`. */
  readonly hasShop?: boolean;
  readonly flags?: readonly string[];
}

/** In each source, message 1 waits for ann and message 2 for bob. Both have the text "order". */
export async function office(
  browser: Browser,
  engine: (typeof ENGINES)[number],
  { hasShop = false, flags = [] }: OfficeOptions = {},
) {
  await using stack = new AsyncDisposableStack();
  const home = stack.use(new Workstation());
  const databaseOf = async (name: string): Promise<string> =>
    engine === "SQLite" ? home.file(`${name}.db`) : stack.use(await freshSchema()).address;
  const sources = hasShop ? { sources: { shop: await databaseOf("shop") } } : {};
  const settings = { database: await databaseOf("own"), dispatch: REFUSING, ...sources };
  home.settings(settings);

  for (const source of hasShop ? ["", " --source shop"] : [""]) {
    if (engine === "PostgreSQL") await home.runLine(`migrate${source}`);
    for (const to of ["ann", "bob"])
      await home.runLine(`enqueue --kind k --to ${to} --text order${source}`);
  }

  const served = stack.use(await serve(home, ...flags));
  const tab = stack.use(await Tab.open(browser, served.address()));
  const open = (query: string): Promise<void> => tab.go(served.address(query));
  const all = stack.move();
  return { home, settings, tab, open, [Symbol.asyncDispose]: () => all.disposeAsync() };
}
