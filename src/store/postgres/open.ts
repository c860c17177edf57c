/** Opens an outbox on a server. The schema's SQL is loaded only if no usable schema is found. */
import type { CommonOptions } from "../options.ts";
import type { Client } from "./connection/client.ts";
import { sqlState } from "./errors.ts";
import { readSchemaState, SCHEMA_VERSION } from "./version.ts";

/**
 * Connects, and makes sure that the database has a schema that this program can use. An
 * existing schema is never migrated here.
 * @throws OutboxError
 */
export async function openClient(
  client: Client,
  missing: CommonOptions["missing"],
): Promise<Client> {
  try {
    if (!(await isUsable(client))) await (await import("./migrate.ts")).prepare(client, missing);
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

async function isUsable(client: Client): Promise<boolean> {
  try {
    return (await readSchemaState(client))?.version === SCHEMA_VERSION;
  } catch (error) {
    if (sqlState(error) === "42P01") return false; // a table is missing
    throw error;
  }
}
