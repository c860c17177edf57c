/**
 * `outbox move`: moves waiting messages to another source. Each arrives once, even if the command
 * is killed.
 */
import { realpathSync } from "node:fs";
import { OutboxError } from "../../core/errors.ts";
import { type Naming, refOf } from "../../core/ref.ts";
import { isAddress } from "../../core/text.ts";
import { hostName } from "../../platform/host.ts";
import { Move, type Moved, type Route, type StaysBecause } from "../../store/move.ts";
import { routeBetween } from "../../store/move_route.ts";
import type { Store } from "../../store/store.ts";
import type { Selection } from "../../store/view.ts";
import { type Args, withSource } from "../args/args.ts";
import { PAUSE_MS, SHORT_BUSY_MS, whenUnlocked } from "../../app/operations.ts";
import { lenientSettings } from "../context.ts";
import { databaseOf, namingOf, type Source, sourceNamed } from "../database.ts";
import { clockAheadS } from "../../app/database_clock.ts";
import { exitCode, interruptedCode, OK } from "../exit.ts";
import { type Filter, selectionIn, selectionOf, selectionToChange } from "../../app/filters.ts";
import { actorOf, type Io } from "../terminal/io.ts";
import { type MessageId, withMessageIds } from "../../app/message_ids.ts";
import { existingTerms, withStore } from "../open_database.ts";
import { tellLostHolds } from "../screens/other_holds.ts";
import { count, jsonLine, warn } from "../terminal/output.ts";
import { identityOf } from "../sources.ts";

/** The messages to move out of one database. */
interface Part {
  readonly from: Store;
  readonly naming: Naming;
  /** Null for the messages that an interrupted move left. */
  readonly which: readonly number[] | Selection | null;
}

export async function run(given: Args, io: Io): Promise<number> {
  const name = given.text("into");
  if (name === undefined)
    throw new OutboxError(
      "usage",
      "move needs --into",
      "write --into SOURCE; see outbox move --help",
    );
  const [source, another] = given.list("source");
  if (another !== undefined)
    throw new OutboxError("usage", "move takes one --source", "call it once for each");
  const args = withSource(given, source);
  const filter = selectionToMove(args, io);
  const { settings } = await lenientSettings(args, io);
  const target = sourceNamed(args, io, settings, name);
  const terms = { ...existingTerms(target, io), busyMs: SHORT_BUSY_MS };
  return withStore(terms, io, async (into) => {
    const mover = new Mover(args, io, { target, into });
    if (args.words.length > 0)
      return withMessageIds(args, io, (ids) => mover.moveIds(ids), { except: target.path });
    const database = databaseOf(args, io, settings);
    const naming = namingOf(args, io, settings, database.path);
    return withStore(
      { ...existingTerms(database, io), busyMs: SHORT_BUSY_MS },
      io,
      async (from) => {
        const which = filter === null ? null : selectionIn(filter, await clockAheadS(from, io));
        return mover.moveAll([{ from, naming, which }]);
      },
    );
  });
}

/**
 * Returns the filter. Null if there is none: then the command moves its IDs, or continues an
 * interrupted move.
 * @throws OutboxError `usage`
 */
function selectionToMove(args: Args, io: Io): Filter | null {
  const isNamed = args.words.length > 0 || args.on("all");
  if (!isNamed && Object.keys(selectionOf(args, io)).length === 0) return null;
  const selection = selectionToChange(args, io, "move");
  const wrong = selection?.status?.find((each) => each !== "pending" && each !== "delivering");
  if (wrong === undefined) return selection;
  throw new OutboxError("usage", `--status ${wrong}: ${WHY.wrong_status}`, "leave --status out");
}

const WHY: Readonly<Record<StaysBecause, string>> = {
  wrong_status: "only messages that wait can be moved",
  live: "its command is running, or that of another message of its key; wait for it",
  sent: "it was sent, and waits for its acknowledgement",
  behind: "an earlier message of its key stays",
  moving: "it is on its way to another source; outbox hold says where",
  refused: "a trigger or constraint in that source refuses it",
  taken: "that source has it already, or another message with its dedup key",
};

class Mover {
  private readonly args: Args;
  private readonly io: Io;
  private readonly target: Source;
  private readonly into: Store;
  private moved = 0;
  private refused = 0;
  /** Whether an interrupted move cannot go on from here. */
  private isUnfinished = false;

