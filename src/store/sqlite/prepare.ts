/** Installs or migrates the schema on request, and verifies the result. */
import { OutboxError } from "../../core/errors.ts";
import { invalidSchema } from "../schema_errors.ts";
import { openAny } from "./connection.ts";
import { asOutboxError } from "./errors.ts";
import { damaged } from "./file/damage.ts";
import { damageInOurTables } from "./file/integrity.ts";
import { refuseImpostor } from "./file/ownership.ts";
import { keepLog } from "./file/write_ahead_log.ts";
import { install, isInstalled, parts } from "./migrate.ts";
import { openDatabase, type SqliteOpenOptions } from "./open.ts";
import { hasLaterRevision, needsRepair, repair, repairable } from "./repair.ts";
import { inWriteTransaction, openAside } from "./sqlite.ts";

/**
 * `outbox migrate --install`: adds the tables to the database of a program. Journal mode and file
 * mode stay as they are. If the tables are there already, this is `repair` and `migrate`.
 * @returns what `keepLog` returns
 * @throws OutboxError
 */
export async function installInto(
  options: SqliteOpenOptions,
  warn?: (text: string) => void,
): Promise<"kept" | "in use"> {
  const db = await openAny(options);
  try {
    refuseImpostor(db);
    const wasInstalled = isInstalled(db);
    const loss = needsRepair(db) ? inWriteTransaction(db, () => repair(db)) : null;
    if (loss !== null) warn?.(loss);

    if (!wasInstalled) {
      inWriteTransaction(db, () => install(db));
      return "kept";
    }
  } catch (error) {
    throw asOutboxError(error, options.path);
  } finally {
    db.close();
  }

  return migrate(options);
}

/**
 * `outbox migrate`: upgrades a database, and checks it for damage and for missing parts.
 * @returns what `keepLog` returns
 * @throws OutboxError
 */
export async function migrate(options: SqliteOpenOptions): Promise<"kept" | "in use"> {
  const db = await openDatabase(options);
  const model = openAside(db);
  try {
    if (db.filename !== options.path)
      throw new OutboxError(
        "permission",
        `database ${options.path} is read-only and cannot be migrated`,
        "make the file writable, or migrate a copy",
      );

    install(model);
    const has = new Set(parts(db));
    const lost = hasLaterRevision(db) ? [] : parts(model).filter((part) => !has.has(part));
    const hasLostColumns = lost.some((part) => part.includes("."));
    if (lost.length > 0)
      throw (hasLostColumns ? invalidSchema : repairable)(
        options.path,
        `${lost.join(" and ")} ${lost.length === 1 ? "is" : "are"} missing`,
      );

    const damage = damageInOurTables(db);
    if (damage !== null) throw damaged(options.path, damage);
    return keepLog(db);
  } catch (error) {
    throw asOutboxError(error, options.path);
  } finally {
    model.close();
    db.close();
  }
}
