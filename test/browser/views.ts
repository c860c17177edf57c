/** Every view of the page, by the state of the outbox that shows it. */
import type { Browser } from "puppeteer-core";
import type { Workstation } from "../support/workstation.ts";
import { HOSTILE } from "../fixtures/web/traffic.ts";
import type { State } from "../fixtures/web/week.ts";
import type { Served } from "./served.ts";
import { Tab } from "./tab.ts";

export interface View {
  readonly name: string;
  /** The view must show this, so that a page of errors does not pass for it. */
  readonly text?: string;
  readonly query?: string;
  /** The view shows the newest message of this kind. */
  readonly kind?: string;
  /** The view shows the dialog of this button. */
  readonly button?: RegExp;
}

export const RETRY = /^Retry.*…$/;
export const CANCEL = /^Cancel.*…$/;
export const PURGE = /^Purge.*…$/;

export const LIST = "?view=messages";
export const DEAD = `${LIST}&status=dead_letter`;

export const VIEWS: Readonly<Record<State, readonly View[]>> = {
  busy: [
    { name: "overview", text: "circuit breaker" },
    { name: "hour", text: "Last hour", query: "?range=hour" },
    { name: "week", text: "Last week", query: "?range=week" },
    { name: "list", text: "Older", query: LIST },
    { name: "pending", text: "38 messages", query: `${LIST}&status=pending` },
    { name: "search", text: "your turn", query: `${LIST}&search=TURN` },
    { name: "search-error", text: "Error of message", query: `${LIST}&search=pager` },
    { name: "error", text: "Retry dead letters", query: `${LIST}&error=e` },
    { name: "held", text: "bank holiday", query: `${LIST}&to=bank.example.com` },
    { name: "hold", query: `${LIST}&to=seat-5`, button: /^Hold/ },
    { name: "no-match", text: "No messages match", query: `${LIST}&to=nobody` },
    { name: "dead", text: "Broken pipe", kind: "archive" },
    { name: "behind", text: "ordering key", kind: "order" },
    { name: "delivered", text: "ops@example.com", kind: "backup" },
    { name: "unacknowledged", text: "your turn", kind: "shift" },
    { name: "hostile", text: "<marquee>", kind: HOSTILE.kind },
    { name: "long", text: "a-very-long-path", kind: "long" },
    { name: "retry", text: "24 messages", query: DEAD, button: RETRY },
    { name: "purge", text: "24 messages", query: DEAD, button: PURGE },
  ],
  sources: [
    { name: "sources", text: "36 dead-lettered" },
    { name: "sources-list", text: "shop:", query: DEAD },
  ],
  calm: [{ name: "calm", text: "All is well" }],
  "no-runner": [{ name: "no-runner", text: "Delivery has stopped" }],
  fresh: [{ name: "fresh", text: "outbox init" }],
};

export async function openView(
  browser: Browser,
  { home, served }: { readonly home: Workstation; readonly served: Served },
  { text = "", query, kind, button }: View,
): Promise<Tab> {
  const seq = kind && home.rows().findLast((row) => row.kind === kind)?.seq;
  const tab = await Tab.open(browser, served.address(kind === undefined ? query : `?id=${seq}`));
  await tab.shows(text);
  if (button !== undefined) await tab.ask(button);
  return tab;
}
