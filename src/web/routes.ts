/** The routes of the API. `shapes.ts` and `change_shapes.ts` describe the responses. */
import type { Context } from "../app/context.ts";
import { browserZone, inBrowserZone } from "./browser_zone.ts";
import { ChangePlans, type PlanOptions } from "./change_plans.ts";
import { Events } from "./events.ts";
import type { ApiHandler } from "./server.ts";
import { messageView } from "./views/message.ts";
import { messagesView, rowsView } from "./views/messages.ts";
import { overviewView } from "./views/overview.ts";
import { Reader } from "./views/reader.ts";

export class Routes implements AsyncDisposable {
  /** By method and path. */
  readonly byName: ReadonlyMap<string, ApiHandler>;
  private readonly events: Events;
  private readonly plans: ChangePlans;

  constructor(own: Context, options: PlanOptions) {
    const context: Context = {
      ...own,
      actor: `web ${own.actor}`,
      zone: browserZone(own.zone),
      scheduleZone: own.zone,
      // While SQLite waits for a lock, the server cannot respond.
      fileLockTimeoutMs: 200,
      warn: () => undefined,
      inform: undefined,
    };

    this.events = new Events(context);
    this.plans = new ChangePlans(context, options);
    const reader = new Reader(context, options);

    const routes: readonly (readonly [string, ApiHandler])[] = [
      ["GET api/overview", (query) => overviewView(reader, query)],
      ["GET api/messages", (query) => messagesView(reader, query)],
      ["GET api/rows", (query) => rowsView(reader, query)],
      ["GET api/message", (query) => messageView(reader, query)],
      ["GET api/events", async () => this.events.listen()],
      ["GET api/preview", (query, { signal }) => this.plans.preview(query, signal)],
      ["POST api/change", (query) => this.plans.change(query.get("plan") ?? "")],
    ];
    this.byName = new Map(routes.map(([name, handler]) => [name, inBrowserZone(handler)]));
  }

  /** Resolves when no change runs. */
  settled(): Promise<void> {
    return this.plans.settled();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.events.close();
    await this.settled();
  }
}
