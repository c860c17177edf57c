/** The server functions store a valid W3C traceparent and ignore any other. */
import { expect, test } from "bun:test";
import { callEnqueue } from "../fixtures/postgres/program.ts";
import { PostgresWorld } from "../fixtures/postgres/world.ts";

const [TRACE, SPAN] = ["a1".repeat(16), "b2".repeat(8)];
const FIELDS = `${TRACE}-${SPAN}-01`;
const INVALID = [
  "",
  `ff-${FIELDS}`,
  `00-${FIELDS}-`,
  `00-${FIELDS}\n`,
  `01-${FIELDS}x`,
  `00-${FIELDS.toUpperCase()}`,
  `00-${"0".repeat(32)}-${SPAN}-01`,
  `00-${TRACE}-${"0".repeat(16)}-01`,
];

test.each<[string, string | null]>([
  [`00-${FIELDS}`, `00-${FIELDS}`],
  [`01-${FIELDS}-more`, `01-${FIELDS}`],
  ...INVALID.map((text): [string, null] => [text, null]),
])("%j is stored as %j", async (traceparent, stored) => {
  await using world = await PostgresWorld.open();
  await callEnqueue(world.db, { traceparent });
  const request = { id: TRACE, signal_id: "s", kind: "k", deliver_to: "d", max_attempts: 1 };
  const all = JSON.stringify([{ ...request, body: "{}", traceparent }]);
  await world.db.run(`SELECT outbox.enter_all($all::jsonb)`, { all });
  expect(await world.sql("SELECT traceparent AS stored FROM dispatch_outbox")).toEqual([
    { stored },
    { stored },
  ]);
});
