/** What is left of a settings file in which something is wrong, and what it still tells. */
import { describe, expect, test } from "bun:test";
import * as fc from "fast-check";
import type { Settings } from "../../../src/settings/settings.ts";
import { settings } from "../../fixtures/settings/values.ts";
import { careful, explained } from "./scratch.ts";
import { scaled } from "../../support/long.ts";

const DEFAULT = "/home/me/.local/state/outbox/outbox.db";

/** A file, whether it tells `database` and `sources`, and what holds. */
const WRONG: readonly (readonly [
  string,
  boolean,
  boolean,
  (settings: Settings) => unknown,
  unknown,
])[] = [
  // What lies beside a mistake is kept.
  [
    "database: /d\ndispatch: { time_out: 1s, max_attempts: 5 }",
    true,
    true,
    (s) => [s.database, s.dispatch.default.max_attempts],
    ["/d", 5],
  ],
  [
    "dispatch: { timeout: 10 }\nlimits: { payload: 5MiB }",
    true,
    true,
    (s) => s.limits.payload,
    5_242_880,
  ],
  [
    "dispatch: { routes: { a: { timeout: 0, max_attempts: 2 } } }",
    true,
    true,
    (s) => s.dispatch.routes.get("a")?.max_attempts,
    2,
  ],
  ["dispatch: { env: { PORT: 80, A: b } }", true, true, (s) => s.dispatch.default.env, { A: "b" }],
  // Half a list is none.
  [
    "dispatch: { notify_template: [a, 5, ~], max_attempts: 5 }",
    true,
    true,
    (s) => s.dispatch.default.notify_template,
    undefined,
  ],
  [
    "dispatch: { notify_template: [a, 5, ~], max_attempts: 5 }",
    true,
    true,
    (s) => s.dispatch.default.max_attempts,
    5,
  ],
  [
    "dispatch: { notify_template: [a, !!str b], max_attempts: 5 }",
    true,
    true,
    (s) => s.dispatch.default.notify_template,
    undefined,
  ],
  // What is said twice is not said.
  [
    "dispatch: { max_attempts: 5, max_attempts: 6 }",
    true,
    true,
    (s) => s.dispatch.default.max_attempts,
    8,
  ],
  [
    "dispatch: { max_attempts: 5 }\nlog: {}\ndispatch: {}",
    true,
    true,
    (s) => s.dispatch.default.max_attempts,
    8,
  ],
  [
    "dispatch: { max_attempts: 5, retry_for: 3d }",
    true,
    true,
    (s) => s.dispatch.default.max_attempts,
    5,
  ],
  [
    "dispatch: { backoff: { base: 1h, jitter: 0 } }",
    true,
    true,
    (s) => s.dispatch.default.backoff.base,
    30_000,
  ],
  // The database.
  ["database: 5", false, true, (s) => s.database, DEFAULT],
  ["database:", false, true, (s) => s.database, DEFAULT],
  ["database: /a\ndatabase: /a", false, true, (s) => s.database, DEFAULT],
  ["database: /a\nlog: {}\n'database': /b", false, true, (s) => s.database, DEFAULT],
  ["database: !!str /a", false, true, (s) => s.database, DEFAULT],
  ["databse: /a", false, false, (s) => s.database, DEFAULT],
  ["databse: /a\ndatabase: /b", true, false, (s) => s.database, "/b"],
  ["? [database]\n: /a", false, false, (s) => s.database, DEFAULT],
  ["<<: 8\nlog: {}", false, false, (s) => s.database, DEFAULT],
  ["<<: &x { database: /a }\nrun: { intervall: 1s }", true, true, (s) => s.database, "/a"],
  // The other sources.
  ["sources: { a: /a, b: 5 }", true, false, (s) => [...s.sources.keys()], ["default", "a"]],
  ["sources: { 'a b': 5, c: /c }", true, false, (s) => [...s.sources.keys()], ["default", "c"]],
  [
    "sources: { a: /a }\nsources: { b: /b }",
    true,
    false,
    (s) => [...s.sources.keys()],
    ["default"],
  ],
  ["database: /d\nsorces: { a: /a }", true, false, (s) => [...s.sources.keys()], ["default"]],
  // The whole file.
  ["database: /a\nlog: [", false, false, (s) => s.database, DEFAULT],
  ["database: /a\n---\ndatabase: /b", false, false, (s) => s.database, DEFAULT],
  ["%YAML 1.1\n---\ndatabase: /a", false, false, (s) => s.database, DEFAULT],
  ["- database: /a", false, false, (s) => s.database, DEFAULT],
  ["!!map\ndatabase: /a", false, false, (s) => s.database, DEFAULT],
  [
    "log: !!map &x { level: warn }\nrun: *x\ndatabase: /a",
    false,
    false,
    (s) => s.database,
    DEFAULT,
  ],
  [
    "dispatch: &a\n  routes: *a\n  max_attempts: 5",
    true,
    true,
    (s) => s.dispatch.default.max_attempts,
    5,
  ],
];

test.each(WRONG)("of %j", (text, knowsDatabase, knowsSources, look, holds) => {
  const { wrong, settings: left, ...knows } = explained(text);
  expect(wrong).not.toBeNull();
  expect(knows).toMatchObject({ knowsDatabase, knowsSources });
  expect(look(left)).toEqual(holds);
});

type Mapping = Readonly<Record<string, unknown>>;

/** The settings with something else at a path. */
function changed(
  value: Mapping,
  [name = "", ...rest]: readonly string[],
  change: (before: unknown) => unknown,
): Mapping {
  const before = value[name];
  return {
    ...value,
    [name]: rest.length === 0 ? change(before) : changed((before ?? {}) as Mapping, rest, change),
  };
}

describe("one mistake among valid settings loses no other setting", () => {
  const section = fc.constantFrom<readonly string[]>(
    ["dispatch"],
    ["dispatch", "backoff"],
    ["dispatch", "routes", "a"],
    ["run"],
    ["limits"],
  );
  test("if it is an unknown name", async () => {
    await fc.assert(
      fc.property(settings, section, (value, path) => {
        const right = changed(value, path, (before) => before ?? {});
        const wrong = changed(right, path, (before) => ({ ...(before as Mapping), none: 1 }));
        const { settings: left, ...knows } = explained(JSON.stringify(wrong));
        expect(left).toEqual(careful(JSON.stringify(right)).settings);
        expect(knows).toMatchObject({ knowsDatabase: true, knowsSources: true });
      }),
      { numRuns: scaled(200) },
    );
  });

  const setting = fc.constantFrom<readonly string[]>(
    ["dispatch", "timeout"],
    ["dispatch", "notify_template"],
    ["dispatch", "backoff", "jitter"],
    ["dispatch", "routes", "a"],
    ["retention", "inbox"],
    ["log"],
    ["sources"],
    ["database"],
  );
  test("if it is an invalid value", async () => {
    await fc.assert(
      fc.property(settings, setting, (value, path) => {
        const without = JSON.stringify(changed(value, path, () => undefined));
        const { settings: left, ...knows } = explained(
          JSON.stringify(changed(value, path, () => true)),
        );
        // What belongs to the setting goes with it.
        expect(left).toEqual(explained(without).settings);
        expect(knows).toMatchObject({
          knowsDatabase: path[0] !== "database",
          knowsSources: path[0] !== "sources",
        });
      }),
      { numRuns: scaled(200) },
    );
  });
});
