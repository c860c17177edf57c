/** Reads the overdue alerts that wait in a backup. It is not migrated, so it may have any schema. */
import { isJobKey, JOB_KEY } from "../../../core/stored_text.ts";
import { openAside, statement } from "../sqlite.ts";

export interface WaitingAlert {
  readonly seq: number;
  /** Its dedup key. */
  readonly key: string;
  readonly job: string;
  readonly host: string;
  readonly user: string;
}

/** @param copy the path of a private copy of the backup */
export function waitingAlerts(copy: string): WaitingAlert[] {
  using db = openAside({}, copy);
  const sql = `SELECT seq, dedup_key AS key, payload ->> '$.body.job' AS job,
      payload ->> '$.body.host' AS host, payload ->> '$.body.user' AS user
    FROM dispatch_outbox
    WHERE status IN ('pending', 'delivering') AND dedup_key GLOB '${JOB_KEY}*:overdue'
      AND typeof(job) = 'text' AND typeof(host) = 'text'
    ORDER BY host, job`;
  return statement<WaitingAlert>(db, sql)
    .all({})
    .filter(({ key }) => isJobKey(key));
}
