/** Hooks that give components the server's data, and keep it up to date. */
import { useLayoutEffect, useState } from "preact/hooks";
import type { CommonViewFields } from "../../shapes.ts";
import type { ServerAnswer, Ask, RequestFailure, ViewLoader } from "./answer.ts";
import { connection } from "./connection.ts";
import { oneAtATime } from "./one_at_a_time.ts";

export function useConnection(): Pick<typeof connection, "state" | "readOnlyBy"> {
  const read = () => ({ state: connection.state, readOnlyBy: connection.readOnlyBy });
  const [fields, setFields] = useState(read);
  useLayoutEffect(() => {
    const update = () => setFields(read());
    connection.addEventListener("state", update);
    return () => connection.removeEventListener("state", update);
  }, []);
  return fields;
}

interface Loaded<T> {
  /** The path that was requested. Empty before the first response. */
  readonly path: string;
  /** The last value is kept during the next request, and if a refresh fails other than with 404. */
  readonly value: T | null;
  readonly failure: RequestFailure | null;
}

export interface Live<T> extends Loaded<T> {
  /** Whether the answer to the current path has yet to come. */
  readonly isLoading: boolean;
  /** Loads the view again with a new reader, as if it had just been opened. */
  readonly restart: () => void;
}

const NOT_ASKED: ServerAnswer<never> = {
  value: null,
  failure: { status: null, text: "updates are paused" },
};

/**
 * Loads a view, and loads it again after every change.
 * @param read is taken only when the path changes or on a restart, so it can keep state
 */
export function useLive<T extends CommonViewFields>(
  path: string,
  read: ViewLoader<T> = (ask) => ask(path),
): Live<T> {
  const [loaded, setLoaded] = useState<Loaded<T>>({ path: "", value: null, failure: null });
  const [restarts, setRestarts] = useState(0);

  useLayoutEffect(() => {
    let isWanted = true;
    let latest: T | null = null;
    const ask: Ask<T> = async (each) =>
      isWanted && !document.hidden ? connection.ask<T>(each) : NOT_ASKED;

    const load = oneAtATime(async () => {
      const answer = await read(ask);
      if (!isWanted || answer === NOT_ASKED) return;
      const { value, failure } = answer;
      // The event stream also detects a wrong token, and the whole page then reports it.
      if (failure?.status === 401) return;

      if (value !== null) connection.noteFrame(value);
      if (failure === null || failure.status === 404) latest = value;
      setLoaded({ path, value: latest, failure });
    });

    load();
    connection.addEventListener("news", load);
    return () => {
      isWanted = false;
      connection.removeEventListener("news", load);
    };
  }, [path, restarts]);

  return { ...loaded, isLoading: loaded.path !== path, restart: () => setRestarts(restarts + 1) };
}
