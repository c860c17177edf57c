/** Enqueues into PostgreSQL. One request is one statement, and a batch is one transaction. */
import type { Answer } from "../../core/dispatch.ts";
import type { CheckedRequest } from "../../core/request.ts";
import type { AllNew, Ending, Entry, StoreDeps } from "../entry.ts";
import { askAgainIfCut, mayBeStored } from "./connection/ask_again.ts";
import type { Client } from "./connection/client.ts";
import { checkDedupSupport } from "./dedup.ts";
import { enqueueAll, enqueueBatch, prepareRequest } from "./enqueue.ts";
import { keyHolders } from "./fanout.ts";

export function createEntry(client: Client, { entropy, onBatchProgress }: StoreDeps): Entry {
  const enter = async (
    requests: readonly CheckedRequest[],
    onlyNew: boolean,
  ): Promise<Answer[]> => {
    await checkDedupSupport(client, requests);
    const entering = requests.map((request) => prepareRequest(request, entropy));
    const write = (): Promise<Answer[]> =>
      entering.length <= 1
        ? enqueueAll(client, entering)
        : enqueueBatch(
            client,
            entering,
            (answers) => !(onlyNew && answers.some(isDuplicate)),
            onBatchProgress,
          );
    return askAgainIfCut(write, mayBeStored);
  };
  return {
    enqueue: (requests) => enter(requests, false),
    enqueueNew: async (requests) => allNew(await enter(requests, true)),
    endings: async (answers) => {
      const ids = answers.filter(hasEnded).map(({ id }) => id);
      if (ids.length === 0) return new Map();
      const endings = await client
        .all<Ending>(`SELECT * FROM outbox.endings_of($ids::text[])`, { ids })
        // The enqueue is committed already, so an error here must not make it look failed.
        .catch(() => []);
      return new Map(endings.map((ending) => [ending.id, ending]));
    },
    keyHolders: (keys) => keyHolders(client, keys),
    now: () => client.now(),
    close: () => client.close(),
  };
}

function allNew(answers: readonly Answer[]): AllNew {
  const at = answers.findIndex(isDuplicate);
  const answer = answers[at];
  return answer === undefined ? { outcome: "created", answers } : { outcome: "known", at, answer };
}

function isDuplicate({ outcome }: Answer): boolean {
  return outcome === "duplicate";
}

function hasEnded(answer: Answer): boolean {
  return isDuplicate(answer) && answer.status !== "pending" && answer.status !== "delivering";
}
