/** A connection to a server. A statement outside of `read` and `write` commits by itself. */
import type { SQL } from "bun";
import { Queries, sendOver } from "./queries.ts";

export class Client extends Queries {
  /** The address without a password, for messages. */
  readonly address: string;
  private readonly sql: SQL;

  /** @param sql opened with `bigint: true` */
  constructor(
    sql: SQL,
    { address, schema }: { readonly address: string; readonly schema: string },
  ) {
    super(schema, sendOver(sql));
    this.sql = sql;
    this.address = address;
  }

  /** Runs a body that only reads. It sees one state of the database, whatever others commit. */
  read<T>(body: (db: Queries) => Promise<T>): Promise<T> {
    return this.inTransaction("ISOLATION LEVEL REPEATABLE READ READ ONLY", body);
  }

  /** Runs the body in one transaction. If the body throws, nothing is written. */
  write<T>(body: (db: Queries) => Promise<T>): Promise<T> {
    return this.inTransaction("ISOLATION LEVEL READ COMMITTED", body);
  }

  close(): Promise<void> {
    return this.sql.close({ timeout: 0 });
  }

  private async inTransaction<T>(mode: string, body: (db: Queries) => Promise<T>): Promise<T> {
    const { answer } = await this.sql.begin(mode, async (sql) => ({
      answer: await body(new Queries(this.schema, sendOver(sql))),
    }));
    return answer;
  }
}
