/** Follows the hint for each likely mistake, and compares the result with the intended settings. */
import { describe, expect } from "bun:test";
import { parse, stringify } from "yaml";
import { strayWarnings } from "../../../src/settings/characters.ts";
import { settingsSchema } from "../../../src/settings/json_schema.ts";
import { careful, problems, quick } from "./scratch.ts";
import { rareTest, test } from "../../support/matrix.ts";

type Tree = Record<string, unknown>;

const URL = "https://hooks.example/SECRET";
const HTTP = `http: { url: "${URL}" }`;

function sectionAt(file: Tree, path: readonly string[]): Tree {
  return path.reduce((section, key) => (section[key] ??= {}) as Tree, file);
}

/** Does what the only hint says, with no knowledge of the settings. */
function follow(text: string): string {
  const [problem = "", ...others] = problems(text);
  expect(others).toEqual([]);
  expect(problem).not.toContain("SECRET");
  const file = parse(text) as Tree;
  const path =
    (/^F:\d+:\d+: (\S+)/.exec(problem)?.[1] ?? "").match(/(?<=")[^"]+(?=")|[^."]+/g) ?? [];
  const [parent, key] = [path.slice(0, -1), path.at(-1) ?? ""];
  const old = sectionAt(file, parent)[key];
  delete sectionAt(file, parent)[key];
  const hints = /; ((?:for|use|did|move) .*)$/.exec(problem)?.[1]?.split(/; (?=for )/) ?? [];
  expect([problem, hints.length > 0]).toEqual([problem, true]);
  for (const whole of hints) {
    const [hint = "", removed = ""] = whole.split(/(?:, and| If so,) remove (?:the other )?/);
    const [, inner, line, under] =
      /^(?:for (\w+), )?use (.*?)(?: \(.*\))?(?: under (\S+)| at the top level)?$/.exec(hint) ?? [];
    const value = inner === undefined ? old : (old as Tree)[inner];
    const [, name = ""] = /^(?:did you mean|move(?: it, as)?) ([\w.]+)/.exec(hint) ?? [];
    const names = name.split(".");
    const inside = hint.includes("top level") ? [] : (under?.split(".") ?? parent);
    const section = sectionAt(file, names.length > 1 ? names.slice(0, -1) : inside);
    for (const each of removed.split(" and ")) delete section[each];
    const filled = line
      ?.replace('"Bearer ..."', () => `"Bearer ${String(value)}"`)
      .replace("...", () => JSON.stringify(value))
      .replace(/\bURL\b/, `"${URL}"`);
    Object.assign(section, filled === undefined ? { [names.at(-1) ?? ""]: value } : parse(filled));
  }
  return stringify(file);
}

/** Mistakes that can be made in `dispatch` and in a route, each with what was meant. */
const IN_POLICY: readonly (readonly [wrong: string, meant: string])[] = [
  ["command: [a, b]", "notify_template: [a, b]"],
  ["comand: [a]", "notify_template: [a]"],
  ["cmd: notify-send hi", "notify_template: [notify-send, hi]"],
  [`notifyTemplate: "say 'a b' {text} 5"`, 'notify_template: [say, a b, "{text}", "5"]'],
  [`notify_template: "curl -d @- ${URL}"`, `notify_template: [curl, -d, "@-", "${URL}"]`],
  ['notify_template: "cat >> ~/log"', 'notify_template: [sh, -c, "cat >> ~/log"]'],
  [`exec: "echo {text} | wall"`, `notify_template: [sh, -c, 'echo "$1" | wall', sh, "{text}"]`],
  ["notify_template: [a], command: [b]", "notify_template: [b]"],
  [`${HTTP}, command: [b]`, "notify_template: [b]"],
  ["rate_limit: 5/s", "pace: 200ms"],
  ["rate-limit: 5", "pace: 200ms"],
  ["rateLimit: 30 per minute", "pace: 2s"],
  ["per_minute: 60", "pace: 1s"],
  ["retries: 3", "max_attempts: 4"],
  ["maxRetries: 0", "max_attempts: 1"],
  ["retry_for: 3d, attempts: 3", "max_attempts: 3"],
  ["retry: 3d", "retry_for: 3d"],
  ["retry: { attempts: 5, delay: 3s }", "max_attempts: 5, backoff: { base: 3s }"],
  ["backoff: { base: 1s }, retry: { max: 7 }", "backoff: { base: 1s }, max_attempts: 7"],
  ["backoff: { base: 1s }, retry: { max: 5h }", "backoff: { base: 1s, max: 5h }"],
  ["MAX-ATTEMPTS: 3", "max_attempts: 3"],
  ["timeout_ms: 500", "timeout: 500ms"],
  ["timeoutSeconds: 5", "timeout: 5s"],
  ["backoff: 5s", "backoff: { base: 5s }"],
  ["backoff: { initial: 5s }", "backoff: { base: 5s }"],
  ["backoff: { max_attempts: 2 }", "max_attempts: 2"],
  ["environment: { A: b }", "env: { A: b }"],
  ["exit_codes: 64", "permanent_exit_codes: [64]"],
  [`url: "${URL}"`, HTTP],
  [`webhook: "${URL}"`, HTTP],
  [`webhook: { url: "${URL}" }`, HTTP],
  [`slack: "${URL}"`, HTTP],
  [`http.url: "${URL}"`, HTTP],
  [`http: "${URL}"`, HTTP],
  [`http: { endpoint: "${URL}" }`, HTTP],
  [`notify_template: [a], stdin: text, url: "${URL}"`, HTTP],
  [`${HTTP}, headers: { A: b }`, `http: { url: "${URL}", headers: { A: b } }`],
  ["headers: { A: b }", `http: { url: "${URL}", headers: { A: b } }`],
  [`http: { url: "${URL}", timeout: 3s }`, `${HTTP}, timeout: 3s`],
  [`http: { url: "${URL}", secret: SECRET }`, `http: { url: "${URL}", sign: SECRET }`],
  [`http: { url: "${URL}", json: { a: b } }`, `http: { url: "${URL}", body: { a: b } }`],
  [
    `http: { url: "${URL}", token: SECRET }`,
    `http: { url: "${URL}", headers: { Authorization: Bearer SECRET } }`,
  ],
];

