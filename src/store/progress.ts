/** How the progress of a handler is written. Each engine does that, and `awaited.ts` reads it. */

/** The latest value of one attempt. It is stored only while the lock token matches. */
export interface ProgressReport {
  readonly seq: number;
  readonly token: string;
  /** JSON text. */
  readonly value: string;
  /** How long ago the handler reported it. Its time is stored by the clock of the database. */
  readonly age_s: number;
}
