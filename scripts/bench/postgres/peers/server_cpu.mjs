/** The CPU time of the server's sessions in one database. The server must be on this machine. */
import { readFileSync } from "node:fs";

const spentMs = new Map();

/** Returns the milliseconds so far. A session that has ended counts as it was last seen. */
export async function serverCpuMs(pool) {
  const { rows } = await pool.query(`SELECT pid FROM pg_stat_activity
    WHERE datname = current_database() AND backend_type = 'client backend'`);
  for (const { pid } of rows) {
    try {
      spentMs.set(pid, Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8"), 10) / 1e6);
    } catch (error) {
      if (error.code !== "ENOENT" && error.code !== "ESRCH") throw error;
    }
  }
  return [...spentMs.values()].reduce((sum, each) => sum + each, 0);
}