const DAILY = 'cron: "0 9 * * *", kind: KIND';
const schedule = (keys: string): string => `schedules: { NAME: { ${keys} } }`;
const route = (keys: string): string => `dispatch: { routes: { a: { ${keys} } } }`;

const CASES: readonly (readonly [wrong: string, meant: string])[] = [
  ...IN_POLICY.flatMap(([wrong, meant]) => [
    [`dispatch: { ${wrong} }`, `dispatch: { ${meant} }`] as const,
    [route(wrong), route(meant)] as const,
  ]),
  ["dispatch: { kinds: { a: { timeout: 3s } } }", route("timeout: 3s")],
  ["routes: { a: { timeout: 3s } }", route("timeout: 3s")],
  [`dispatch: { routes: { a: "${URL}" } }`, route(HTTP)],
  ["dispatch: { routes: { a: [b, c] } }", route("notify_template: [b, c]")],
  [route("concurrency: 2"), route("per_destination: 2")],
  [`url: "${URL}"`, `dispatch: { ${HTTP} }`],
  ["db: x.db", "database: x.db"],
  ["path: x.db", "database: x.db"],
  ["db: { path: x.db }", "database: x.db"],
  ["dispatch: { db: x.db }", "database: x.db"],
  ["database_url: postgres://me:SECRET@h/d", "database: postgres://me:SECRET@h/d"],
  ["url: postgres://me:SECRET@h/d", "database: postgres://me:SECRET@h/d"],
  ["concurrency: 2", "dispatch: { concurrency: 2 }"],
  ["run: { workers: 2 }", "dispatch: { concurrency: 2 }"],
  ["dispatch.timeout: 3s", "dispatch: { timeout: 3s }"],
  ["dispatch: { circuitBreaker: { failures: 2 } }", "dispatch: { circuit: { failures: 2 } }"],
  ["dispatch: { circuit: { threshold: 2 } }", "dispatch: { circuit: { failures: 2 } }"],
  ['cron: "0 9 * * *"', schedule(DAILY)],
  [`jobs: { NAME: { ${DAILY} } }`, schedule(DAILY)],
  [`schedule: { ${DAILY} }`, schedule(DAILY)],
  [`dispatch: { cron: { NAME: { ${DAILY} } } }`, schedule(DAILY)],
  [schedule('at: "09:00", kind: KIND'), schedule(DAILY)],
  [schedule("schedule: 5m, kind: KIND"), schedule("every: 5m, kind: KIND")],
  [schedule(`${DAILY}, message: hi`), schedule(`${DAILY}, text: hi`)],
  ["log: debug", "log: { level: debug }"],
  ["log_level: debug", "log: { level: debug }"],
  ["alerts: { email: me }", "alerts: { to: me }"],
  ["retention_days: 2", "retention: { delivered: 2d }"],
  ["limits: { max_body_size: 2KiB }", "limits: { payload: 2KiB }"],
  ["run: { poll_interval: 2s }", "run: { interval: 2s }"],
];

rareTest.each(CASES)("the hint for %s leads to %s", (wrong, meant) => {
  expect(careful(follow(wrong)).settings).toEqual(careful(meant).settings);
});

test.each(["version: 1", "to: me", "dispatch: { key: a }"])(
  "%s gets no far-fetched hint",
  (text) => {
    expect(problems(text)).toEqual([expect.stringMatching(/ is not a known setting$/)]);
  },
);

