/** Lets many callers share one call: whatever arrives while a batch is running forms the next. */
import type { Clock } from "../../core/clock.ts";

export interface BatchesOptions<Item, Result> {
  readonly clock: Clock;
  /** Returns one result for each item, in the same order. If it throws, all of them fail. */
  readonly run: (items: readonly [Item, ...Item[]]) => Promise<readonly Result[]>;
  /** The most items in one batch. */
  readonly size: number;
  /** Only items of the same group share a batch. By default, there is one group. */
  readonly groupOf?: (item: Item) => unknown;
  /** Returns how long the next batch has to wait. Items that arrive meanwhile join it. */
  readonly restMs?: () => number;
}

interface Waiting<Item, Result> extends Omit<PromiseWithResolvers<Result>, "promise"> {
  readonly item: Item;
  readonly group: unknown;
}

export class Batches<Item, Result> {
  private readonly options: BatchesOptions<Item, Result>;
  /** Oldest first. */
  private readonly waiting = new Set<Waiting<Item, Result>>();
  private isRunning = false;

  constructor(options: BatchesOptions<Item, Result>) {
    this.options = options;
  }

  add(item: Item): Promise<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    this.waiting.add({ item, group: this.options.groupOf?.(item), resolve, reject });
    if (!this.isRunning) void this.runAll();
    return promise;
  }

  /** Never rejects. */
  private async runAll(): Promise<void> {
    this.isRunning = true;
    await Promise.resolve(); // lets the caller add its other items
    while (this.waiting.size > 0) {
      const restMs = this.options.restMs?.() ?? 0;
      if (restMs > 0) await this.options.clock.sleep(restMs);
      await this.runOne(this.takeBatch());
      // SQLite answers at once, so without this a long queue would block the event loop.
      if (this.waiting.size > 0) await this.options.clock.sleep(0);
    }
    this.isRunning = false;
  }

  private async runOne(batch: readonly Waiting<Item, Result>[]): Promise<void> {
    try {
      const results = await this.options.run(batch.map(({ item }) => item) as [Item, ...Item[]]);
      for (const [index, { resolve }] of batch.entries()) resolve(results[index] as Result);
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
  }

  /** Takes the oldest item, and later ones of its group. */
  private takeBatch(): Waiting<Item, Result>[] {
    const [oldest] = this.waiting;
    const batch = [];
    for (const each of this.waiting) {
      if (batch.length === this.options.size) break;
      if (each.group !== oldest?.group) continue;
      this.waiting.delete(each);
      batch.push(each);
    }
    return batch;
  }
}
