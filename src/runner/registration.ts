/**
 * Registers a runner in the database, so that others see who delivers from it. The registration is
 * written in the same transaction as a claim, so it costs no extra wait. If that transaction fails,
 * the next claim writes it.
 */
import type { Priorities } from "../core/priority.ts";
import { isConnectionUrl } from "../core/text.ts";
import type { Registration, RetentionOptions } from "../store/delivery.ts";
import type { Store } from "../store/store.ts";
import type { Connection } from "./connection.ts";

export interface RegistrationDeps {
  /** This process: its host, PID namespace, process ID and start time. Leases name it. */
  readonly holder: string;
  /** Whether the process of this holder is known to have ended. */
  readonly isGone: (holder: string, boot?: string) => boolean;
  /**
   * The version of the program, and its PATH. Others see both. Null for `enqueue --now`, which does
   * not register itself.
   */
  readonly program: { readonly version: string; readonly path: string } | null;
}

export class RunnerRegistration {
  private readonly deps: RegistrationDeps;
  /** Whether the runner ends by itself, as `run --once` does. */
  private readonly once: boolean;
  /** Whether the open database has the registration. */
  private isThere = false;
  /** The priorities and retention periods of the latest attempt to register, as JSON. */
  private settings = "";
  /**
   * The database of the latest attempt to register. It is set before the claim, because a claim
   * that reports an error may still have committed the registration.
   */
  private path: string | null = null;

  constructor(deps: RegistrationDeps, once: boolean) {
    this.deps = deps;
    this.once = once;
  }

  /** Notes that a database was opened. It may be another file than before. */
  opened(): void {
    this.isThere = false;
  }

  /** Returns the registration that the next claim has to write; null if there is none. */
  async next(
    store: Store,
    priorities: Priorities = new Map(),
    retention?: RetentionOptions,
  ): Promise<Registration | null> {
    const { program } = this.deps;
    const text = JSON.stringify([...priorities, retention]);
    this.isThere &&= text === this.settings;
    if (program === null || this.isThere) return null;

    this.path = store.path;
    this.settings = text;
    const gone = this.once ? [] : await this.gone(store);
    const entry = { ...program, once: this.once, gone, retention };
    return priorities.size === 0 ? entry : { ...entry, priorities: Object.fromEntries(priorities) };
  }

  /**
   * Notes that a claim was made.
   * @param hasFound whether anything was due. `run --once` registers again until it finds work,
   *   because its registration says whether it did.
   */
  claimed(hasFound: boolean): void {
    this.isThere = hasFound || !this.once;
  }

  /** Notes the end of the runner. If that fails, others still see that its process is gone. */
  async remove(connection: Connection): Promise<void> {
    if (this.once || this.path === null) return;
    // A server that has failed is not asked again, because connecting may take seconds.
    const mayReopen = connection.wasClosedByError && !isConnectionUrl(this.path);
    if (!connection.isOpen && !mayReopen) return;
    await connection.use((store) => store.leave(this.deps.holder)).catch(() => {});
  }

  /**
   * Finds the registrations of runners that were killed. This happens before the transaction of the
   * claim.
   */
  private async gone(store: Store): Promise<readonly string[]> {
    try {
      const { running } = await store.runners();
      return running
        .filter(({ holder, report }) => this.deps.isGone(holder, report?.boot))
        .map(({ holder }) => holder);
    } catch {
      return []; // the next runner removes them
    }
  }
}
