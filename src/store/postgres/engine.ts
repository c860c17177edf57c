/** Builds the store over PostgreSQL from its parts. */
import type { StoreDeps } from "../entry.ts";
import type { Store } from "../store.ts";
import type { Client } from "./connection/client.ts";
import { createEntry } from "./entry.ts";
import { forMoves } from "./for_moves.ts";
import { forOperators } from "./for_operators.ts";
import { forReaders } from "./for_readers.ts";
import { forRunners } from "./for_runners.ts";
import { serverHealth } from "./health.ts";

/** Creates the store for a client whose database has the current schema. */
export function createStore(client: Client, deps: StoreDeps): Store {
  return {
    ...createEntry(client, deps),
    ...forReaders(client, deps),
    ...forRunners(client, deps),
    ...forOperators(client),
    ...forMoves(client, deps),
    path: client.address,
    health: () => serverHealth(client),
    isOverwritten: async () => false,
  };
}
