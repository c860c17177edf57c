/** Tells a pooler in session mode from one that shares its server sessions between clients. */
import { real } from "../../../platform/timers.ts";
import type { Connection } from "./connection.ts";

/** How often, and at which interval, to look for the reset of a session. */
const LOOKS = 50;
const LOOK_MS = 10;

/**
 * Whether the pooler gives each client its own session, and resets it when the client leaves. This
 * changes nothing in a session. Stable process IDs alone prove too little, because behind a load
 * balancer the two connections may each have an idle pooler to themselves.
 * @param spare a second connection to the same address, which this closes
 */
export async function hasOwnSession(connection: Connection, spare: Connection): Promise<boolean> {
  const own = new Set<number>();
  const other = new Set<number>();
  try {
    for (const to of [connection, connection, spare, connection, spare, spare]) {
      const { rows } = await to.send(`SELECT pg_catalog.pg_backend_pid() AS pid`);
      (to === spare ? other : own).add(Number(rows[0]?.["pid"]));
    }
  } finally {
    spare.close();
  }

  const [pid = 0] = other;
  if (own.size > 1 || other.size > 1 || own.has(pid)) return false;

  // Wait for the pooler to reset the session that `spare` has left.
  for (let look = 0; look < LOOKS; look += 1) {
    const { rows } = await connection.send(
      `SELECT query FROM pg_catalog.pg_stat_get_activity(${pid})`,
    );
    if (/\b(?:DISCARD ALL|UNLISTEN \*)/i.test(String(rows[0]?.["query"]))) return true;
    await new Promise<void>((resolve) => void real.setTimeout(resolve, LOOK_MS));
  }
  return false;
}
