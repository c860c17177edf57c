/** `outbox.enqueue` takes, refuses and stores what the library and the SQLite view do. */
import { expect } from "bun:test";
import { rawBody } from "../../src/core/envelope.ts";
import { checkRequest, destinationProblem } from "../../src/core/request.ts";
import { type Arguments, callEnqueue, resultOf, TYPES } from "../fixtures/postgres/program.ts";
import { rareTest, test } from "../support/matrix.ts";
import { PostgresWorld } from "../support/postgres_world.ts";
import { BODIES, REFUSED, TEXTS } from "../fixtures/store/sql_interface_cases.ts";
import { T0 } from "../support/basics.ts";

/** Whether a value can reach the function. PostgreSQL itself refuses other types, and NUL. */
function hasItsType([name, value]: readonly [string, unknown]): boolean {
  if (typeof value === "string") return !(name in TYPES) && !value.includes("\0");
  return value === null || (typeof value === "number" && TYPES[name] === "float8");
}

test("it refuses what the view refuses, in the same words", async () => {
  await using world = await PostgresWorld.open();
  const cases = REFUSED.filter(([row]) => Object.entries(row).every(hasItsType));
  expect(cases.length).toBeGreaterThan(80);
  for (const [row, why] of cases)
    expect(await resultOf(callEnqueue(world.db, row as Arguments))).toBe(`OX001 dispatch: ${why}`);
  for (const name of ["max_attempts", "not_before", "expires_at"])
    expect(await resultOf(callEnqueue(world.db, { [name]: NaN }))).toContain(`${name} is not`);
  expect((await callEnqueue(world.db)).seq).toBe(1);
});

rareTest(
  "a body at the size limit is refused or stored as by the library, on one line",
  async () => {
    await using world = await PostgresWorld.open();
    for (const body of [...BODIES, '{\n "a b": "\\" \\\\" ,\r\n\t"c": [ 1, " " ] }']) {
      const wanted = await Promise.try(
        () => checkRequest({ kind: "k", deliver_to: "d" }, undefined, body).body,
      ).catch(() => "refused");
      const stored = await callEnqueue(world.db, { body }).then(
        async ({ seq }) => rawBody((await world.row(seq)).payload),
        () => "refused",
      );
      expect(stored).toBe(wanted);
    }
  },
);

rareTest("the same characters are blank as in the library", async () => {
  await using world = await PostgresWorld.open();
  const isBlank = (code: number): boolean =>
    destinationProblem(String.fromCodePoint(code)) === "is blank";
  const blank = Array.from({ length: 0xe2000 }, (_, code) => code).filter(isBlank);
  const found = await world.db.value<number[]>(
    `SELECT json_agg(DISTINCT code ORDER BY code)
     FROM unnest($blank::integer[]) near, generate_series(near - 1, near + 1) code
     WHERE outbox.name_problem(chr(code), 255) = 'is blank'`,
    { blank },
  );
  expect(found).toEqual(blank);
});

test("it makes the same row as the command, with every text at its limit", async () => {
  await using world = await PostgresWorld.open();
  await using other = await PostgresWorld.open();
  const texts = TEXTS.map(
    ([field, limit, unit]) => [field, field.padEnd(limit, unit === "bytes" ? "x" : "é")] as const,
  );
  const fields = {
    ...Object.fromEntries(texts),
    user_roles: "admin,".repeat(100),
    ack_required: true,
    max_attempts: 1_000_000,
    not_before: T0 + 0.5,
    expires_at: T0 + 9,
  };
  await callEnqueue(world.db, fields);
  await other.enqueue({ ...fields, retry_limit: "unknown" });
  const random = /[0-9a-f-]{32,36}|signal-\d+/g;
  const [row, wanted] = [await world.row(1), await other.row(1)];
  expect(JSON.stringify(row).replace(random, "")).toBe(JSON.stringify(wanted).replace(random, ""));
  expect(row.id).toMatch(/^[0-9a-f]{12}7[0-9a-f]{3}[89ab][0-9a-f]{15}$/);
  expect(Number.parseInt(row.id.slice(0, 12), 16)).toBe(T0 * 1_000);
});

test.each([
  [`'{"b": 1, "a": 2}'`, '{"b":1,"a":2}'],
  [`'{"b": 1, "a": 2}'::json`, '{"b":1,"a":2}'],
  [`'{"b": 1, "a": 2}'::jsonb`, '{"a":2,"b":1}'],
  [`'{}'::varchar COLLATE "POSIX", max_attempts => 8::bigint`, "{}"],
  [`NULL, NULL, NULL, NULL, NULL, NULL, NULL`, "{}"],
  [`not_before => extract(epoch FROM now() + interval '1 hour')`, "{}"],
])("it needs no cast for %s", async (more, body) => {
  await using world = await PostgresWorld.open();
  await world.sql(`SELECT outbox.enqueue('k', 'd', ${more})`);
  const { payload, max_attempts } = await world.row(1);
  expect([rawBody(payload), max_attempts]).toEqual([body, 8]);
});

test("a known dedup key is a duplicate, and a known id alone is refused", async () => {
  await using world = await PostgresWorld.open();
  const id = "0a".repeat(16);
  for (const outcome of ["created", "duplicate"])
    expect(await callEnqueue(world.db, { id, dedup_key: "k" })).toEqual({ id, seq: 1, outcome });
  expect(await resultOf(callEnqueue(world.db, { id }))).toEndWith("another dispatch has this id");
});

test("no code of the caller runs with the rights of the owner", async () => {
  await using world = await PostgresWorld.open();
  const program = await world.begin();
  const own = `${program.schema}_own`;
  await program.run(`
    CREATE SCHEMA ${own}; SET LOCAL search_path = ${own}, pg_catalog;
    CREATE FUNCTION octet_length(text) RETURNS integer LANGUAGE sql AS 'SELECT 9999999';
    CREATE TYPE bait AS ENUM ('{}')`);
  expect(await resultOf(callEnqueue(program))).toBe("ok");
  expect(await resultOf(program.run(`SELECT outbox.handled(repeat('a', 32))`))).toBe("ok");
  expect(await resultOf(program.run(`SELECT outbox.enqueue('k', 'd', '{}'::bait)`))).toBe(
    "OX001 dispatch: body is not text, json or jsonb",
  );
});
