/** Sends statements through the ORMs that are supported only on PostgreSQL. */
import { withColumnName } from "../store/postgres/queries.ts";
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

/** A client or transaction of Prisma 8, which shares no method with earlier versions. */
interface Prisma8 {
  query(plan: Prisma8Plan): PromiseLike<Rows>;
  /** A transaction on SQLite lacks this. */
  readonly raw?: {
    sql(
      parts: readonly string[],
      ...values: string[]
    ): { returnsRow(columns: object): { build(): Prisma8Plan } };
  };
  /** Whether the transaction has ended. */
  readonly invalidated?: boolean;
}

interface Prisma8Plan {
  readonly meta: { readonly target: string };
}

/**
 * @param engine the engine that the outbox uses
 * @returns null if the client belongs to neither TypeORM nor Sequelize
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

function isPrisma8(client: unknown): client is Prisma8 {
  const hasBuilders =
    typeof client === "object" && client !== null && "orm" in client && "sql" in client;
  // The client on SQLite has no `query`, and its transactions have no `transaction`.
  return hasBuilders && ("query" in client || "transaction" in client);
}

/** @returns null if the client does not belong to Prisma 8 */
export function prisma8Sender(client: unknown, engine: Engine): Send | null {
  if (!isPrisma8(client)) return null;
  const { raw } = client;
  if (raw === undefined) throw notOnPostgres("Prisma 8", "it uses another database");

  // Prisma must be told the name and type of each column. Our statements have one, which is text.
  const plan = (sql: string, values: PositionalSqlValues): Prisma8Plan => {
    const template = asTemplate(withColumnName(sql, "answer"), values);
    const answer = { codecId: "pg/text@1", nullable: true };
    return raw
      .sql(template.parts, ...template.values)
      .returnsRow({ answer })
      .build();
  };

  // Only a plan names the database. This empty one is never sent.
  requirePostgres("Prisma 8", plan("", []).meta.target, engine);

  return async (sql, values) => {
    if (client.invalidated === true) throw notOpen("Prisma 8");
    return client.query(plan(sql, values));
  };
}

/** Splits a statement at its numbered parameters, as a tagged template would be. */
function asTemplate(
  sql: string,
  values: PositionalSqlValues,
): { parts: string[]; values: string[] } {
  const valueOf = (number: string | undefined): string | null => values[Number(number) - 1] ?? null;

  // Prisma refuses a null parameter unless it is wrapped in a class of its own package.
  const text = sql.replaceAll(/\$(\d+)/g, (name, n: string) =>
    valueOf(n) === null ? "NULL" : name,
  );
  return {
    parts: text.split(/\$\d+/),
    values: Array.from(text.matchAll(/\$(\d+)/g), ([, n]) => valueOf(n) as string),
  };
}

function requirePostgres(orm: string, dialect: string, engine: Engine): void {
  if (dialect === "postgres" && engine === "postgres") return;
  const found = dialect === "postgres" ? "this outbox uses SQLite" : `it uses ${dialect}`;
  throw notOnPostgres(orm, found);
}

function notOnPostgres(orm: string, found: string): Error {
  return bad(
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
