/** Asks the views without a server, with the clock and the user that a test chooses. */
import { parseArgs } from "node:util";
import type { Io } from "../../src/cli/terminal/io.ts";
import { hostClock } from "../../src/platform/host.ts";
import type { ShownMessage, Messages, Overview, QueryParams } from "../../src/web/shapes.ts";
import { messageView } from "../../src/web/views/message.ts";
import { messagesView } from "../../src/web/views/messages.ts";
import { overviewView } from "../../src/web/views/overview.ts";
import { Reader } from "../../src/web/views/reader.ts";
import { ioIn } from "../support/in_process.ts";
import type { TestHome } from "../support/home.ts";
import { NOW } from "../cli/states.ts";

/** The clock of the states in `test/cli/states.ts`. */
export const STOPPED = { clock: { ...hostClock, now: () => NOW } };

export class Looking {
  private readonly reader: Reader;

  constructor(place: TestHome, io: Partial<Io> = {}, flags: readonly string[] = []) {
    const text = { type: "string" } as const;
    const { values } = parseArgs({
      args: [...flags],
      options: { db: text, source: text, "read-only": { type: "boolean" } },
    });
    const host = { ...ioIn({ cwd: place.home, env: place.env() }), ...io };
    this.reader = new Reader(
      {
        ...host,
        ...values,
        allowSharedDir: false,
        allowNetworkFs: false,
        actor: "web",
        fileLockTimeoutMs: 200,
        warn: () => undefined,
      },
      { readOnly: values["read-only"] === true },
    );
  }

  overview(range = "day"): Promise<Overview> {
    return overviewView(this.reader, new URLSearchParams({ range }));
  }

  messages(query: QueryParams | string = {}): Promise<Messages> {
    return messagesView(this.reader, new URLSearchParams(query));
  }

  message(id: string): Promise<ShownMessage> {
    return messageView(this.reader, new URLSearchParams({ id }));
  }

  /** Returns the rows of all pages. */
  async rows(query: QueryParams | string = {}): Promise<Messages["rows"]> {
    const { rows, next, top } = await this.messages(query);
    if (next === null) return rows;
    const further = new URLSearchParams(query);
    further.set("after", next);
    further.set("upto", top);
    return [...rows, ...(await this.rows(further.toString()))];
  }
}
