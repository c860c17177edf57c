/** Gives components what the server says, and keeps it fresh. */
import { useLayoutEffect, useState } from "preact/hooks";
import type { Frame } from "../../shapes.ts";
import type { Answer, Ask, Failure, Reader } from "./answer.ts";
import { connection } from "./connection.ts";
import { oneAtATime } from "./one_at_a_time.ts";

export function useConnection(): Pick<typeof connection, "state" | "isReadOnly"> {
  const read = () => ({ state: connection.state, isReadOnly: connection.isReadOnly });
  const [fields, setFields] = useState(read);
  useLayoutEffect(() => {
    const update = () => setFields(read());
    connection.addEventListener("state", update);
    return () => connection.removeEventListener("state", update);
  }, []);
  return fields;
}

interface Loaded<T> {
  /** What was asked for. Empty before the first answer. */
  readonly path: string;
  /** It stays while the next answer is on its way, and if asking for it again fails. */
  readonly value: T | null;
  readonly failure: Failure | null;
}

export interface Live<T> extends Loaded<T> {
  /** Whether the answer to the current path has yet to come. */
  readonly isLoading: boolean;
  /** Asks as if for the first time. */
  readonly restart: () => void;
}

const NOT_ASKED: Answer<never> = {
  value: null,
  failure: { status: null, text: "updates are paused" },
};

/**
 * Asks for a view, and again after every change.
 * @param read the one that comes with a new path, or with a restart, stays in use
 */
export function useLive<T extends Frame>(
  path: string,
  read: Reader<T> = (ask) => ask(path),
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
      // The connection finds a wrong token too, and the whole page then says so.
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
