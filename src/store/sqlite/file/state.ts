/** Reads what `migrate` could change in a file, without changing it. */
import { existsSync, statSync } from "node:fs";
import { errorOf, openAny } from "../connection.ts";
import type { SqliteOpenOptions } from "../open.ts";
import { needsRepair } from "../repair.ts";
import { column } from "../sqlite.ts";
import { SCHEMA_REVISION } from "../version.ts";
import { ownership, refuseImpostor, refuseNewer } from "./ownership.ts";

export interface FileState {
  /** How many of this program's migrations the file has; 0 if it has no outbox. */
  readonly revision: number;
  /** Whether something was dropped from a schema of the latest revision. */
  readonly lacksParts?: boolean;
  readonly isWal?: boolean;
}

export async function fileState(options: SqliteOpenOptions): Promise<FileState> {
  if (!existsSync(options.path) || statSync(options.path).size === 0) return { revision: 0 };
  using db = await openAny({ ...options, readOnly: true });
  try {
    refuseImpostor(db);
    const owner = ownership(db);
    if (owner.whose !== "ours") return { revision: 0 };
    refuseNewer(owner.version, options.path);

    return {
      revision: Math.min(owner.revision, SCHEMA_REVISION),
      lacksParts: owner.revision === SCHEMA_REVISION && needsRepair(db),
      isWal: column(db, `PRAGMA main.journal_mode`)[0] === "wal",
    };
  } catch (error) {
    throw await errorOf(error, options.path, options);
  }
}
