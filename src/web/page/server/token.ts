/**
 * Keeps the token of this tab, and shares it with other tabs of the same URL. A cookie would
 * do that too, but it would go to every port of the loopback.
 */
import { storage } from "../tab_storage.ts";

const NAME = `outbox token ${location.pathname}`;
/** A tab posts this to ask for a token. Everything else on the channel is a token. */
const REQUEST = "?";
/** How long a new tab waits for a token from other tabs. A later reply is still accepted. */
const TIMEOUT_MS = 250;

export class Token {
  /** Null if there is none. A server on a socket needs none. */
  private value: string | null = null;
  /** Only a token that has worked goes to other tabs. */
  private hasWorked = false;
  /** Tokens that the server has refused. A hidden tab may still offer one of an earlier server. */
  private readonly refused = new Set<string | null>();
  private readonly channel = new BroadcastChannel(NAME);
  private onNew = () => {};

  /** Looks in the URL, in this tab and in other tabs. `onNew` is called for each later token. */
  async find(onNew: () => void): Promise<void> {
    this.channel.addEventListener("message", ({ data }) => this.hear(String(data)));
    addEventListener("hashchange", () => this.takeFromUrl());

    this.value = storage()?.getItem(NAME) ?? null;
    this.takeFromUrl();
    if (this.value === null)
      await new Promise<void>((resolve) => {
        this.onNew = resolve;
        setTimeout(resolve, TIMEOUT_MS);
        this.post(REQUEST);
      });
    this.onNew = onNew;
  }

  headers(): Record<string, string> {
    return this.value === null ? {} : { authorization: `Bearer ${this.value}` };
  }

  noteAccepted(): void {
    this.hasWorked = true;
    this.offer();
  }

  noteRefused(): void {
    this.hasWorked = false;
    this.refused.add(this.value);
    this.post(REQUEST);
  }

  /** Removes the token from the URL, so that the URL can be shown and sent. */
  private takeFromUrl(): void {
    const given = location.hash.slice(1);
    if (given === "") return;
    history.replaceState(history.state, "", location.pathname + location.search);
    // Any other fragment is ignored, so that a link with an anchor cannot overwrite the token.
    if (/^[0-9a-f]{32}$/.test(given)) this.keep(given);
  }

  private hear(message: string): void {
    if (message === REQUEST) this.offer();
    else if (!this.hasWorked && message !== this.value && !this.refused.has(message))
      this.keep(message);
  }

  private keep(value: string): void {
    this.value = value;
    this.hasWorked = false;
    storage()?.setItem(NAME, value);
    this.onNew();
  }

  private offer(): void {
    if (this.hasWorked && this.value !== null) this.post(this.value);
  }

  private post(message: string): void {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel takes none
    this.channel.postMessage(message);
  }
}
