/** Runs statements with named parameters. Each SQL text stands beside the function that runs it. */
import { invariant } from "../../core/errors.ts";
import type { Query, QueryResult } from "./driver.ts";

/**
 * Named parameters, without `$`. All travel as text, so a statement casts other types:
 * `$seq::bigint`, `$kinds::text[]`.
 */
export type Params = Readonly<Record<string, Value | readonly Value[]>>;
type Value = string | number | boolean | null;

export class Queries {
  /** The name of the schema. It replaces `outbox` in qualified names. */
  readonly schema: string;
  private readonly send: Query;

  constructor(schema: string, send: Query) {
    this.schema = schema;
    this.send = send;
  }

  async all<Row>(sql: string, params: Params = {}): Promise<Row[]> {
    return (await this.execute(sql, params)).rows as Row[];
  }

  /** Returns the first row; null if there is none. */
  async get<Row>(sql: string, params: Params = {}): Promise<Row | null> {
    return (await this.all<Row>(sql, params))[0] ?? null;
  }

  /** Returns the only value of a statement that always has one row. */
  async value<T>(sql: string, params: Params = {}): Promise<T> {
    const row = await this.get<Record<string, T>>(sql, params);
    invariant(row !== null, "the statement returns a row");
    return Object.values(row)[0] as T;
  }

  /** Returns how many rows the statement changed. */
  async run(sql: string, params: Params = {}): Promise<number> {
    return (await this.execute(sql, params)).rowCount;
  }

  /** The time of the server, epoch seconds. */
  now(): Promise<number> {
    return this.value(`SELECT outbox.clock()`);
  }

  private execute(sql: string, params: Params): Promise<QueryResult> {
    // A filter can have thousands of parameters, so their numbers are kept in a map.
    const numbers = new Map<string, number>();
    const text = inSchema(sql, this.schema).replace(/\$([a-z]\w*)/g, (_, name: string) => {
      invariant(name in params, `the parameter ${name} has a value`);
      if (!numbers.has(name)) numbers.set(name, numbers.size + 1);
      return `$${numbers.get(name)}::text`;
    });
    return this.send(
      text,
      Array.from(numbers.keys(), (name) => textOf(params[name] ?? null)),
    );
  }
}

/** @param schema a name without quotes in it */
export function inSchema(sql: string, schema: string): string {
  return sql.replace(/\boutbox\.(?=[a-z])/g, `"${schema}".`);
}

/** Renames the only column of a query. */
export function withColumnName(sql: string, name: string): string {
  return `SELECT ${name} FROM (${sql}) AS renamed (${name})`;
}

/** Replaces the characters that PostgreSQL cannot store: NUL and lone surrogates. */
function storable(text: string): string {
  return text.replaceAll("\0", "\uFFFD").toWellFormed();
}

/** Writes a value for a `jsonb` parameter. */
export function jsonOf(value: object): string {
  const json = JSON.stringify(value);
  if (!/\\u(?:0000|d[89a-f])/.test(json)) return json;
  return JSON.stringify(value, (_, each: unknown) =>
    typeof each === "string" ? storable(each) : each,
  );
}

function textOf(value: Params[string]): string | null {
  if (value === null) return null;
  if (typeof value !== "object") return storable(String(value));
  const elements = value.map((each) =>
    each === null ? "NULL" : `"${String(each).replace(/["\\]/g, "\\$&")}"`,
  );
  return storable(`{${elements.join(",")}}`);
}
