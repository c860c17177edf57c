/** Finds the columns and computed indexes that an application has added to outbox's tables. */
import { install, parts } from "../migrate.ts";
import { storedParts } from "../revisions.ts";
import { dropSql } from "../schema.ts";
import { column, type Handle, openAside } from "../sqlite.ts";
import { TABLES } from "../version.ts";

/** Returns the statements that drop them. A plain index on our columns is not among them. */
export function dropsOfAdditions(db: Handle): string[] {
  using model = openAside(db);
  install(model);
  const ours = parts(model);
  const params = { tables: JSON.stringify(TABLES), ours: JSON.stringify(ours) };
  const isAdded = `printf('%s.%s', t.value, c.name) NOT IN (SELECT value FROM json_each($ours))`;

  const columns = column<string>(
    db,
    `SELECT printf('ALTER TABLE main.%s DROP "%w"', t.value, c.name)
     FROM json_each($tables) t, pragma_table_xinfo(t.value, 'main') c
     WHERE ${isAdded} ORDER BY c.cid DESC`,
    params,
  );

  // An expression has no name, so it counts as an added column.
  const indexes = column<string>(
    db,
    `SELECT i.name FROM json_each($tables) t, pragma_index_list(t.value, 'main') i,
       pragma_index_xinfo(i.name, 'main') c
     WHERE c.key AND (i.partial OR c.coll <> 'BINARY' OR ${isAdded})`,
    params,
  );

  // To drop a column, SQLite must be able to compile every view, trigger and index in the file.
  const others = storedParts(db)
    .filter(({ type, name }) => type !== "table" && !ours.includes(name))
    .filter(({ type, name, owner }) =>
      type === "index" && TABLES.includes(owner) ? indexes.includes(name) : columns.length > 0,
    )
    .map(dropSql);
  return [...others, ...columns];
}
