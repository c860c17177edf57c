import { describe, expect } from "bun:test";
import { SettingsError } from "../../../src/settings/mistakes.ts";
import { careful, problems, quick } from "./scratch.ts";
import { rareTest, test } from "../../support/matrix.ts";

/** A file and all mistakes in it. */
const WRONG: readonly (readonly [string, ...string[]])[] = [
  // Names.
  [
    "dispatch:\n  timeot: 10s",
    "F:2:3: dispatch.timeot is not a known setting; did you mean timeout?",
  ],
  [
    "dispatch: { maxAttempts: 3 }",
    "F:1:13: dispatch.maxAttempts is not a known setting; did you mean max_attempts?",
  ],
  ["timeout: 3s", "F:1:1: timeout is not a known setting; did you mean dispatch.timeout?"],
  [
    "dispatch:\n  base: 3s",
    "F:2:3: dispatch.base is not a known setting; did you mean dispatch.backoff.base?",
  ],
  ["colour: blue", "F:1:1: colour is not a known setting"],
  ["a: 1\nb: 2", "F:1:1: a is not a known setting", "F:2:1: b is not a known setting"],
  [
    "__proto__: 1\nconstructor: 2\ntoString: 3",
    "F:1:1: __proto__ is not a known setting",
    "F:2:1: constructor is not a known setting",
    "F:3:1: toString is not a known setting",
  ],
  ["dispatch: { timeout: 1s, timeout: 2s }", "F:1:26: timeout is set twice; remove one"],
  ['run: {}\n"run": {}', 'F:2:1: "run" is set twice; remove one'],
  ["dispatch:\n  routes: { 1.10: {} }", "F:2:13: YAML reads this key as 1.1; write it in quotes"],
  ["dispatch:\n  routes: { ~: {} }", "F:2:13: YAML reads this key as null; write it in quotes"],
  ["? [a]\n: b", "F:1:3: a key must be a string, not a list or mapping"],
  ['"a\\nb\\e[2J": 1', 'F:1:1: "a\\x0ab\\x1b[2J" is not a known setting'],
  // Shapes.
  ["- a", "F:1:1: the file must be a mapping of key: value pairs"],
  ["hello", "F:1:1: the file must be a mapping of key: value pairs"],
  ["dispatch: []", "F:1:11: dispatch must be a mapping of key: value pairs"],
  ["dispatch: no", "F:1:11: dispatch must be a mapping of key: value pairs"],
  ["dispatch:\n  timeout:", "F:2:3: dispatch.timeout has no value; set one or remove it"],
  ["run: {}\n---\nrun: {}", "F:2:1: a second YAML document starts here; only one is allowed"],
  // Durations and sizes.
  [
    "dispatch: { timeout: 10 }",
    'F:1:22: dispatch.timeout is invalid: "10" is missing a unit; use 10s, 10m, 10h or 10d',
  ],
  [
    "run: { interval: -5s }",
    'F:1:18: run.interval is invalid: "-5s" is not a duration; use the units ms, s, m, h or d, as in 1h30m',
  ],
  ["dispatch: { timeout: 0 }", "F:1:22: dispatch.timeout must be at least 1ms"],
  [
    "dispatch: { timeout: true }",
    "F:1:22: dispatch.timeout must be a duration such as 90s or 1h30m, not true",
  ],
  ["dispatch: { timeout: 25h }", "F:1:22: dispatch.timeout must be at most 1d"],
  [
    "dispatch: { timeout: 1e12 }",
    'F:1:22: dispatch.timeout is invalid: "1000000000000" is missing a unit; use 1000000000000s, 1000000000000m, 1000000000000h or 1000000000000d',
  ],
  ["limits: { payload: 0 }", "F:1:20: limits.payload must be at least 1B"],
  [
    "limits: { output: 1KB }",
    'F:1:19: limits.output must be a size in B, KiB, MiB or GiB, not "1KB"',
  ],
  ["limits: { payload: 1GiB }", "F:1:20: limits.payload must be at most 256MiB"],
  [
    "limits: { payload: .inf }",
    'F:1:20: limits.payload must be a size in B, KiB, MiB or GiB, not "Infinity"',
  ],
  // Numbers and words.
  [
    "dispatch: { concurrency: 0 }",
    "F:1:26: dispatch.concurrency must be an integer from 1 to 1024, not 0",
  ],
  [
    "dispatch: { concurrency: yes }",
    'F:1:26: dispatch.concurrency must be an integer from 1 to 1024, not "yes"',
  ],
  [
    'dispatch: { concurrency: "8" }',
    'F:1:26: dispatch.concurrency must be an integer from 1 to 1024, not "8"; remove the quotes',
  ],
  [
    "dispatch: { max_attempts: 1e12 }",
    "F:1:27: dispatch.max_attempts must be an integer from 1 to 1000000, not 1000000000000",
  ],
  [
    "dispatch: { max_attempts: 1.5 }",
    "F:1:27: dispatch.max_attempts must be an integer from 1 to 1000000, not 1.5",
  ],
  [
    "dispatch: { backoff: { jitter: 2 } }",
    "F:1:32: dispatch.backoff.jitter must be a number from 0 to 1, not 2",
  ],
  [
    "dispatch: { backoff: { jitter: .nan } }",
    "F:1:32: dispatch.backoff.jitter must be a number from 0 to 1, not NaN",
  ],
  [
    "dispatch: { on_config_error: wiat }",
    'F:1:30: dispatch.on_config_error must be wait or fail, not "wiat"; did you mean wait?',
  ],
  ["log: { level: loud }", 'F:1:15: log.level must be error, warn, info or debug, not "loud"'],
  [
    "dispatch: { permanent_exit_codes: [0, 64, 256, '3'] }",
    "F:1:36: dispatch.permanent_exit_codes[0] must be an integer from 1 to 255, not 0",
    "F:1:43: dispatch.permanent_exit_codes[2] must be an integer from 1 to 255, not 256",
    'F:1:48: dispatch.permanent_exit_codes[3] must be an integer from 1 to 255, not "3"; remove the quotes',
  ],
  [
    "dispatch: { permanent_exit_codes: 64 }",
    "F:1:35: dispatch.permanent_exit_codes must be a list such as [64, 65], not 64",
  ],
  // Paths.
  ["database: 0600", "F:1:11: database must be a string; put it in quotes"],
  ['database: ""', "F:1:11: database is empty; set a file path or a postgres:// URL"],
  [
    "database: ':memory:'",
    "F:1:11: database cannot be :memory:, which would lose every message; use a file",
  ],
  ["database: ~other/x.db", "F:1:11: database can use ~ only as ~/; write the full path"],
  ["database: /var/lib/", "F:1:11: database is a directory; add a file name"],
  [
    "sources: { team: 'mysql://db/x' }",
    'F:1:18: sources.team must be a file path or a postgres:// URL, not "mysql://db/x"',
  ],
  [
    "sources: { default: /x }",
    "F:1:12: sources.default is reserved for the database setting; choose another name",
  ],
  [
    "sources: { 'a b': /x }",
    "F:1:12: sources.\"a b\" is not a valid source name; use up to 64 letters, digits, '_', '-' and '.'",
  ],
  // Environment.
  [
    "dispatch: { env: { OUTBOX_ID: x } }",
    "F:1:20: dispatch.env.OUTBOX_ID uses the reserved prefix OUTBOX_; rename it",
  ],
  ["dispatch: { env: { 'a=b': x } }", 'F:1:20: dispatch.env."a=b" is not a valid variable name'],
  ['dispatch: { env: { A: "x\\0y" } }', "F:1:23: dispatch.env.A contains a NUL character"],
  [
    "dispatch: { env: { PORT: 80 } }",
    "F:1:26: dispatch.env.PORT must be a string; put it in quotes",
  ],
  [
    "dispatch: { env: TOKEN=secret }",
    "F:1:18: dispatch.env must be a mapping of key: value pairs; use env: { PATH: /usr/local/bin:/usr/bin:/bin } (an example)",
  ],
  ["dispatch: { env: { A: ~ } }", "F:1:20: dispatch.env.A has no value; set one or remove it"],
  [
    'dispatch: { env: { A: "\\ud800" } }',
    "F:1:23: dispatch.env.A contains an unpaired Unicode surrogate",
  ],
  // Templates.
  [
    "dispatch:\n  notify_template: [a, {payload}]",
    'F:2:24: dispatch.notify_template[1] must be a string, not a mapping; quote the placeholder: "{payload}"',
  ],
  [
    "dispatch:\n  notify_template:\n    - a\n    - {payload}",
    'F:4:7: dispatch.notify_template[1] must be a string, not a mapping; quote the placeholder: "{payload}"',
  ],
  [
    "dispatch:\n  notify_template: {payload}",
    'F:2:20: dispatch.notify_template must be a list such as [notify-seat, "{deliver_to}"], not a mapping; quote the placeholder: "{payload}"',
  ],
  [
    "dispatch:\n  notify_template: [a, {payload}, --id={id}]",
    "F:2:40: invalid YAML: Missing , or : between flow sequence items; write {payload} in quotes",
  ],
  [
    "dispatch: { notify_template: cmd }",
    'F:1:30: dispatch.notify_template must be a list such as [notify-seat, "{deliver_to}"], not "cmd"; use notify_template: [cmd]',
  ],
  [
    "dispatch: { notify_template: [] }",
    "F:1:30: dispatch.notify_template is an empty list; add the command to run",
  ],
  [
    "dispatch: { notify_template: [''] }",
    "F:1:31: dispatch.notify_template[0] is empty; the first element is the program to run",
  ],
  [
    "dispatch: { notify_template: [bin/] }",
    "F:1:31: dispatch.notify_template[0] is a directory; add the name of the program",
  ],
  [
    "dispatch: { notify_template: [a, 5] }",
    "F:1:34: dispatch.notify_template[1] must be a string; put it in quotes",
  ],
  [
    "dispatch: { notify_template: [a, ~] }",
    "F:1:34: dispatch.notify_template[1] has no value; set one or remove it",
  ],
  [
    'dispatch: { notify_template: [a, "b\\0c"] }',
    "F:1:34: dispatch.notify_template[1] contains a NUL character",
  ],
  // What does not fit together.
  [
    "dispatch:\n  max_attempts: 3\n  retry_for: 3d",
    "F:3:3: dispatch.retry_for cannot be combined with max_attempts; remove one",
  ],
  [
    "dispatch:\n  routes:\n    a: { retry_for: 5h, max_attempts: 3 }",
    "F:3:10: dispatch.routes.a.retry_for cannot be combined with max_attempts; remove one",
  ],
  [
    "dispatch:\n  stdin: text\n  routes:\n    a: { stdin: body }",
    "F:2:3: dispatch.stdin requires notify_template in the same section",
  ],
  [
    "dispatch:\n  notify_template: [a]\n  routes:\n    a: { stdin: body }",
    "F:4:10: dispatch.routes.a.stdin requires notify_template in the same section",
  ],
  [
    "dispatch: { notify_template: [a], stdin: txet }",
    'F:1:42: dispatch.stdin must be body or text, not "txet"; did you mean text?',
  ],
  [
    "dispatch: { notify_template: [a], notify_template: [b], stdin: text }",
    "F:1:35: notify_template is set twice; remove one",
  ],
  [
    "dispatch:\n  retry_for: 3d\n  backoff: { base: 0 }",
    "F:2:3: dispatch.retry_for cannot be satisfied: retry_for requires a non-zero backoff; set backoff.base and backoff.max above 0, or use max_attempts",
  ],
  [
    "dispatch:\n  retry_for: 3d\n  routes:\n    a: { backoff: { base: 0 } }",
    "F:4:10: dispatch.routes.a.backoff cannot be satisfied: retry_for requires a non-zero backoff; set backoff.base and backoff.max above 0, or use max_attempts",
  ],
  [
    "dispatch:\n  backoff: { base: 1h }",
    "F:2:3: dispatch.backoff has base 1h above max 30m; raise max or lower base",
  ],
  // What is not YAML, or YAML of another kind.
  ["dispatch:\n\ttimeout: 3s", "F:2:1: tab in the indentation; use spaces"],
  [
    "log:\n  level: a: b",
    "F:2:10: invalid YAML: Nested mappings are not allowed in compact mappings",
  ],
  ["log: @x", "F:1:6: invalid YAML: Plain value cannot start with reserved character @"],
  ["log: *x", "F:1:6: *x is undefined: no &x comes before it"],
  ["sources:\n  <<: 8", "F:2:3: << requires a mapping (*name) or a list of mappings"],
  ["run: { <<: [1] }", "F:1:8: << requires a mapping (*name) or a list of mappings"],
  ['run: { "<<": 8 }', 'F:1:8: run."<<" is not a known setting'],
  ["log: !!map {}", "F:1:12: a tag (tag:yaml.org,2002:map) is not supported; remove it"],
  ["%YAML 1.1\n---\nlog: {}", "F:1:1: %YAML 1.1 is not supported; use YAML 1.2"],
  [
    "dispatch: &a\n  routes: *a",
    "F:2:3: dispatch.routes.routes.routes is not a known setting; did you mean dispatch.routes?",
  ],
  // In a merged mapping the place is where it stands.
  [
    "dispatch:\n  routes:\n    a: { <<: { timeot: 3s } }",
    "F:3:16: dispatch.routes.a.timeot is not a known setting; did you mean timeout?",
  ],
];

