/** Opens an outbox on a server. The schema as text loads only if it must be installed. */
import type { CommonTerms } from "../terms.ts";
import { Client } from "./client.ts";
import { sqlState } from "./errors.ts";
import type { ServerTerms } from "./hosts.ts";
import { SCHEMA_VERSION } from "./version.ts";

/**
 * Connects, and makes sure that the database has the schema of this program.
 * @throws OutboxError
 */
export async function openClient(terms: CommonTerms & ServerTerms): Promise<Client> {
  const client = new Client(terms);
  try {
    if (!(await isCurrent(client))) await (await import("./migrate.ts")).prepare(client, terms);
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

/** The cast fails without dispatch_marks. Others may have a table dispatch_schema too. */
async function isCurrent(client: Client): Promise<boolean> {
  try {
    const row = await client.get<{ version?: unknown }>(
      `SELECT *, 'outbox.dispatch_marks'::regclass::text FROM outbox.dispatch_schema`,
    );
    return row?.version === SCHEMA_VERSION;
  } catch (error) {
    if (sqlState(error) === "42P01") return false; // a table is missing
    throw error;
  }
}
