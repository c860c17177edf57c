/** The result of a request to the server. */

export interface RequestFailure {
  /** The HTTP status. Null if our server has not responded. */
  readonly status: number | null;
  readonly text: string;
}

export type ServerAnswer<T> =
  | { readonly value: T; readonly failure: null }
  | { readonly value: null; readonly failure: RequestFailure };

export type Ask<T> = (path: string) => Promise<ServerAnswer<T>>;

/** Loads a view at each refresh. It may make several requests, and keep state between refreshes. */
export type ViewLoader<T> = (ask: Ask<T>) => Promise<ServerAnswer<T>>;
