/** Attempts that last until a test ends them, and the check marks of the rows meanwhile. */
import { rmSync, writeFileSync } from "node:fs";
import { sh, until, type Workstation } from "../support/workstation.ts";
import type { Tab } from "./tab.ts";

/** An attempt ends with the exit code in the file `code`, once that exists. */
export const GATED = {
  notify_template: sh(`until [ -s code ]; do kill -0 $PPID || exit; sleep 0.05; done
    echo mailbox is busy >&2; exit "$(cat code)"`),
  backoff: { base: "1h", max: "1h" },
  circuit: { failures: 0 },
};

/** Starts an attempt of the `count` due messages. Returns the function that ends these attempts. */
export async function beginAttempts(
  home: Workstation,
  count: number,
): Promise<(exitCode: number) => Promise<void>> {
  rmSync(home.file("code"), { force: true });
  const runner = home.background("run", "--once");
  await until(async () => (await home.listField("seq", "--status delivering")).length === count);
  return async (exitCode) => {
    writeFileSync(home.file("code"), String(exitCode));
    await runner.exited;
  };
}

/** Makes one whole attempt of the `count` due messages. */
export async function attempt(home: Workstation, count: number, exitCode: number): Promise<void> {
  const end = await beginAttempts(home, count);
  await end(exitCode);
}

/** Clicks the checkboxes of these messages, and leaves the table, so that its rows can move. */
export async function toggle(tab: Tab, ...refs: readonly (number | string)[]): Promise<void> {
  for (const ref of refs) await tab.page.locator(`[aria-label='Select message ${ref}']`).click();
  await tab.page.focus("main");
  await tab.page.mouse.move(0, 0);
  await tab.painted();
}

/** Returns the IDs of the checked rows, from the top. */
export async function checked(tab: Tab): Promise<string> {
  return (await tab.text("tbody tr:has(:checked) .ref")).replaceAll("\n", " ");
}
