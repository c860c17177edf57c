/** Tells open dashboards when to refresh. While none is listening, no database is open. */
import type { Context } from "../app/context.ts";
import type { Source } from "../app/database/databases.ts";
import { openOptions, withStore } from "../app/database/open.ts";
import { knownSources } from "../app/status/status.ts";
import { createInspector } from "../app/status/surroundings.ts";
import { wakeups } from "../app/messages/watch.ts";
import { isConnectionUrl } from "../core/text.ts";
import { Refusal } from "./access.ts";

/** The least time between two events. A busy runner commits thousands of times a second. */
export const GAP_MS = 500;
/**
 * Dashboards also refresh on a timer, because a killed runner or a mistake in the settings changes
 * no database.
 */
export const TICK_MS = 5_000;
export const MAX_LISTENERS = 200;
const MAX_UNREAD = 8;

type Listener = ReadableStreamDefaultController<string>;

export class Events {
  private readonly context: Context;
  private readonly listeners = new Set<Listener>();
  /** Aborted when the last listener leaves. */
  private watching = new AbortController();
  /** Whether something changed that the listeners have not heard of. */
  private hasNews = false;
  /** Whether the latest change was reported less than `GAP_MS` ago. */
  private isResting = false;

  constructor(context: Context) {
    this.context = context;
  }

  /** @throws Refusal if too many pages listen */
  listen(): Response {
    if (this.listeners.size >= MAX_LISTENERS)
      throw new Refusal(
        429,
        `too many open dashboards (limit ${MAX_LISTENERS})`,
        "close some tabs",
      );

    let listener: Listener;
    const stream = new ReadableStream<string>(
      {
        start: (controller) => this.add((listener = controller)),
        cancel: () => this.remove(listener),
      },
      { highWaterMark: MAX_UNREAD },
    );

    // Without the second header, nginx collects the events instead of passing them on.
    const headers = { "content-type": "text/event-stream", "x-accel-buffering": "no" };
    return new Response(stream, { headers });
  }

  close(): void {
    this.watching.abort();
  }

  private add(listener: Listener): void {
    this.listeners.add(listener);
    send([listener], "tick");
    if (this.listeners.size > 1) return;
    this.watching = new AbortController();
    void this.watchAll(this.watching.signal);
  }

  private remove(listener: Listener): void {
    this.listeners.delete(listener);
    if (this.listeners.size === 0) this.close();
  }

  /** Each source has a loop of its own, so that a silent server delays no other. */
  private async watchAll(stop: AbortSignal): Promise<void> {
    const watched = new Map<string, AbortController>();
    while (!stop.aborted) {
      // An error in the settings is ignored here, because the views report it.
      const sources = await knownSources(createInspector(this.context)).catch(() => []);
      for (const [path, watch] of watched) {
        if (sources.some((source) => source.path === path)) continue;
        watch.abort();
        watched.delete(path);
      }

      for (const source of sources.filter(({ path }) => !watched.has(path))) {
        const watch = new AbortController();
        watched.set(source.path, watch);
        void this.watch(source, AbortSignal.any([stop, watch.signal]));
      }

      await this.context.clock.sleep(TICK_MS, stop);
      if (!stop.aborted) send(this.listeners, "tick");
    }
  }

  /** Tries again if the database is missing, replaced or unreachable. The views report why. */
  private async watch(source: Source, stop: AbortSignal): Promise<void> {
    while (!stop.aborted) {
      await this.watchOpen(source, stop).catch(() => undefined);
      await this.context.clock.sleep(isConnectionUrl(source.path) ? TICK_MS : GAP_MS, stop);
    }
  }

  private watchOpen(source: Source, stop: AbortSignal): Promise<void> {
    const { context } = this;
    // Noticing a commit needs no schema, and a copy that is migrated in memory would never change.
    const asItIs = { ...openOptions(source, context), migrates: "never" } as const;
    return withStore(asItIs, context, async (store) => {
      const options = { clock: context.clock, stop, maxWaitMs: () => GAP_MS };
      for await (const _ of wakeups([source], options))
        if (await store.changed()) void this.report();
    });
  }

  /** Sends `changed` at once, or as soon as `GAP_MS` has passed since the last one. */
  private async report(): Promise<void> {
    this.hasNews = true;
    if (this.isResting) return;

    this.isResting = true;
    while (this.hasNews) {
      this.hasNews = false;
      send(this.listeners, "changed");
      await this.context.clock.sleep(GAP_MS, this.watching.signal);
    }
    this.isResting = false;
  }
}

/** Skips a listener that has `MAX_UNREAD` events queued, because it will refresh anyway. */
function send(listeners: Iterable<Listener>, event: "changed" | "tick"): void {
  for (const listener of listeners)
    if ((listener.desiredSize ?? 0) > 0) listener.enqueue(`data: ${event}\n\n`);
}
