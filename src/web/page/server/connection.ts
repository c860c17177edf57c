/** Sends requests to the server, and listens for its events while the tab is visible. */
import type { CommonViewFields } from "../../shapes.ts";
import type { ServerAnswer } from "./answer.ts";
import { Token } from "./token.ts";

/** The server uses this zone for the times in its sentences. */
const ZONE_NAME = new Intl.DateTimeFormat().resolvedOptions().timeZone;

const RETRY_MS = 2_000;
/**
 * Silence for this long counts as a lost connection. The server sends an event every five seconds,
 * and a dead tunnel reports no error.
 */
const SILENCE_MS = 30_000;

/** Dispatches `state` when a public field changes, and `news` when the views should ask again. */
class Connection extends EventTarget {
  /** `refused`: the token is wrong or missing. */
  state: "open" | "stopped" | "refused" = "open";
  /** What keeps the page from making changes: `--read-only`, or the role in the database. */
  readOnlyBy: "flag" | "role" | null = null;
  private readonly token = new Token();
  /** Ends the current request for events. */
  private listening = new AbortController();
  /** Starts the next request for events. */
  private timer: number | undefined;

  async start(): Promise<void> {
    const listen = () => void this.listen();
    await this.token.find(listen);
    document.addEventListener("visibilitychange", listen);
    listen();
  }

  /** Never rejects. */
  async ask<T>(path: string, method = "GET"): Promise<ServerAnswer<T>> {
    try {
      const headers = { ...this.token.headers(), "x-time-zone": ZONE_NAME };
      const response = await fetch(path, { method, headers });
      const body = (await response.json()) as T & { error?: string };
      if (response.ok) return { value: body, failure: null };
      return {
        value: null,
        failure: { status: response.status, text: body.error ?? response.statusText },
      };
    } catch {
      return { value: null, failure: { status: null, text: "the server is not responding" } };
    }
  }

  refreshViews(): void {
    this.dispatchEvent(new Event("news"));
  }

  noteFrame({ isReadOnly, hasReadOnlyFlag }: CommonViewFields): void {
    const cause = hasReadOnlyFlag ? "flag" : "role";
    const readOnlyBy = isReadOnly ? cause : null;
    if (readOnlyBy === this.readOnlyBy) return;
    this.readOnlyBy = readOnlyBy;
    this.dispatchEvent(new Event("state"));
  }

  private async listen(): Promise<void> {
    this.listening.abort();
    clearTimeout(this.timer);
    if (document.hidden) return;

    this.listening = new AbortController();
    const { signal } = this.listening;
    const ending = await this.readEvents(signal).catch(() => "stopped" as const);
    if (signal.aborted) return;

    clearTimeout(this.timer);
    this.enter(ending);
    if (ending === "refused") this.token.noteRefused();
    else this.listenAgainAfter(RETRY_MS);
  }

  /** Uses `fetch`, because an EventSource cannot send the token. Any event refreshes the views. */
  private async readEvents(signal: AbortSignal): Promise<"stopped" | "refused"> {
    this.listenAgainAfter(SILENCE_MS);
    const response = await fetch("api/events", { headers: this.token.headers(), signal });
    if (response.status === 401) return "refused";
    if (!response.ok || response.body === null) return "stopped";

    this.token.noteAccepted();
    this.enter("open");
    const events = response.body.getReader();
    while (!(await events.read()).done) {
      this.listenAgainAfter(SILENCE_MS);
      this.refreshViews();
    }
    return "stopped";
  }

  private listenAgainAfter(ms: number): void {
    clearTimeout(this.timer);
    this.timer = window.setTimeout(() => {
      this.enter("stopped");
      void this.listen();
    }, ms);
  }

  private enter(state: Connection["state"]): void {
    if (state === this.state) return;
    this.state = state;
    this.dispatchEvent(new Event("state"));
  }
}

export const connection = new Connection();
