/** Finds out whether commits wait for synchronous standbys that the server does not have. */
import { OutboxError, refusedCode } from "../../../core/errors.ts";
import type { MissingStandbys } from "../../../diagnostics/database_problems.ts";
import { sqlState } from "../errors.ts";
import { Queries } from "../queries.ts";
import { type ClientOptions, connect } from "./hosts.ts";
import { NO_RESPONSE, within } from "./timeouts.ts";

interface Replication {
  /** The setting `synchronous_standby_names`. */
  readonly names: string;
  /** `isSynchronous` is null for a role without pg_monitor, which sees only the names. */
  readonly senders: readonly { readonly name: string; readonly isSynchronous: boolean | null }[];
}

/** Returns null if the commits of this connection have all the standbys that they wait for. */
export async function missingStandbys(db: Queries): Promise<MissingStandbys | null> {
  const found = await db.get<Replication>(
    `SELECT names, (
       SELECT coalesce(json_agg(json_build_object(
         'name', application_name, 'isSynchronous', sync_state IN ('sync', 'quorum'))), '[]')
       FROM pg_stat_replication) AS senders
     FROM current_setting('synchronous_standby_names') AS names
     WHERE names <> '' AND current_setting('synchronous_commit') <> 'local'
       AND NOT pg_is_in_recovery()`,
  );
  if (found === null) return null;

  // The setting is a plain list, or has a count, as in `ANY 2 (a, b, c)`.
  const [, number = "1", list = found.names] =
    /^(?:first|any)?\s*(\d+)\s*\((.*)\)$/is.exec(found.names.trim()) ?? [];
  const names = Array.from(list.matchAll(/"((?:[^"]|"")*)"|[^\s,]+/g), ([bare, quoted]) =>
    (quoted?.replaceAll('""', '"') ?? bare).toLowerCase(),
  );

  const connected = found.senders.filter(
    ({ name, isSynchronous }) =>
      isSynchronous ?? (names.includes("*") || names.includes(name.toLowerCase())),
  ).length;
  return connected < Number(number) ? { required: Number(number), connected } : null;
}

/** The timeout of the diagnosis. If the server is silent, the original error is this much later. */
const DIAGNOSIS_MS = 1_000;

/**
 * Replaces a timeout with an error that names missing standbys, if the server lacks any. A commit
 * that waits for them never answers, and keeps its locks, so other calls time out too.
 */
export async function explainTimeout(
  options: ClientOptions,
  error: unknown,
  stop: AbortSignal,
): Promise<unknown> {
  if (!(error instanceof OutboxError)) return error;
  const isTimeout =
    refusedCode(error.cause) === NO_RESPONSE || /^(?:55P03|57014)/.test(sqlState(error) ?? "");
  if (!isTimeout || stop.aborted) return error;

  const done = new AbortController();
  const connecting = connect(options, done.signal);
  const asked = connecting.then(async (to) => {
    await to.begin("READ ONLY"); // behind a pooler, this applies our settings
    const missing = await missingStandbys(new Queries("", (text) => to.send(text)));
    await to.send("COMMIT");
    return missing;
  });
  const missing = await within(DIAGNOSIS_MS, asked).catch(() => null);
  done.abort();
  connecting.then((to) => to.close()).catch(() => {});
  if (missing === null) return error;

  const gist = `database ${options.url} cannot commit without a synchronous standby`;
  return new OutboxError(
    "busy",
    `${gist} (${missing.connected} of ${missing.required} connected)`,
    "start the standby, or change synchronous_standby_names on the server",
    { gist },
  );
}
