/** Builds the step of a migration that locks all tables before anything changes. */

/**
 * Each attempt first takes the lock of a vacuum, which blocks no reads or writes, and waits long
 * enough for the server to cancel an autovacuum in its way. The wait for the exclusive lock is
 * shorter than the deadlock timeout, and a failed attempt frees its locks. So no other transaction
 * is aborted, and nobody queues for long behind a migration that is itself waiting.
 * @param giveUpMs how long the failed waits may take together
 */
export function lockTables(giveUpMs = 30_000): string {
  return `DO $$
  DECLARE
    main constant regclass := 'outbox.dispatch_outbox';
    tables constant regclass[] := ARRAY(
      SELECT oid FROM pg_class WHERE relkind = 'r' AND (relnamespace, relowner) =
        (SELECT relnamespace, relowner FROM pg_class WHERE oid = main)
      ORDER BY oid <> main, oid);
    deadlock_ms constant bigint := setting FROM pg_settings WHERE name = 'deadlock_timeout';
    left_ms bigint := ${giveUpMs};
    wait_ms bigint;
    awaited regclass;
    vacuum record;
  BEGIN
    LOOP
      BEGIN
        wait_ms := least(deadlock_ms + 2000, 2147483647);
        PERFORM set_config('lock_timeout', wait_ms::text, true);
        FOREACH awaited IN ARRAY tables LOOP
          EXECUTE format('LOCK %s IN SHARE UPDATE EXCLUSIVE MODE', awaited);
        END LOOP;
        awaited := NULL;
        wait_ms := 200;
        PERFORM set_config('lock_timeout', wait_ms::text, true);
        EXECUTE 'LOCK ' || array_to_string(tables, ', ');
        RETURN;
      EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
        left_ms := left_ms - wait_ms - 200;
        IF left_ms <= 0 THEN
          -- Any role sees these columns. Autovacuum has no user.
          SELECT pid, usesysid IS NULL AS is_automatic INTO vacuum
          FROM pg_locks JOIN pg_stat_progress_vacuum USING (pid) JOIN pg_stat_activity USING (pid)
          WHERE relation = awaited AND granted AND pg_stat_activity.datname = current_database();
          IF NOT FOUND THEN
            RAISE lock_not_available USING MESSAGE = concat(SQLERRM, '; the migration is blocked by ' || (
              SELECT string_agg(who, ' and ') FROM (
                SELECT format('%s of role %s in process %s',
                  coalesce(nullif(application_name, ''), 'a session'), usename, pid)
                FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
                  AND pid IN (SELECT pid FROM pg_locks WHERE granted AND relation = ANY (tables))
                ORDER BY application_name <> 'pg_dump', xact_start NULLS FIRST LIMIT 3) s (who)));
          END IF;
          RAISE lock_not_available USING MESSAGE = format(
            '%s is locked until %s ends, in process %s',
            awaited, CASE WHEN vacuum.is_automatic THEN 'an autovacuum to prevent wraparound'
              ELSE 'a manual VACUUM' END, vacuum.pid);
        END IF;
        PERFORM pg_sleep(0.2);
      END;
    END LOOP;
  END $$`;
}
