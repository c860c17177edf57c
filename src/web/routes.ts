/** What the page can ask. `shapes.ts` and `change_shapes.ts` describe the answers. */
import type { Args } from "../cli/args/args.ts";
import { lenientSettings } from "../cli/context.ts";
import type { Source } from "../cli/database.ts";
import type { Io } from "../cli/terminal/io.ts";
import { sourcesOf } from "../cli/sources.ts";
import { ChangePlans } from "./change_plans.ts";
import { Events } from "./events.ts";
import { pageIo } from "./page_io.ts";
import type { Route } from "./server.ts";
import { messageView } from "./views/message.ts";
import { messagesView } from "./views/messages.ts";
import { overviewView } from "./views/overview.ts";
import { Reader } from "./views/reader.ts";

export class Routes implements AsyncDisposable {
  /** By method and path. */
  readonly byName: ReadonlyMap<string, Route>;
  private readonly events: Events;
  private readonly plans: ChangePlans;

  constructor(args: Args, ownIo: Io) {
    const io = pageIo(ownIo);
    // The settings may change while the server runs.
    const sources = async (): Promise<readonly Source[]> =>
      sourcesOf(args, io, (await lenientSettings(args, io)).settings);
    this.events = new Events(io, sources);
    this.plans = new ChangePlans(args, io, sources);
    const reader = new Reader(args, io);
    this.byName = new Map<string, Route>([
      ["GET api/overview", (query) => overviewView(reader, query)],
      ["GET api/messages", (query) => messagesView(reader, query)],
      ["GET api/message", (query) => messageView(reader, query)],
      ["GET api/events", async () => this.events.listen()],
      ["GET api/preview", (query, { signal }) => this.plans.preview(query, signal)],
      ["POST api/change", (query) => this.plans.change(query.get("plan") ?? "")],
    ]);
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