describe("a wrong file", () => {
  test.each(WRONG)("%j is listed with its position", (text, ...mistakes) => {
    expect(problems(text)).toEqual(mistakes);
  });

  test("shows at most ten problems and counts the rest", () => {
    const text = Array.from({ length: 12 }, (_, index) => `k${index}: 1`).join("\n");
    const mistakes = problems(text);
    expect(mistakes).toHaveLength(11);
    expect(mistakes.at(-1)).toBe("F: and 2 more");
  });

  test("is one line as a message, with the number of further problems", () => {
    let error: unknown;
    try {
      careful("a: 1\nb: 2\nc: 3");
    } catch (caught) {
      error = caught;
    }
    expect(error).toBeInstanceOf(SettingsError);
    expect(error).toMatchObject({
      kind: "settings",
      message: "F:1:1: a is not a known setting",
      hint: "2 more: run outbox config check to list them",
    });
  });

  rareTest.each([
    ["nested lists", "[".repeat(20_000)],
    ["nested mappings", "{a: ".repeat(20_000)],
    ["nested mappings, each of which ends", "{a: ".repeat(3_000) + "}".repeat(3_000)],
    ["a lone key as long as a file may be", `${"k".repeat(262_000)}: 1`],
    [
      "aliases that multiply",
      `a: &a [x, x]\n${Array.from({ length: 30 }, (_, i) => `${"b".repeat(i + 1)}: &${"b".repeat(i + 1)} [*${i === 0 ? "a" : "b".repeat(i)}, *${i === 0 ? "a" : "b".repeat(i)}]`).join("\n")}`,
    ],
  ])("of %s is refused quickly", (_, text) => {
    expect(problems(text)).not.toEqual([]);
    expect(quick(text)).toBeNull();
  });
});

describe("loadSettings()", () => {
  test("knows the line of what the file sets, through merges and aliases, and of nothing else", () => {
    const { lineOf } = careful(
      "dispatch:\n  routes:\n    a: &a\n      timeout: 3s\n    b:\n      <<: *a\n      max_attempts: 3\n",
    );
    expect(lineOf(["dispatch", "routes", "a", "timeout"])).toBe(4);
    expect(lineOf(["dispatch", "routes", "b", "timeout"])).toBe(4);
    expect(lineOf(["dispatch", "routes", "b", "max_attempts"])).toBe(7);
    expect(lineOf(["dispatch", "timeout"])).toBeNull();
    expect(lineOf([])).toBeNull();
  });
});

const INVALID: readonly string[] = [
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
  "alerts: { on: expired }",
  "alerts: { on: [delivered] }",
  "limits: { payload: 1KB }",
];

test.each(INVALID)("%j is rejected with either parser", (text) => {
  expect(problems(text)).not.toEqual([]);
  expect(quick(text)).toBeNull();
});

test("a mapping that is used as a key and has an invalid merge is reported", () => {
  expect(problems("dispatch:\n  routes:\n  ?   <<:\n      backoff: 1\n")).not.toEqual([]);
});
