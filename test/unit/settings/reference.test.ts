import { describe, expect, test } from "bun:test";
import { advice } from "../../../src/settings/advice.ts";
import { effectiveSettings } from "../../../src/settings/effective.ts";
import { settingsSchema } from "../../../src/settings/json_schema.ts";
import { SETTINGS } from "../../../src/settings/reference.ts";
import { skeleton } from "../../../src/settings/skeleton.ts";
import { careful, quick } from "./scratch.ts";

function advise(text: string): string[] {
  const explained = careful(text);
  return advice(explained, explained.lineOf).map(
    ({ line, message }) => `${line ?? "-"}: ${message}`,
  );
}

/** What the skeleton sets. */
const SET = `defaults: { kind: note, to: me }
dispatch:
  notify_template: [sh, -c, "umask 77; awk 1 >> ~/messages.txt"]
  stdin: text
  retry_for: 3d
  catch_up: true
alerts: { to: me, on: [dead_letter, expired] }
`;

/** The skeleton with the lines of these settings in force, and no others. */
function inForce(wanted: (name: string) => boolean): string {
  return skeleton().replace(
    /^( *)(?:# )?([a-z_]+): (.*)$/gm,
    (_, indent: string, name: string, value: string) =>
      `${indent}${wanted(name) ? "" : "# "}${name}: ${value}`,
  );
}

describe("the file that init writes", () => {
  test("delivers, and otherwise equals the built-in settings, with both parsers", () => {
    expect(careful(skeleton()).settings).toEqual(careful(SET).settings);
    expect(quick(skeleton())).toEqual(careful(SET).settings);
    expect(advise(skeleton())).toEqual([]);
  });

  test("shows every setting that has a default with that default", () => {
    const examples = new Set(
      SETTINGS.filter(({ example }) => example !== null).map(({ path }) => path.at(-1)),
    );
    // The file turns `catch_up` on.
    const text = inForce((name) => !examples.has(name) || name === "database").replace(
      "catch_up: true",
      "catch_up: false",
    );
    expect(text).toContain("\n  timeout: 10s\n");
    const { dispatch, ...defaults } = careful("").settings;
    expect(careful(text).settings).toEqual({
      ...defaults,
      dispatch: { ...dispatch, default: { ...dispatch.default, retryLimit: "count" } },
      explicitRetention: ["delivered", "dead_letter", "inbox"],
    });
  });

  test("shows valid examples, which need only a template", () => {
    for (const name of ["notify_template", "env", "routes", "sources", "retry_for"]) {
      const text = inForce((line) => line === name);
      expect(text).not.toBe(skeleton());
      expect(careful(text).settings).not.toEqual(careful("").settings);
    }
    expect(advise(inForce((name) => name === "notify_template"))).toEqual([]);
  });

  test("has no line that is too long for a terminal of 120 columns", () => {
    expect(
      skeleton()
        .split("\n")
        .filter((line) => line.length > 120),
    ).toEqual([]);
  });
});

describe("the JSON Schema", () => {
  interface Node {
    readonly description?: string;
    readonly properties?: Readonly<Record<string, Node>>;
    readonly additionalProperties?: Node;
  }
  const schema = JSON.parse(settingsSchema()) as Node;
  const nodeAt = (path: readonly string[]): Node | undefined =>
    path.reduce<Node | undefined>(
      (node, key) => (key === "*" ? node?.additionalProperties : node?.properties?.[key]),
      schema,
    );

  test("describes every setting as the reference does", () => {
    const named = SETTINGS.filter(({ path }) => path.at(-1) !== "*");
    expect(named.map(({ path }) => [path, nodeAt(path)?.description])).toEqual(
      named.map(({ path, about }) => [path, about]),
    );
  });

  test("gives types, limits and defaults, and rejects unknown settings", () => {
    expect(schema).toMatchObject({
      $schema: "http://json-schema.org/draft-07/schema#",
      type: ["object", "null"],
      additionalProperties: false,
    });
    expect(nodeAt(["dispatch", "timeout"])).toMatchObject({ type: ["string", "integer"] });
    expect(nodeAt(["dispatch", "max_attempts"])).toMatchObject({ type: "integer", minimum: 1 });
    expect(nodeAt(["dispatch", "on_config_error"])).toMatchObject({
      enum: ["wait", "fail"],
      default: "wait",
    });
  });
});

describe("the reference", () => {
  test("explains every setting", () => {
    expect(SETTINGS.filter(({ about }) => !/^[A-Z0-9].*\.$/.test(about))).toEqual([]);
  });

  test("lists no setting twice", () => {
    const names = SETTINGS.map(({ path }) => path.join("."));
    expect(new Set(names).size).toBe(names.length);
  });
});

describe("effectiveSettings()", () => {
  test("shows every setting of the reference", () => {
    const shown = effectiveSettings(careful(""), null).map(({ name }) => name);
    // Shown as the number of attempts that it comes to.
    const fixed = SETTINGS.filter(
      ({ path, section }) => !section && !path.includes("*") && path.at(-1) !== "retry_for",
    );
    expect(shown.toSorted()).toEqual(fixed.map(({ path }) => path.join(".")).toSorted());
  });

  test("says where each value comes from, and for a route names the most specific place", () => {
    const text =
      "dispatch:\n  timeout: 3s\n  retry_for: 3d\n  routes:\n    ping:\n      timeout: 4s\nsources: { shop: /s.db }";
    const shown = new Map(
      effectiveSettings(careful(text), { database: "/other.db", from: "--db" }).map((one) => [
        one.name,
        one,
      ]),
    );
    expect(shown.get("database")).toMatchObject({ value: "/other.db", from: "--db" });
    expect(shown.get("sources.shop")).toMatchObject({ value: "/s.db", from: "F:7" });
    expect(shown.get("dispatch.timeout")).toMatchObject({ value: "3s", from: "F:2" });
    expect(shown.get("dispatch.max_attempts")).toMatchObject({ value: 149, from: "F:3" });
    expect(shown.get("dispatch.routes.ping.timeout")).toMatchObject({ value: "4s", from: "F:6" });
    expect(shown.get("dispatch.routes.ping.max_attempts")).toMatchObject({
      value: 149,
      from: "F:3",
    });
    expect(shown.get("dispatch.routes.ping.backoff.base")).toMatchObject({
      value: "30s",
      from: "default",
    });
  });

  test("shows as stdin what belongs to the command of a route", () => {
    const text =
      "dispatch:\n  notify_template: [a]\n  stdin: text\n  routes:\n    own: { notify_template: [b] }\n    common: { timeout: 4s }";
    const shown = effectiveSettings(careful(text), null).filter(({ name }) =>
      name.endsWith(".stdin"),
    );
    expect(shown).toEqual([
      { name: "dispatch.stdin", value: "text", from: "F:3" },
      { name: "dispatch.routes.own.stdin", value: null, from: "default" },
      { name: "dispatch.routes.common.stdin", value: "text", from: "F:3" },
    ]);
  });
});

const AN_OPTION =
  "without a preceding --, so a value that starts with - could be parsed as an option";

const ADVISED: readonly (readonly [string, ...string[]])[] = [
  [""],
  [
    "dispatch: { routes: { a: { notify_template: [n] } } }",
    "-: dispatch.notify_template is not set, so kinds without a route are not delivered",
  ],
  [
    "dispatch:\n  notify_template: [n]\n  routes:\n    a:\n    b: null\n    c: {}",
    "4: dispatch.routes.a is null, so this kind is left to other runners; use {} to deliver it with the defaults",
    "5: dispatch.routes.b is null, so this kind is left to other runners; use {} to deliver it with the defaults",
  ],
  ...["revival-ping", "RevivalPing", "revival_pings", "revial_ping", "revival", "revive"].map(
    (kind): [string, string] => [
      `dispatch: { notify_template: [n], routes: { ${kind}: {} } }`,
      `1: dispatch.routes.${kind} does not apply to the pings of outbox revive; did you mean revival_ping?`,
    ],
  ),
  [
    "dispatch: { notify_template: [n], routes: { dead-letter: {} } }",
    "1: dispatch.routes.dead-letter does not apply to alerts; did you mean dead_letter?",
  ],
  ["dispatch: { notify_template: [n], routes: { revival-ping: {}, revival_ping: {} } }"],
  [
    "dispatch: { notify_template: [n], routes: { ping: {}, dead: {}, newsletter: {}, review: {} } }",
  ],
  ['dispatch: { notify_template: [n, --, "{deliver_to}"] }'],
  [
    'dispatch:\n  notify_template: [n, "{deliver_to}", --, "{kind}"]',
    `2: dispatch.notify_template has {deliver_to} ${AN_OPTION}`,
  ],
  // The value of an option is no option, whatever it begins with.
  ['dispatch: { notify_template: [curl, --url, "{deliver_to}"] }'],
  [
    'dispatch: { notify_template: [tmux, send-keys, -t, "{deliver_to}", "{text}", Enter] }',
    `1: dispatch.notify_template has {text} ${AN_OPTION}`,
    "1: dispatch.notify_template shows {text} to other users in the process list; remove it and use stdin: text",
  ],
  [
    'dispatch: { notify_template: [n, --quiet=1, "{deliver_to}", "{kind}"] }',
    `1: dispatch.notify_template has {deliver_to} and {kind} ${AN_OPTION}`,
  ],
  [
    'dispatch: { notify_template: [tmux, send-keys, -t, --, "{deliver_to}"] }',
    "1: dispatch.notify_template has -- between -t and {deliver_to}: if -t takes a value, remove the --",
  ],
  // What follows the script of a shell are the script's arguments, -- too.
  ['dispatch: { notify_template: [/bin/sh, -c, \'notify "$1"\', sh, "{deliver_to}"] }'],
  [
    'dispatch:\n  notify_template: [n, --, "{payload}", "{payload}", "{ack_token}"]',
    "2: dispatch.notify_template shows {payload} to other users in the process list; remove it and read the envelope from stdin",
    "2: dispatch.notify_template shows {ack_token} to other users in the process list; remove it and read OUTBOX_ACK_TOKEN from the environment",
  ],
  [
    'dispatch:\n  notify_template: [n]\n  routes:\n    a: {}\n    b: { notify_template: [n, "{id}", "{dedup_key}"] }',
    `5: dispatch.routes.b.notify_template has {dedup_key} ${AN_OPTION}`,
  ],
  [
    "dispatch: { notify_template: [n], per_destination: 2, circuit: { failures: 0 } }\nsources: { a: /a }\nretention: { delivered: 1d, inbox: 0 }",
  ],
  ["dispatch: { notify_template: [n], circuit: {} }\nsources: {}\nretention:"],
];

describe("advice()", () => {
  test.each(ADVISED)("of %j", (text, ...warnings) => {
    expect(advise(text)).toEqual(warnings);
  });
});
