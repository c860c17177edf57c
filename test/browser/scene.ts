/** What most tests begin with: a browser, a few messages, their server and a tab. */
import { afterAll } from "bun:test";
import type { Browser } from "puppeteer-core";
import { sh, Workstation } from "../support/workstation.ts";
import { chromium } from "./browsers.ts";
import { serve } from "./served.ts";
import { Tab } from "./tab.ts";

/** Starts a browser for the tests of one file. */
export async function browserOfFile(start = chromium): Promise<Browser> {
  const browser = await start();
  afterAll(() => browser.close());
  return browser;
}

export const REFUSING = { notify_template: sh("echo no such mailbox >&2; exit 1") };

/** Messages 1 and 2 to ann and 3 to bob are dead. 4 to ann and 5 to bob wait. */
export async function smallHome(): Promise<Workstation> {
  const home = new Workstation().settings({ dispatch: REFUSING });
  await addDead(home, "ann", "ann", "bob");
  for (const to of ["ann", "bob"])
    await home.runInProcess(["enqueue", "--kind=ping", `--to=${to}`, "--delay=1h"], {
      stdout: /./,
    });
  return home;
}

export async function addDead(home: Workstation, ...destinations: readonly string[]) {
  await home.enqueue(...destinations.map((deliver_to) => ({ deliver_to, max_attempts: 1 })));
  await home.runUnchecked(["run", "--once"]);
}

export function seqsIn(home: Workstation, status: string): number[] {
  return home.rows().flatMap((row) => (row.status === status ? [row.seq] : []));
}

/** Shows a view of the small home. */
export async function scene(browser: Browser, query = "", ...flags: readonly string[]) {
  await using stack = new AsyncDisposableStack();
  const home = stack.use(await smallHome());
  const served = stack.use(await serve(home, ...flags));
  const tab = stack.use(await Tab.open(browser, served.address(query)));
  const all = stack.move();
  return { home, served, tab, [Symbol.asyncDispose]: () => all.disposeAsync() };
}
