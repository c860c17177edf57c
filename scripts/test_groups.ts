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
  "sim/schedules.test.ts",
  "sim/outage.test.ts",
  "sim/prefetch.test.ts",
  "store/crowd.test.ts",
  "store/contract/fallback.test.ts",
  "unit/settings/fuzz.test.ts",
  "sim/planted.test.ts",
  "postgres/planted/found.test.ts",
  "store/planted/found.test.ts",
  // Upgrades and crashes
  "cli/upgrade.test.ts",
  "store/upgrade.test.ts",
  "store/open.test.ts",
  "compatibility/sqlite.test.ts",
  "compatibility/in_flight.test.ts",
  "crash/",
  // Packaging and the manual
  "install/",
  "cli/install.test.ts",
  "types.test.ts",
  "docs.test.ts",
  "postgres/docs.test.ts",
  "recipes/",
  // Every command, or every kind of bad input, in turn
  "hostile/",
  "postgres/hidden_passwords.test.ts",
  "postgres/commands.test.ts",
  "postgres/neighbours.test.ts",
  "store/lifecycle.test.ts",
  "web/change.test.ts",
  "web/search.test.ts",
  "web/views.test.ts",
  "cli/all_sources.test.ts",
  "cli/filters.test.ts",
  "cli/screens.test.ts",
  "cli/verdict.test.ts",
  "cli/settings.test.ts",
  "cli/suggestions.test.ts",
  "cli/filter_hints.test.ts",
  "cli/guesses.test.ts",
  "cli/help_topics.test.ts",
  "cli/ls_export.test.ts",
  "cli/ls_text.test.ts",
  "cli/pasted_fixes.test.ts",
  "web/offers.test.ts",
  "web/counts.test.ts",
  // Runners and locks in real time
  "cli/backup.test.ts",
  "cli/enqueue_now.test.ts",
  "cli/inbox.test.ts",
  "cli/one_word.test.ts",
  "cli/sources.test.ts",
  "cli/unopenable.test.ts",
  "cli/waking.test.ts",
  "cli/watching.test.ts",
  "postgres/out_of_reach.test.ts",
  "postgres/confirmation.test.ts",
  "postgres/repeated_keys.test.ts",
  "postgres/pending_migration.test.ts",
  "library/failures.test.ts",
  "library/schedules.test.ts",
  "library/prefetch.test.ts",
  "cli/schedules.test.ts",
];

/** @param file a path from the root of the repository */
export function groupOf(file: string): Group {
  if (SEPARATE.test(file)) return "separate";
  return SLOW.some((path) => file.startsWith(`test/${path}`)) ? "slow" : "quick";
}
