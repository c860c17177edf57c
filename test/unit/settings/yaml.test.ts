/**
 * Which files need no second parser. What Bun's parser alone reads must be what `yaml` reads, to
 * the last value.
 */
import { describe, expect } from "bun:test";
import * as fc from "fast-check";
import { parseDocument } from "yaml";
import { parsePlain } from "../../../src/settings/yaml.ts";
import { problems, quick } from "./scratch.ts";
import { rareTest, test } from "../../support/matrix.ts";

const isPlain = (text: string): boolean => parsePlain(text) !== null;

const USUAL = `# Où c'est : für alle, 谁都 🙂; null, <<, : and , mean nothing here
database: ~/.local/state/outbox/outbox.db
# How it is sent
dispatch:
  notify_template: ["~/bin/notify", --, -x, "{deliver_to}"] # "quoted"
  timeout: 10s
  backoff: { base: 30s, max: 30m, jitter: 0.2 }
  routes:
    revival_ping: { notify_template: [tmux-ping, "a - b"], timeout: 30s }
    other:
      notify_template:
        - /usr/bin/other
        - --
        - "{id}"
      max_attempts: 3
      env: { PATH: /usr/local/bin:/usr/bin:/bin }
    mail: { notify_template: [mail, -s, 'ein schöner Titel', --to, me@example.com, https://example.com/x] }
    shell: { notify_template: [sh, -c, "curl -sS -d @- 'https://example.com/?a=b&c' > /dev/null-x"] }

run: { interval: 30s, shutdown_grace: 10s }
limits: { payload: 1MiB, output: 4096 }
log: { level: error }
sources:
`;

describe("parsePlain()", () => {
  test("reads what people usually write", () => {
    for (const text of [USUAL, "", "\n", "# nothing", "run: { interval: 5s }", "a: []", "a: {}"])
      expect([text, parsePlain(text)]).toEqual([text, parseDocument(text).toJS() ?? {}]);
  });

  test.each([
    "a: b\na: c\n",
    "a: { b: 1, b: 2 }",
    "a:\n  b: 1\nc:\n  d: 1\na:\n  e: 1\n",
    "a:\n    b: 1\n  c: 2\n",
    "a: b\n  c: 1",
    "a: .inf",
    "a: +5",
    "a: 010",
    "a: 0x10",
    "a: 1e3",
    "a: &x b",
    "a: *x",
    "a: !!str b",
    "a: |\n  b",
    "a: >-\n  b",
    "<<: { a: 1 }",
    "<<:",
    "a: b: c",
    "a: [b,, c]",
    "a: [b",
    "a: b:",
    "a: /b: c",
    "a: 'b",
    'a: "\\x41"',
    'a: "b"c',
    "? a\n: b",
    "a: b\n---\nc: d",
    "a: b\n---\n",
    "%YAML 1.1\n---\na: b",
    "1.10: a",
    "~: a",
    "null: a",
    '"":\n"":',
    ": a",
    "a: [:]",
    "- ,",
    "a: {b: [}]",
  ])("leaves %j to the other parser", (text) => {
    expect(isPlain(text)).toBe(false);
  });

  const name = fc.constantFrom(
    ..."run dispatch env interval a b-c A __proto__ on n null 1 x.y constructor True 1.10 0x1 ~ 404".split(
      " ",
    ),
  );
  const word = fc.constantFrom(
    ..."10s 5 0 1.5 1MiB 08 1_0 0b1 -5 -1e5 5. .5 1e3 nul yes. no/x ~ ~/x ./x ../x .. /x x.db - -- -x --- true-ish TRUE null. inf Nan y x:y /x:/y x: a@b --x ~/.x x# #x : , [] {} << &a *a !x | > ? @a %a 1:30 2026-01-01".split(
      " ",
    ),
    '"a"',
    '"a # b"',
    '"{x}"',
    '" "',
    '""',
    "'a'",
    "'it''s'",
    "'a: \"b\" # c'",
    '"été"',
    "'🙂'",
    "a b",
    "a\tb",
    "a\u00a0b",
    "a\u0085b",
    "a\u2028b",
    '"\\ud800"',
  );
  const slip = fc.string({
    unit: fc.constantFrom(...`an1e05x./~:@-_'"# +,[]{}`.split("")),
    minLength: 1,
    maxLength: 6,
  });
  const item = fc.oneof(
    { weight: 4, arbitrary: word },
    { weight: 2, arbitrary: slip },
    fc.array(fc.oneof(word, slip), { maxLength: 3 }).map((each) => `[${each.join(", ")}]`),
    fc
      .array(fc.tuple(name, word), { maxLength: 3 })
      .map((each) => `{ ${each.map(([key, value]) => `${key}: ${value}`).join(", ")} }`),
  );
  const indent = fc.constantFrom("", "", "  ", "  ", "    ", " ");
  const line = fc.oneof(
    fc.tuple(indent, name).map(([depth, key]) => `${depth}${key}:`),
    fc
      .tuple(indent, name, item, fc.constantFrom("", "", " # why", " # où", ' "x', "  "))
      .map(([depth, key, value, end]) => `${depth}${key}: ${value}${end}`),
    fc.tuple(indent, item).map(([depth, value]) => `${depth}- ${value}`),
    fc.constantFrom("", "# x", "  # y", "---", "...", "x", "  x"),
  );

  rareTest(
    "reads nothing that two parsers read differently, and much of what they read alike",
    async () => {
      let taken = 0;
      await fc.assert(
        fc.property(
          fc.constantFrom("", "", "dispatch:\n  env:\n    "),
          fc.array(line, { maxLength: 5 }),
          (above, lines) => {
            // Any name may stand in there.
            const text = above + lines.join(above === "" ? "\n" : "\n    ");
            const value = parsePlain(text);
            if (value === null) return;
            taken += 1;
            const document = parseDocument(text);
            expect([document.errors, document.warnings]).toEqual([[], []]);
            expect(document.toJS() ?? {}).toEqual(value);
            // Nor has the careful reader a rule of its own against what the quick one takes.
            if (quick(text) !== null) expect(problems(text)).toEqual([]);
          },
        ),
        { numRuns: 6_000 },
      );
      expect(taken).toBeGreaterThan(600);
    },
  );
});
