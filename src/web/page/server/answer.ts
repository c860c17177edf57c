/** The result of a request to the server. */

export interface Failure {
  /** The HTTP status. Null if our server has not responded. */
  readonly status: number | null;
  readonly text: string;
}

export type Answer<T> =
  | { readonly value: T; readonly failure: null }
  | { readonly value: null; readonly failure: Failure };

export type Ask<T> = (path: string) => Promise<Answer<T>>;

/** Loads a view at each refresh. It may make several requests, and keep state between refreshes. */
export type Reader<T> = (ask: Ask<T>) => Promise<Answer<T>>;
