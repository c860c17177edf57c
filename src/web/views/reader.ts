/**
 * Reads the sources for the views. Each view reads the settings and opens the databases anew, so it
 * follows changed settings and replaced files, and nothing stays open between two views.
 */
import type { Context } from "../../app/context.ts";
import type { Source } from "../../app/database/databases.ts";
import { clockAheadS } from "../../app/database/database_clock.ts";
import { openOptions, type OpenSource, type Unopened, withStore } from "../../app/database/open.ts";
import { unmounted } from "../../app/status/source_status.ts";
import { OutboxError } from "../../core/errors.ts";
import { isConnectionUrl } from "../../core/text.ts";
import type { CommonViewFields } from "../shapes.ts";

/** A server that takes this long to fail counts as silent. */
const SILENT_MS = 1_000;
/** The longest wait for a lock. It also decides how long a server may take for an answer. */
const BUSY_MS = 2_000;

export interface ViewedSource extends OpenSource {
  /** False if the dashboard, or its role in this source, is read-only. */
  readonly mayChange: boolean;
}

type Work<T> = (source: ViewedSource) => Promise<T>;

interface ReaderOptions {
  readonly readOnly: boolean;
}

export class Reader {
  readonly context: Context;
  readonly options: ReaderOptions;
  /** The last error of each silent server, by connection URL, and whether a retry is under way. */
  private readonly silent = new Map<string, { readonly error: OutboxError; isAsked: boolean }>();
  /** Whether the role could change each source at its latest read, by path. */
  private readonly mayChange = new Map<string, boolean>();

  constructor(context: Context, options: ReaderOptions) {
    this.context = context;
    this.options = options;
  }

  /** Whether the database role is read-only in all these sources, ignoring those never read. */
  isDenied(sources: readonly Source[]): boolean {
    const known = sources.flatMap(({ path }) => this.mayChange.get(path) ?? []);
    return known.length > 0 && !known.includes(true);
  }

  /** @param shown the sources that the buttons of the view would change */
  frame(sources: readonly Source[], shown: readonly Source[] = sources): CommonViewFields {
    return {
      now: this.context.clock.now(),
      isReadOnly: this.options.readOnly || this.isDenied(shown),
      hasReadOnlyFlag: this.options.readOnly,
      sources: sources.map(({ name }) => name),
    };
  }

  /** Does the same work in all sources that answer. */
  async readAll<T>(
    sources: readonly Source[],
    work: Work<T>,
  ): Promise<{ readonly answers: readonly T[]; readonly unopened: readonly Unopened[] }> {
    const all = await Promise.all(
      sources.map(async (source): Promise<{ readonly answer: T } | Unopened> => {
        try {
          return { answer: await this.read(source, work) };
        } catch (error) {
          if (!(error instanceof OutboxError)) throw error;
          return { source, error: unmounted(error, source) ?? error };
        }
      }),
    );

    return {
      answers: all.filter((each) => "answer" in each).map(({ answer }) => answer),
      unopened: all.filter((each) => "error" in each),
    };
  }

  /**
   * Does some work in a source. Once a server has been silent, no view waits for it: it gets the
   * last error at once, while the server is asked again in the background.
   * @throws OutboxError
   */
  async read<T>(source: Source, work: Work<T>): Promise<T> {
    const silence = this.silent.get(source.path);
    if (silence === undefined) return this.ask(source, work);
    if (!silence.isAsked) void this.ask(source, work).catch(() => undefined);
    silence.isAsked = true;
    throw silence.error;
  }

  private async ask<T>(source: Source, work: Work<T>): Promise<T> {
    const { context } = this;
    const usual = openOptions({ ...source, isOneOfSeveral: true }, context);
    const options = {
      ...usual,
      readOnly: true,
      lockTimeoutMs: Math.min(usual.lockTimeoutMs, BUSY_MS),
    } as const;

    const askedAtMs = context.clock.monotonicMs();
    try {
      const answer = await withStore(options, context, async (store) => {
        this.mayChange.set(source.path, (await store.health())?.mayChange ?? true);
        const mayChange = !this.frame([source]).isReadOnly;
        return work({ ...source, store, mayChange, aheadS: await clockAheadS(store, context) });
      });
      this.silent.delete(source.path);
      return answer;
    } catch (error) {
      const isSilent =
        isConnectionUrl(source.path) && context.clock.monotonicMs() - askedAtMs >= SILENT_MS;
      if (isSilent && error instanceof OutboxError)
        this.silent.set(source.path, { error, isAsked: false });
      else this.silent.delete(source.path);
      throw error;
    }
  }
}
