/** The plain look at a file holds what the schema would say, or nothing. */
import { describe, expect, test } from "bun:test";
import fc from "fast-check";
import { plainSettings } from "../../../src/settings/plain.ts";
import { SETTINGS } from "../../../src/settings/reference.ts";
import type { Settings } from "../../../src/settings/settings.ts";
import { skeleton } from "../../../src/settings/skeleton.ts";
import { parsePlain } from "../../../src/settings/yaml.ts";
import { careful, needed, PLACE, problems } from "./scratch.ts";

const plain = (text: string): Settings | null => plainSettings(parsePlain(text), PLACE);

const USUAL: readonly string[] = [
  "",
  "# nothing",
  "dispatch: { notify_template: [notify] }",
  "dispatch: { notify_template: [a], stdin: text, routes: { x: { notify_template: [b] }, y: { notify_template: [c], stdin: body }, z: {} } }",
  'dispatch:\n  notify_template: ["~/bin/notify", --, "{deliver_to}"]\n  retry_for: 3d\n',
  "database: ~/x.db\nsources: { shop: /srv/shop/state.db }\nlog: { level: warn, format: json }",
  "dispatch: { pace: 2s }\nalerts: { to: me@example.com }",
  "dispatch:\n  backoff: { base: 2m, max: 20m }\n  routes:\n    ping: { notify_template: [./ping], backoff: { base: 1s } }\n    mail:\n      retry_for: 5h\n    other:\n",
];

/** What the schema refuses in one place, or what means something else than it seems to. */
const LEFT: readonly string[] = [
  "dispatch: { timeout: 10 }",
  "dispatch: { timeout: 25h }",
  'dispatch: { max_attempts: "8" }',
  "dispatch: { max_attempts: 0 }",
  "dispatch: { max_attempts: 5, retry_for: 3d }",
  "dispatch: { backoff: { base: 5m, max: 1m } }",
  "dispatch: { backoff: { base: 31m } }",
  "dispatch: { routes: { a: { backoff: { max: 29s } } } }",
  "dispatch: { notify_template: [] }",
  "dispatch: { stdin: text }",
  "dispatch: { notify_template: [a], stdin: payload }",
  "dispatch: { notify_template: [a], routes: { x: { stdin: text } } }",
  "dispatch: { notify_template: [5] }",
  "dispatch: { notify_template: ['{kind}'] }",
  "dispatch: { notify_template: [a, '{knd}'] }",
  "dispatch: { notify_template: [a, 'x{kind}'] }",
  'dispatch: { notify_template: [a, "\\u0000"] }',
  'dispatch: { notify_template: [a, "\\ud800"] }',
  "dispatch: { notify_template: }",
  "dispatch: { notify_template: ~x/y }",
  "dispatch: { tiemout: 10s }",
  "dispatch: { routes: { a: { concurrency: 5 } } }",
  "dispatch: []",
  "constructor: {}",
  "__proto__: {}",
  "dispatch: { __proto__: {} }",
  "database: 5",
  "database:",
  "database: x/",
  "database: ~x",
  "sources: { default: x.db }",
  'sources: { "*": x.db }',
  "sources: { a: }",
  "log: { level: loud }",
  "run: { interval: 5ms }",
  "dispatch: { pace: 25h }",
  "alerts: { to: 5 }",
  "alerts: { to: '' }",
  "alerts: me",
  "limits: { payload: 1KB }",
];

describe("plainSettings()", () => {
  test.each(USUAL)("reads %j without the schema", (text) => {
    expect(plain(text)).toEqual(needed(careful(text).settings));
  });

  test("reads the file that init writes without the schema", () => {
    expect(plain(skeleton())).toEqual(needed(careful(skeleton()).settings));
  });

  test.each([
    "dispatch: { on_config_error: fail }",
    "dispatch: { env: { PATH: /opt/bin } }",
    "dispatch: { routes: { ping: { env: { PATH: /opt/bin } } } }",
  ])("leaves %j to the schema, because it decides why a message waits", (text) => {
    expect(problems(text)).toEqual([]);
    expect(plain(text)).toBeNull();
  });

  test.each(LEFT)("leaves %j to the schema, which refuses it", (text) => {
    expect(problems(text)).not.toEqual([]);
    expect(plain(text)).toBeNull();
  });

  /** Each at the bounds of what is usual, and some beyond them. */
  const value = fc.oneof(
    fc.constantFrom(..."1s 99s 1m 99m 1h 99h 1d 99d 100s 1ms 0s".split(" ")),
    fc.constantFrom<unknown>(1, 999, 1_000, 1_024, 0, 0.5, -1, 1.5, true, null, {}),
    fc.constantFrom("", ..."x x.db /a/b.db ~/x ./x ../x . .. / a/ ~ a:b 5".split(" ")),
    fc.constantFrom("error", "warn", "info", "debug", "text", "json", "wait", "fail"),
    fc.constantFrom(["x"], ["x", "{kind}"], ["./x", "a b", "🙂"], ["x", 5], ["{kind}"], [], [64]),
  );
  const name = fc.constantFrom(
    "a",
    "x-y",
    "default",
    "constructor",
    "*",
    "true",
    "5",
    "Ping",
    "p.q",
  );
  const entry = fc.tuple(fc.constantFrom(...SETTINGS), name, value);

  test("never differs from the schema, whatever stands in a file", () => {
    let read = 0;
    fc.assert(
      fc.property(fc.array(entry, { maxLength: 4 }), (entries) => {
        const file = {};
        for (const [{ path }, key, each] of entries)
          put(
            file,
            path.map((step) => (step === "*" ? key : step)),
            each,
          );
        const text = JSON.stringify(file);
        const found = plain(text);
        if (found === null) return;
        read += 1;
        expect([text, problems(text)]).toEqual([text, []]);
        expect(found).toEqual(needed(careful(text).settings));
      }),
      { numRuns: 4_000 },
    );
    expect(read).toBeGreaterThan(400);
  });
});

/** Sets what a path leads to, and the sections on the way. */
function put(file: object, path: readonly string[], value: unknown): void {
  const [name = "", ...rest] = path;
  const own: unknown = Object.getOwnPropertyDescriptor(file, name)?.value;
  const inner = typeof own === "object" && own !== null && !Array.isArray(own) ? { ...own } : {};
  if (rest.length > 0) put(inner, rest, value);
  Object.defineProperty(file, name, {
    value: rest.length > 0 ? inner : value,
    enumerable: true,
    configurable: true,
  });
}