test.each([
  ["dispatch: { pace: 5 }", /use 5\/s for a rate, or 5s for the time between deliveries$/],
  ["dispatch: { pace: { erp: 5/s } }", /routes: \{ KIND: \{ pace: 5\/s \} \}/],
  ["destinations: { erp: { rate_limit: 5/s } }", /setting; destinations are not declared.*pace/],
  [schedule("every: weekday, kind: k"), /use cron: "0 9 \* \* mon-fri"/],
  [schedule("every: Monday, kind: k"), /use cron: "0 9 \* \* mon"/],
  [schedule('every: weekdays, at: "7:30", kind: k'), /use cron: "30 7 \* \* mon-fri", and remove/],
  ["dispatch: { timeout: 1s }\ndispatch: { pace: 1s }", /set twice; merge the two$/],
])("the hint for %s keeps its meaning", (text, hint) => {
  expect(problems(text).at(-1)).toMatch(hint);
});

test("a command that may hold a secret is not repeated in the hint", () => {
  expect(problems("dispatch: { command: notify --token SECRET }")).toEqual([
    expect.stringMatching(/setting; use notify_template: \[PROGRAM, ARGUMENT, \.\.\.\]$/),
  ]);
});

describe("pace", () => {
  const { pace } = (
    JSON.parse(settingsSchema()) as {
      properties: { dispatch: { properties: { pace: { pattern: string } } } };
    }
  ).properties.dispatch.properties;

  test.each([
    ["5/s", 200],
    ["60/min", 1_000],
    ["2 / hour", 1_800_000],
    ["3/s", 334],
    ["1000/s", 1],
    ["250ms", 250],
  ])("%s is %d ms, also for the JSON Schema", (written, ms) => {
    expect(quick(`dispatch: { pace: ${written} }`)?.dispatch.pace).toBe(ms);
    expect(careful(route(`pace: ${written}`)).settings.dispatch.routes.get("a")?.pace).toBe(ms);
    expect(written).toMatch(new RegExp(pace.pattern));
  });

  test.each([
    ["5 per second", "use 200ms"],
    ["100/10s", "use 100ms"],
    ["0.5/s", "use 2s"],
    ["10rps", "use 100ms"],
    ["20 req/min", "use 3s"],
    ["1001/s", "0 for no limit"],
    ["0/s", "as in 1h30m"],
    ["1/week", "at most 1d"],
  ])("%s is refused with: %s", (written, hint) => {
    expect(problems(`dispatch: { pace: ${written} }`)).toEqual([expect.stringContaining(hint)]);
  });
});

describe("a character from a web page or word processor", () => {
  const FILE = `dispatch:
  notify_template: [say, "{text}"]
  timeout: 3s
  permanent_exit_codes:
    - 64
`;

  test.each([
    [FILE.replaceAll("  ", "\u00a0\u00a0"), /^F:2:1: a no-break space .*lines 3, 4, 5\)$/],
    [FILE.replace(": 3s", ":\u00a03s"), /^F:3:11: a no-break space \(U\+00A0\)/],
    [FILE.replace("dispatch:", "dispatch:\u202f"), /^F:1:10: a no-break space \(U\+202F\)/],
    [FILE.replace(" timeout", "\u3000timeout"), /^F:3:2: a Unicode space \(U\+3000\)/],
    [FILE.replace("  timeout", "\ttimeout"), /^F:3:1: tab in the indentation/],
    [FILE.replace("timeout", "time\u200bout"), /^F:3:7: .*zero-width character \(U\+200B\)/],
    [FILE.replace("3s", '"3\u2060s"'), /^F:3:14: .*zero-width character \(U\+2060\)/],
    [FILE.replace('"{text}"', "“{text}”"), /^F:2:26: smart quotes/],
    [FILE.replace("3s", "‘3s’"), /^F:3:12: smart quotes/],
    [FILE.replace("- 64", "– 64"), /^F:5:5: a typographic dash/],
    [FILE.replace("timeout: ", "timeout："), /^F:3:10: a full-width colon/],
    [`\`\`\`yaml\n${FILE}\`\`\`\n`, /^F:1:1: a Markdown code fence .*line 7\)$/],
    [`${FILE}~~~\n`, /^F:6:1: a Markdown code fence/],
  ])("is named as the cause in %j", (text, cause) => {
    expect(problems(text)).toEqual([expect.stringMatching(cause)]);
  });

  test("is not blamed for another mistake", () => {
    const text = "# “a”\u00a0\nlogg: {}\nalerts:\n  to: “me”\n";
    expect(problems(text)).toEqual(["F:2:1: logg is not a known setting; did you mean log?"]);
  });

  const warnings = (text: string): string[] => {
    careful(FILE + text);
    return strayWarnings(FILE + text).map(({ message }) => message);
  };

  test.each([
    ["database: “x.db”", "smart quotes"],
    ["alerts:\n  to: me\u00a0", "no-break space"],
    ["alerts:\n  to: \u200bme", "zero-width"],
  ])("leaves %j valid, with a warning", (text, warning) => {
    expect(warnings(text)).toEqual([expect.stringContaining(warning)]);
  });

  test.each(['"“Hi”\u00a0"', "It’s 9\u00a0am, “now”", "👩\u200d💻", "a # “b”: “c”"])(
    "gets no warning in the text %s",
    (text) => {
      const entry = `schedules:\n  a:\n    every: 1h\n    kind: a\n    text: ${text}`;
      expect(warnings(entry)).toEqual([]);
    },
  );
});
