/** Sends statements through TypeORM and Sequelize, which are supported only on PostgreSQL. */
import { bad, hasMethods } from "./arguments.ts";

export type Rows = Record<string, unknown>[];
export type PositionalSqlValues = (string | null)[];
export type Send = (sql: string, values: PositionalSqlValues) => PromiseLike<Rows>;
export type Engine = "postgres" | "sqlite";

interface EntityManager {
  readonly query: Send;
  getRepository(): unknown;
  /** TypeORM 0.3 has only this name for the data source, and later versions deprecate it. */
  readonly connection: { readonly options: { readonly type: string } };
  readonly dataSource?: EntityManager["connection"];
  readonly queryRunner?: { readonly isTransactionActive: boolean };
}

interface Sequelize {
  query(sql: string, options: object): Promise<Rows>;
  authenticate(): unknown;
  readonly dialect: { readonly name: string };
}

interface SequelizeTransaction {
  afterCommit(): unknown;
  readonly sequelize: Sequelize;
  readonly finished?: string;
  /** The transaction around a savepoint. */
  readonly parent?: SequelizeTransaction | null;
}

/**
 * @param engine the engine that the outbox uses
 * @returns null if the client belongs to neither ORM
 */
export function ormSender(client: unknown, engine: Engine): Send | null {
  // A QueryRunner, DataSource or Repository has a manager, which uses the same connection or pool.
  const manager = (client as { manager?: unknown } | undefined)?.manager ?? client;
  if (hasMethods<EntityManager>(manager, "query", "getRepository")) {
    requirePostgres("TypeORM", (manager.dataSource ?? manager.connection).options.type, engine);
    return async (sql, values) => {
      // After a rollback, a QueryRunner would commit the message on its own.
      if (manager.queryRunner?.isTransactionActive === false) throw notOpen("TypeORM");
      return manager.query(sql, values);
    };
  }

  const transaction = hasMethods<SequelizeTransaction>(client, "afterCommit") ? client : undefined;
  const sequelize = transaction?.sequelize ?? client;
  if (!hasMethods<Sequelize>(sequelize, "query", "authenticate")) return null;
  requirePostgres("Sequelize", sequelize.dialect.name, engine);

  // These override the application's replicas, search path and defaults for queries.
  const options = { type: "SELECT", plain: false, useMaster: true, supportsSearchPath: false };
  return async (sql, bind) => {
    if (hasEnded(transaction)) throw notOpen("Sequelize");
    return sequelize.query(sql, { ...options, bind, transaction });
  };
}

/** Sequelize does not notice that a savepoint has ended with the transaction around it. */
function hasEnded(transaction: SequelizeTransaction["parent"]): boolean {
  return transaction != null && (transaction.finished != null || hasEnded(transaction.parent));
}

function requirePostgres(orm: string, dialect: string, engine: Engine): void {
  if (dialect === "postgres" && engine === "postgres") return;
  const found = dialect === "postgres" ? "this outbox uses SQLite" : `it uses ${dialect}`;
  throw bad(
    `${orm} is supported only on PostgreSQL, but ${found}`,
    "on SQLite, enqueue in SQL (docs/sql.md)",
  );
}

function notOpen(orm: string): Error {
  return bad(
    `this ${orm} transaction has ended or was never started`,
    "pass an open transaction, or pass the pool to commit without one",
  );
}
