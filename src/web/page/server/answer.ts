/** What comes of a request to the server. */

export interface Failure {
  /** The HTTP status. Null if no answer of our server has come. */
  readonly status: number | null;
  readonly text: string;
}

export type Answer<T> =
  | { readonly value: T; readonly failure: null }
  | { readonly value: null; readonly failure: Failure };

export type Ask<T> = (path: string) => Promise<Answer<T>>;

/** Reads one view again and again. It may take several requests, and remember the last time. */
export type Reader<T> = (ask: Ask<T>) => Promise<Answer<T>>;
