/**
 * Steps in for the page. A preview leaves a plan: a command line for each source. A change runs
 * these lines, so it can do nothing that was not shown, and nothing that a command would not do.
 */
import type { Args } from "../cli/args/args.ts";
import { whenUnlocked } from "../app/operations.ts";
import { runParsed } from "../cli/command_line.ts";
import type { Source } from "../cli/database.ts";
import { OK } from "../cli/exit.ts";
import type { Io } from "../cli/terminal/io.ts";
import { existingTerms, withStore } from "../cli/open_database.ts";
import { errorText } from "../cli/terminal/output.ts";
import { runInThread } from "../app/thread.ts";
import { OutboxError } from "../core/errors.ts";
import { escapeControls, isAddress } from "../core/text.ts";
import { Refusal } from "./access.ts";
import { argvOf, commandOf, readChangeRequest } from "./change_request.ts";
import type { ChangeReport, Preview } from "./change_shapes.ts";
import { type Effect, effectOf } from "./effect.ts";
import { pageIo } from "./page_io.ts";
import { summaryOf } from "./preview.ts";

/** Most dialogues are closed without a change, so the oldest plans make room. */
export const MAX_PLANS = 100;

/** What a plan does in one source. */
interface Part extends Pick<Effect, "line" | "isCurrent"> {
  readonly source: Source;
}

export class ChangePlans {
  /** Those of `outbox web`. */
  private readonly args: Args;
  private readonly io: Io;
  private readonly sources: () => Promise<readonly Source[]>;
  /** By their names, the oldest first. */
  private readonly plans = new Map<string, readonly Part[]>();
  private readonly running = new Set<Promise<unknown>>();

  constructor(args: Args, io: Io, sources: () => Promise<readonly Source[]>) {
    this.args = args;
    this.io = io;
    this.sources = sources;
  }

  /** @throws OutboxError if the request is wrong, or if none of its sources answers */
  async preview(query: URLSearchParams, stop: AbortSignal): Promise<Preview> {
    const { args, io } = this;
    const request = readChangeRequest(query, await this.sources());
    const look = effectOf({ ...request, io, stop });
    const effects: (Effect & Part)[] = [];
    const errors: OutboxError[] = [];
    const notes: string[] = [];
    for (const source of request.sources) {
      try {
        const effect = await withStore(existingTerms(source, io), io, look);
        effects.push({ ...effect, source });
        notes.push(...effect.notes.map((note) => sentence(source, note)));
      } catch (error) {
        if (!(error instanceof OutboxError)) throw error;
        errors.push(error);
        // A missing database has no messages.
        if (error.kind !== "no") notes.push(sentence(source, `left out: ${errorText(error)}`));
      }
    }
    if (effects.length === 0) throw errors[0];
    const parts = effects.filter(({ changes }) => changes);
    const shown = parts.length === 0 ? effects : parts;
    const isReadOnly = args.on("read-only");
    return {
      ...summaryOf(request.verb, effects),
      notes,
      command: shown.map(({ line, source }) => commandOf(line, source, args)).join("\n"),
      isReadOnly,
      plan: isReadOnly || parts.length === 0 ? null : this.keep(parts),
    };
  }

  /**
   * Runs a plan to its end, even if the page is closed meanwhile.
   * @throws Refusal
   */
  change(name: string): Promise<ChangeReport> {
    if (this.args.on("read-only"))
      throw new Refusal(403, "this page is read-only", "run the command in a terminal");
    const parts = this.plans.get(name);
    if (parts === undefined)
      throw new Refusal(409, "this change was made already, or is too old", "ask for it again");
    this.plans.delete(name);
    const report = this.runAll(parts).finally(() => this.running.delete(report));
    this.running.add(report);
    return report;
  }

  /** Resolves when no change runs. After a signal, each ends with its current batch. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.running);
  }

  private keep(parts: readonly Part[]): string {
    const name = this.io.entropy.token();
    this.plans.set(name, parts);
    const [oldest = ""] = this.plans.keys();
    if (this.plans.size > MAX_PLANS) this.plans.delete(oldest);
    return name;
  }

  private async runAll(parts: readonly Part[]): Promise<ChangeReport> {
    const says: string[] = [];
    let isDone = true;
    for (const part of parts) {
      const say = (text: string): void => void says.push(sentence(part.source, text));
      try {
        if ((await this.run(part, say)) !== OK) isDone = false;
        // The command prints nothing.
        else if (part.line.verb === "seen")
          say("expired messages and dead letters are marked as seen");
      } catch (error) {
        isDone = false;
        say(errorText(error));
      }
    }
    return { isDone, says };
  }

  /** @returns the exit code of the command */
  private run(part: Part, say: (text: string) => void): Promise<number> {
    const { line, source } = part;
    const needsThread = ["hold", "resume"].includes(line.verb) && !isAddress(source.path);
    let hasResult = false;
    const io = pageIo(this.io, {
      out: (text) => {
        hasResult = true;
        say(text.trimEnd());
      },
      err: (text) => say(text.replace(/^outbox: /, "")),
    });
    const attempt = async (): Promise<number> => {
      // The lock came after the commit, and a second retry could send the message twice.
      if (hasResult) throw new OutboxError("io", "the database was locked after that");
      await this.checkCurrent(part);
      return (needsThread ? runInThread : runParsed)(argvOf(line, source, this.args, io), io);
    };
    // A change by filter waits for locks by itself, and so does a server.
    const isPatient = line.flags.some(([name]) => name === "before") || isAddress(source.path);
    return isPatient ? attempt() : whenUnlocked(io, io.interrupts().stop, attempt);
  }

  private async checkCurrent({ source, isCurrent }: Part): Promise<void> {
    const { io } = this;
    const now = (await this.sources()).find(({ name }) => name === source.name);
    const isSame =
      now?.path === source.path &&
      (isCurrent === undefined || (await withStore(existingTerms(source, io), io, isCurrent)));
    if (!isSame)
      throw new OutboxError("no", "nothing was done: what you saw has changed since", "look again");
  }
}

function sentence({ name, isOneOfSeveral = false }: Source, text: string): string {
  const whole = isOneOfSeveral ? `in ${name}: ${text}` : text;
  return escapeControls(whole.charAt(0).toUpperCase() + whole.slice(1));
}
