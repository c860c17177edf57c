/** Decides which scripts run a test file. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * `quick` is `npm test`, which shows that every feature works. `slow` is `npm run test:slow`, and
 * `mutations` is `npm run test:mutations`. The others have their own scripts.
 */
export type Group = "quick" | "slow" | "mutations" | "separate";

/** These plant faults, so they test the other tests and not the product. */
export const MUTATIONS: readonly string[] = [
  "sim/planted.test.ts",
  "postgres/planted/found.test.ts",
  "store/planted/found.test.ts",
];

/** These need root, browsers, packages or a release. */
const SEPARATE = /^test\/(?:system|release|cluster|browser|integrations|agents)\/|\/node_modules\//;

/** Directories and files under test/. Each is here for the reason that heads its group. */
export const SLOW: readonly string[] = [
  // Checks of the tooling and of the tests' own fixtures
  "unit/scripts/",
  "torture/",
  "tidy/patterns.test.ts",
  "postgres/reused_schema.test.ts",
  "postgres/test_server.test.ts",
  // Long random runs
  "sim/worlds.test.ts",
  "turns/",
  "web/cron_gaps.test.ts",
  "sim/guards.test.ts",
  "sim/http.test.ts",
  "store/move.test.ts",
  "store/dry_run.test.ts",
  "sim/outage.test.ts",
  "sim/prefetch.test.ts",
  "sim/servers.test.ts",
  "sim/sources.test.ts",
  "postgres/interleavings.test.ts",
  "store/contract/same_answers.test.ts",
  "store/crowd.test.ts",
  "store/batch_claim.test.ts",
  "unit/runner/claims/prefetched.test.ts",
  "library/batch.test.ts",
  "store/contract/tenant_index.test.ts",
  "postgres/tenant_cost.test.ts",
  "postgres/count_cost.test.ts",
  "postgres/webhook_turns.test.ts",
  "library/webhook_outages.test.ts",
  "store/contract/fallback.test.ts",
  "store/contract/beside_runner.test.ts",
  "unit/settings/fuzz.test.ts",
  "sim/known_scenarios.test.ts",
  "postgres/batch_property.test.ts",
  "store/blockers.test.ts",
  // The tests of other files, through another path
  "store/claim_paths.test.ts",
  "unit/transport/http/node_network.test.ts",
  "postgres/few_lanes.test.ts",
  "postgres/keyed_batches.test.ts",
  // Large backlogs, and what reading them costs
  "postgres/bookmark.test.ts",
  "postgres/claim_cost.test.ts",
  "postgres/reading_cost.test.ts",
  "postgres/install_cost.test.ts",
  "store/aside.test.ts",
  "store/plans.test.ts",
  "store/prepared.test.ts",
  "store/statement_counts.test.ts",
  "store/contract/blocked.test.ts",
  "store/contract/large_backlog.test.ts",
  // Races, damage, and unusual machines and networks
  "cli/all_commands/paths.test.ts",
  "cli/run/hangup.test.ts",
  "cli/run/unread_output.test.ts",
  "library/connections.test.ts",
  "library/deliver_limits.test.ts",
  "library/deliver_outages.test.ts",
  "library/results_on_server.test.ts",
  "library/fake_time.test.ts",
  "library/monitoring_outages.test.ts",
  "library/metrics_warnings.test.ts",
  "library/slow_validation.test.ts",
  "library/statement_cache.test.ts",
  "postgres/reload.test.ts",
  "postgres/broken_passes.test.ts",
  "postgres/client.test.ts",
  "postgres/enqueue_races.test.ts",
  "postgres/late_commits.test.ts",
  "postgres/lock_order.test.ts",
  "postgres/moves.test.ts",
  "postgres/operators.test.ts",
  "postgres/readers.test.ts",
  "postgres/repair.test.ts",
  "postgres/rolling_paces.test.ts",
  "postgres/serializable.test.ts",
  "postgres/unfinished_key_races.test.ts",
  "store/key_bursts.test.ts",
  "sim/clocks.test.ts",
  "sim/entries.test.ts",
  "sim/run_once.test.ts",
  "sim/runner.test.ts",
  "store/code.test.ts",
  "store/damage.test.ts",
  "unit/platform/zone.test.ts",
  "unit/agents/screen/drafts.test.ts",
  // Combinations of features that each have quick tests
  "cli/backup/losses.test.ts",
  "cli/run/beside_library.test.ts",
  "cli/run/drain_report.test.ts",
  "cli/status/key_order.test.ts",
  "cli/status/slots.test.ts",
  "cli/status/workers.test.ts",
  "library/tenant_alerts.test.ts",
  "web/hold_and_circuit.test.ts",
  "web/superseded.test.ts",
  "cli/schedules/own_messages.test.ts",
  "cli/all_commands/consequences.test.ts",
  // Upgrades and crashes
  "cli/migrate/upgrade.test.ts",
  "store/upgrade.test.ts",
  "store/open.test.ts",
  "compatibility/sqlite.test.ts",
  "compatibility/postgres.test.ts",
  "compatibility/in_flight.test.ts",
  "compatibility/below_producer_floor.test.ts",
  "compatibility/grants.test.ts",
  "compatibility/postgres_catalog.test.ts",
  "compatibility/sqlite_catalog.test.ts",
  "crash/",
  // Packaging and the manual
  "install/",
  "types.test.ts",
  "docs.test.ts",
  "docs/stories.test.ts",
  "docs/json_reference.test.ts",
  "docs/limits.test.ts",
  "postgres/docs.test.ts",
  "postgres/reset_between_tests.test.ts",
  "recipes/",
  // Every command, or every kind of bad input, in turn
  "hostile/",
  "cli/backup/file_types.test.ts",
  "cli/all_commands/pasted_psql.test.ts",
  "postgres/hidden_passwords.test.ts",
  "postgres/commands.test.ts",
  "postgres/neighbours.test.ts",
  "store/lifecycle.test.ts",
  "store/sql_interface.test.ts",
  "postgres/roles.test.ts",
  "web/change.test.ts",
  "web/search.test.ts",
  "web/views.test.ts",
  "cli/all_commands/sources.test.ts",
  "cli/all_commands/filters.test.ts",
  "cli/all_commands/screens.test.ts",
  "cli/status/all_is_well.test.ts",
  "cli/status/needs_attention.test.ts",
  "cli/status/fortnight.test.ts",
  "cli/status/interrupted.test.ts",
  "cli/status/pauses.test.ts",
  "cli/enqueue/ended_duplicate.test.ts",
  "cli/status/retry_expiry.test.ts",
  "cli/status/runner_faults.test.ts",
  "cli/status/many_destinations.test.ts",
  "cli/status/sampled_backlog.test.ts",
  "cli/config/settings.test.ts",
  "cli/status/suggestions.test.ts",
  "cli/help/filter_hints.test.ts",
  "cli/help/guesses.test.ts",
  "cli/help/topics.test.ts",
  "cli/ls/export.test.ts",
  "cli/enqueue/retry_limit.test.ts",
  "cli/ls/text.test.ts",
  "cli/status/pasted_fixes.test.ts",
  "web/offers.test.ts",
  "web/counts.test.ts",
  "web/same_words.test.ts",
  "cli/help/help.test.ts",
  "cli/all_commands/progress.test.ts",
  // Runners and locks in real time
  "cli/backup/backup.test.ts",
  "cli/backup/restore.test.ts",
  "cli/enqueue/now.test.ts",
  "cli/inbox/inbox.test.ts",
  "cli/hold/resume_wording.test.ts",
  "cli/run/sources.test.ts",
  "cli/run/unopenable.test.ts",
  "cli/run/idle_runner.test.ts",
  "cli/ls/watch.test.ts",
  "cli/retry/failing.test.ts",
  "store/contract/maintenance.test.ts",
  "store/contract/runner_keys.test.ts",
  "store/contract/outage.test.ts",
  "store/contract/requested_waits.test.ts",
  "library/shared_retention.test.ts",
  "postgres/tasks.test.ts",
  "postgres/out_of_reach.test.ts",
  "postgres/confirmation.test.ts",
  "postgres/repeated_keys.test.ts",
  "postgres/migrate_result.test.ts",
  "library/failures.test.ts",
  "library/schedules.test.ts",
  "library/kind_destination.test.ts",
  "library/pause.test.ts",
  "library/worker_name.test.ts",
  "library/prefetch.test.ts",
  "library/priority.test.ts",
  "library/short_drains.test.ts",
  "library/switching_bullmq.test.ts",
  "library/tracing.test.ts",
  "postgres/turns.test.ts",
  "postgres/server_clock.test.ts",
  "cli/revive/wake.test.ts",
  "cli/schedules/schedules.test.ts",
];

/** @param file a path from the root of the repository */
export function groupOf(file: string): Group {
  if (SEPARATE.test(file)) return "separate";
  const isIn = (paths: readonly string[]): boolean =>
    paths.some((path) => file.startsWith(`test/${path}`));
  if (isIn(MUTATIONS)) return "mutations";
  return isIn(SLOW) ? "slow" : "quick";
}

/** Whether a quick file leaves some of its tests to `test:slow`. */
export function hasRareCases(file: string): boolean {
  return groupOf(file) === "quick" && imports(file, "matrix.ts");
}

/** Whether a file leaves some of its seeds or rows to `test:long`. */
export function hasLongCases(file: string): boolean {
  return imports(file, "long.ts");
}

function imports(file: string, helper: string): boolean {
  return readFileSync(join(import.meta.dir, "../..", file), "utf8").includes(`/support/${helper}"`);
}
