/**
 * Remembers whether a kind belongs to an application's handler. Only the database knows that, and
 * it may be unreadable when a direct message of that kind is due.
 */
import type { EnqueueStore } from "../../store/entry.ts";
import type { HostProcess } from "../context.ts";
import { Marks } from "../state/marks.ts";

export class ReservedKind {
  private readonly kind: string;
  private readonly process: HostProcess;
  private readonly marks: Marks<"reserved">;

  constructor(database: string, kind: string, process: HostProcess) {
    this.kind = kind;
    this.process = process;
    this.marks = new Marks(["kind", database, kind], process);
  }

  /** Writes only if the answer has changed. If the database gives none, the earlier one stays. */
  async learnFrom(store: EnqueueStore): Promise<void> {
    const isReserved = await store.isReserved(this.kind).catch(() => null);
    if (isReserved === null || isReserved === this.wasReserved()) return;

    if (isReserved) this.marks.set("reserved", this.process.clock.now());
    else this.marks.clear("reserved");
  }

  wasReserved(): boolean {
    return this.marks.get("reserved") !== undefined;
  }
}
