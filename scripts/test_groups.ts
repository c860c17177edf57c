/** Decides which script runs a test file. Every file belongs to exactly one group. */

/** `quick` is `npm test`, `slow` is `npm run test:slow`, and the others have their own scripts. */
export type Group = "quick" | "slow" | "separate";

/** These need root, browsers, packages or a release. */
const SEPARATE = /^test\/(?:system|release|cluster|browser|integrations|agents)\/|\/node_modules\//;

/** Directories and files under test/. Each takes seconds, for the reason that heads its group. */
export const SLOW: readonly string[] = [
  // Planted faults, and long random runs
  "sim/worlds.test.ts",
  "sim/guards.test.ts",
  "sim/outage.test.ts",
  "sim/prefetch.test.ts",
  "sim/servers.test.ts",
  "sim/sources.test.ts",
  "torture/bite.test.ts",
  "postgres/interleavings.test.ts",
  "store/contract/same_answers.test.ts",
  "store/crowd.test.ts",
  "store/batch_claim.test.ts",
  "unit/runner/prefetched.test.ts",
  "library/batch.test.ts",
  "library/webhook_outages.test.ts",
  "store/contract/fallback.test.ts",
  "unit/settings/fuzz.test.ts",
  "sim/planted.test.ts",
  "postgres/planted/found.test.ts",
  "store/planted/found.test.ts",
  // Upgrades and crashes
  "cli/migrate/upgrade.test.ts",
  "store/upgrade.test.ts",
  "store/open.test.ts",
  "compatibility/sqlite.test.ts",
  "compatibility/postgres.test.ts",
  "compatibility/in_flight.test.ts",
  "compatibility/grants.test.ts",
  "compatibility/postgres_catalog.test.ts",
  "compatibility/sqlite_catalog.test.ts",
  "crash/",
  // Packaging and the manual
  "install/",
  "types.test.ts",
  "docs.test.ts",
  "docs/stories.test.ts",
  "postgres/docs.test.ts",
  "recipes/",
  // Every command, or every kind of bad input, in turn
  "hostile/",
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
  "cli/status/many_destinations.test.ts",
  "cli/config/settings.test.ts",
  "cli/status/suggestions.test.ts",
  "cli/help/filter_hints.test.ts",
  "cli/help/guesses.test.ts",
  "cli/help/topics.test.ts",
  "cli/ls/export.test.ts",
  "cli/ls/text.test.ts",
  "cli/status/pasted_fixes.test.ts",
  "web/offers.test.ts",
  "web/counts.test.ts",
  "web/same_words.test.ts",
  "cli/help/help.test.ts",
  "cli/all_commands/progress.test.ts",
  // Runners and locks in real time
  "cli/backup/backup.test.ts",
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
  "postgres/tasks.test.ts",
  "postgres/out_of_reach.test.ts",
  "postgres/confirmation.test.ts",
  "postgres/repeated_keys.test.ts",
  "postgres/pending_migration.test.ts",
  "library/failures.test.ts",
  "library/schedules.test.ts",
  "library/prefetch.test.ts",
  "library/priority.test.ts",
  "library/short_drains.test.ts",
  "library/tracing.test.ts",
  "postgres/turns.test.ts",
  "postgres/server_clock.test.ts",
  "cli/revive/wake.test.ts",
  "cli/schedules/schedules.test.ts",
];

/** @param file a path from the root of the repository */
export function groupOf(file: string): Group {
  if (SEPARATE.test(file)) return "separate";
  return SLOW.some((path) => file.startsWith(`test/${path}`)) ? "slow" : "quick";
}
