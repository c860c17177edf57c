/** Asks the views without a server, with the clock and the user that a test chooses. */
import type { Io } from "../../src/cli/terminal/io.ts";
import { parse } from "../../src/cli/args/parse.ts";
import { COMMANDS } from "../../src/cli/table/commands.ts";
import { COMMON } from "../../src/cli/table/flags.ts";
import { hostClock } from "../../src/platform/host.ts";
import { pageIo } from "../../src/web/page_io.ts";
import type { Message, Messages, Overview, Terms } from "../../src/web/shapes.ts";
import { messageView } from "../../src/web/views/message.ts";
import { messagesView } from "../../src/web/views/messages.ts";
import { overviewView } from "../../src/web/views/overview.ts";
import { Reader } from "../../src/web/views/reader.ts";
import { ioIn } from "../cli/in_process.ts";
import type { Place } from "../cli/outbox.ts";
import { NOW } from "../cli/states.ts";

/** The clock of the states in `test/cli/states.ts`. */
export const STOPPED = { clock: { ...hostClock, now: () => NOW } };

export class Looking {
  private readonly reader: Reader;

  constructor(place: Place, io: Partial<Io> = {}, flags: readonly string[] = []) {
    const parsed = parse(["web", ...flags], { commands: COMMANDS, common: COMMON });
    if (parsed.what !== "run") throw new Error("these flags start no server");
    const own = ioIn({ cwd: place.home, env: place.env() });
    this.reader = new Reader(parsed.args, pageIo({ ...own, ...io }));
  }

  overview(range = "day"): Promise<Overview> {
    return overviewView(this.reader, new URLSearchParams({ range }));
  }

  messages(query: Terms | string = {}): Promise<Messages> {
    return messagesView(this.reader, new URLSearchParams(query));
  }

  message(id: string): Promise<Message> {
    return messageView(this.reader, new URLSearchParams({ id }));
  }

  /** Returns the rows of all pages. */
  async rows(query: Terms | string = {}): Promise<Messages["rows"]> {
    const { rows, next, top } = await this.messages(query);
    if (next === null) return rows;
    const further = new URLSearchParams(query);
    further.set("after", next);
    further.set("upto", top);
    return [...rows, ...(await this.rows(further.toString()))];
  }
}
