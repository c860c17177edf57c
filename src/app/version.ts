/** Describes this build and its runtime. */
import { sqliteVersion } from "../store/sqlite/open.ts";
import { SCHEMA_VERSION } from "../store/sqlite/version.ts";

/**
 * The build sets these two: the version from package.json, and the commit if the sources equal it.
 */
declare const OUTBOX_VERSION: string | undefined;
declare const OUTBOX_COMMIT: string | null | undefined;

export const VERSION = typeof OUTBOX_VERSION === "string" ? OUTBOX_VERSION : "0.0.0-source";

export function buildInfo(): Readonly<Record<string, string | number | null>> {
  return {
    version: VERSION,
    commit: typeof OUTBOX_COMMIT === "string" ? OUTBOX_COMMIT : null,
    schema: SCHEMA_VERSION,
    bun: process.versions.bun,
    sqlite: sqliteVersion(),
    platform: process.platform,
    arch: process.arch,
  };
}