  constructor(args: Args, io: Io, { target, into }: { target: Source; into: Store }) {
    this.args = args;
    this.io = io;
    this.target = target;
    this.into = into;
  }

  async moveIds(ids: readonly MessageId[]): Promise<number> {
    const parts = new Map<Store, Part & { readonly which: number[] }>();
    for (const { text, ref, store, naming } of ids) {
      const found = ref === null ? null : await store.find(ref);
      const part = parts.get(store) ?? { from: store, naming, which: [] };
      if (found !== null) {
        part.which.push(found.row.seq);
        parts.set(store, part);
        continue;
      }
      this.refused += 1;
      warn(this.io, `cannot move ${text === "" ? '""' : text}: there is no such message`);
    }
    return this.moveAll([...parts.values()]);
  }

  /** Moves the messages of all parts, and prints the result. */
  async moveAll(parts: readonly Part[]): Promise<number> {
    const { stop } = this.io.interrupts();
    let isDone = true;
    for (const part of parts) {
      isDone = await this.move(part);
      if (!isDone) break;
    }
    const verb = this.args.on("dry-run") ? "would be moved" : "moved";
    await this.io.outAsync(
      this.args.on("json")
        ? jsonLine({ changed: this.moved, refused: this.refused })
        : `${count(this.moved, "message")} ${verb} to ${this.target.name}\n`,
    );
    if (!isDone) {
      warn(this.io, "interrupted; the same command goes on with the rest");
      return interruptedCode(stop);
    }
    return this.refused > 0 || this.isUnfinished ? exitCode("no") : OK;
  }

  /** Returns false if a signal stopped the move. */
  private async move({ from, naming, which }: Part): Promise<boolean> {
    const { args, io, target, into } = this;
    const { stop, now } = io.interrupts();
    const ends = { from: withoutLinks(from.path), into: withoutLinks(target.path) };
    const route = routeBetween({ ...ends, name: target.name }, hostName());
    if (identityOf(from.path) === identityOf(target.path))
      throw new OutboxError("usage", `they are in ${target.name} already`, "name another source");
    const dryRun = args.on("dry-run");
    const move = new Move(from, into, { route, which, actor: actorOf(io), dryRun });
    if (which !== null) await tellLostHolds({ from, which }, { into, naming: target.naming }, io);
    let step: Moved = { moved: 0, refused: new Map(), done: false };
    try {
      while (!step.done && !(stop.aborted && move.isBetween) && !now.aborted) {
        step = await whenUnlocked(io, now, () => move.next());
        if (move.isBetween && !step.done && !dryRun) await io.clock.sleep(PAUSE_MS, stop);
      }
    } catch (error) {
      // After a second signal, the command does not wait for a lock.
      const isInterrupted = now.aborted && error instanceof OutboxError && error.kind === "busy";
      if (!isInterrupted) {
        const moved = count(this.moved + step.moved, "message");
        if (!dryRun)
          warn(io, `${moved} moved before this happened; the same command goes on with the rest`);
        throw error;
      }
    }
    this.moved += step.moved;
    this.refused += step.refused.size;
    for (const line of refusalLines(step, naming)) warn(io, line);
    if (which === null && step.done && !dryRun)
      this.isUnfinished = await tellOtherRoutes(from, route, io);
    return step.done;
  }
}

function withoutLinks(path: string): string {
  return isAddress(path) ? path : realpathSync(path);
}

/**
 * Warns of messages that are set aside for another database of the same name, as a move from
 * another machine leaves them. Returns whether there are any.
 */
async function tellOtherRoutes(from: Store, { into, name }: Route, io: Io): Promise<boolean> {
  const others = (await from.holds()).filter(
    ({ moving_to, note }) => moving_to !== null && moving_to !== into && note === name,
  );
  for (const { moving_to } of others)
    warn(io, `messages are on their way to ${moving_to}; go on where that is source ${name}`);
  return others.length > 0;
}

/** The most messages that a line names. The others are counted. */
const MOST_NUMBERS = 5;

/** Returns a line for each reason, with the messages that stay. */
function refusalLines({ refused }: Moved, naming: Naming): readonly string[] {
  const byReason = Map.groupBy(refused, ([, why]) => why);
  return [...byReason].map(([why, messages]) => {
    const names = messages.slice(0, MOST_NUMBERS).map(([seq]) => refOf(seq, naming));
    const more = messages.length - names.length;
    return `cannot move ${names.join(", ")}${more > 0 ? ` and ${more} more` : ""}: ${WHY[why]}`;
  });
}
