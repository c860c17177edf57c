/** Every view of the page, by the state of the outbox that shows it. */
import type { Browser } from "puppeteer-core";
import type { Workstation } from "../cli/running.ts";
import { HOSTILE } from "../fixtures/web/traffic.ts";
import type { State } from "../fixtures/web/week.ts";
import type { Served } from "./served.ts";
import { Tab } from "./tab.ts";

export interface View {
  readonly name: string;
  readonly query?: string;
  /** The view shows the newest message of this kind. */
  readonly kind?: string;
  /** The view shows the dialogue of this button. */
  readonly button?: RegExp;
}

const LIST = "?view=messages";
const DEAD = `${LIST}&status=dead_letter`;

export const VIEWS: Readonly<Record<State, readonly View[]>> = {
  busy: [
    { name: "overview" },
    { name: "hour", query: "?range=hour" },
    { name: "week", query: "?range=week" },
    { name: "list", query: LIST },
    { name: "pending", query: `${LIST}&status=pending` },
    { name: "no-match", query: `${LIST}&to=nobody` },
    { name: "dead", kind: "archive" },
    { name: "behind", kind: "order" },
    { name: "delivered", kind: "backup" },
    { name: "unacknowledged", kind: "shift" },
    { name: "hostile", kind: HOSTILE.kind },
    { name: "long", kind: "long" },
    { name: "retry", query: DEAD, button: /^Send.*…$/ },
    { name: "purge", query: DEAD, button: /^Delete.*…$/ },
  ],
  sources: [{ name: "sources" }, { name: "sources-list", query: DEAD }],
  calm: [{ name: "calm" }],
  "no-runner": [{ name: "no-runner" }],
  fresh: [{ name: "fresh" }],
};

export async function openView(
  browser: Browser,
  { home, served }: { readonly home: Workstation; readonly served: Served },
  { query, kind, button }: View,
): Promise<Tab> {
  const seq = kind && home.rows().findLast((row) => row.kind === kind)?.seq;
  const tab = await Tab.open(browser, served.address(kind === undefined ? query : `?id=${seq}`));
  if (button !== undefined) await tab.ask(button);
  return tab;
}
