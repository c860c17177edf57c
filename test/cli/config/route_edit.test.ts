/** `config route` changes one route of any settings file, and keeps the rest as it is. */
import { describe, expect } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { parse, stringify } from "yaml";
import { loadSettings } from "../../../src/settings/mistakes.ts";
import { RECIPES } from "../../../src/settings/recipes.ts";
import { deliveryLimitOf } from "../../../src/settings/settings.ts";
import { hasExampleRoute, skeleton } from "../../../src/settings/skeleton.ts";
import { initSettings } from "../../compatibility/init_settings.ts";
import { sampleOf } from "../../recipes/services.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { sh, Workstation } from "../../support/workstation.ts";
import { orLong } from "../../support/long.ts";

const OWN = { notify_template: ["true"] };
const ALL_EVENTS = ["dead_letter", "expired", "runner_error"];
const textOf = (home: Workstation): string => readFileSync(home.settingsFile, "utf8");
const settingsOf = (home: Workstation) =>
  loadSettings({ env: home.env(), uid: process.getuid?.() ?? 0 }).settings;
const written = (home: Workstation) => parse(textOf(home)).dispatch;

function connect(home: Workstation, service: string, flags = "", code = 0): Promise<string> {
  const { inputs = [] } = RECIPES.find(({ name }) => name === service) ?? {};
  const [url, ...rest] = inputs.map(({ example }) => example.replace("TOPIC", "builds"));
  return home.runLine(`config route ${service} ${url} ${flags}`.trim(), {
    stdin: rest.join("\n"),
    code,
  });
}

/** The values in effect for the pings, as `config show` prints them. */
async function pingValues(home: Workstation): Promise<Record<string, unknown>> {
  const rows = await home.jsonInProcess(["config", "show"]);
  const values = new Map(rows.map(({ name, value }) => [String(name), value]));
  const prefix = "dispatch.routes.revival_ping.";
  const own = [...values].filter(([name]) => name.startsWith(prefix));
  if (own.length === 0) return {};
  const limits = ["pace", "per_destination", "catch_up"].map((name) => [
    prefix + name,
    values.get(prefix + name) ?? values.get(`dispatch.${name}`),
  ]);
  return Object.fromEntries([...own, ...limits]);
}

const LAYOUTS: Record<string, (text: string) => string> = {
  "as written": (text) => text,
  CRLF: (text) => text.replaceAll("\n", "\r\n"),
  "four spaces": (text) => text.replace(/^ +/gm, "$&$&"),
  "flow style": (text) => stringify(parse(text), { collectionStyle: "flow" }),
  "flow style in one line": (text) =>
    stringify(parse(text), { collectionStyle: "flow", lineWidth: 0 }),
  JSON: (text) => JSON.stringify(parse(text), null, "\t"),
  "lists in blocks": (text) => stringify(parse(text), { indentSeq: false, nullStr: "" }),
  "a byte order mark, and no last line end": (text) => `\ufeff${text.trimEnd()}`,
  "document markers": (text) => `---\n${text}...\n`,
};

/** Of each release, the file with the most settings. `test:long` gets them all. */
const RECORDED = initSettings().filter(
  ({ name }, at, all) => name.split(" of ")[1] !== all[at - 1]?.name.split(" of ")[1],
);
const FILES = [...orLong(RECORDED, initSettings()), { name: "today's init", text: skeleton() }];
/** The newest file gets every layout. The others get the first, and in `test:long` the first four. */
const CASES = FILES.flatMap((file, at) =>
  Object.keys(LAYOUTS)
    .slice(0, at === 0 ? undefined : orLong(1, 4))
    .map((layout) => ({ ...file, layout })),
);

rareTest.each(CASES)("$name, $layout", async ({ text: plain, layout }) => {
  const text = LAYOUTS[layout]?.(plain) ?? "";
  using home = new Workstation().settingsText(text);
  const [before, pings] = [settingsOf(home), await pingValues(home)];
  expect(hasExampleRoute(before.dispatch.default)).toBe(
    before.dispatch.default.notify_template !== undefined,
  );
  await connect(home, "ntfy");
  const { dispatch, defaults } = settingsOf(home);
  expect(dispatch).toMatchObject({ pace: 5_000, catch_up: true });
  expect(deliveryLimitOf(dispatch.default).maxAttempts).toBe(149);
  expect(defaults).toEqual({ kind: "note", to: "me" });

  for (const { name } of RECIPES) await connect(home, name, `--kind ${name}`);
  await connect(home, "pushover", "--force");
  const after = settingsOf(home);
  expect(after.dispatch).toMatchObject({ pace: 0, per_destination: 2 });
  for (const { name } of RECIPES) {
    const pace = after.dispatch.routes.get(name)?.pace ?? 0;
    expect(pace, `the pace of ${name}`).toBe(sampleOf(name).paceMs);
  }
  expect(await pingValues(home)).toEqual(pings);
  const alerts = {
    ...before.alerts,
    ...(hasExampleRoute(before.dispatch.default) ? { on: ALL_EVENTS } : {}),
    to: before.alerts.to ?? "me",
  };
  expect({ ...after, dispatch: null }).toEqual({ ...before, dispatch: null, defaults, alerts });

  const result = textOf(home);
  if (layout === "CRLF") expect(result).not.toMatch(/[^\r]\n/);
  if (layout === "JSON") expect(JSON.parse(result)).toEqual(parse(result));
  if (/flow|JSON/.test(layout)) return;
  // Every old line is still there, in its order, at most turned into a comment.
  const left = result.split(/\r?\n/);
  for (const line of text.split(/\r?\n/)) {
    const at = left.findIndex((each) => each === line || each.replace("# ", "") === line);
    expect({ line, isKept: at >= 0 }).toEqual({ line, isKept: true });
    left.splice(0, at + 1);
  }
});

test("the lines of a replaced route become comments, and its neighbours stay", async () => {
  using home = new Workstation().settingsText(`dispatch:
  routes:
    404:
      priority: high   # urgent
      http:
        # the old one
        url: https://old.example/hook
        body:
          text: |
            {text}
      # ten is enough
      max_attempts: 10
`);
  await connect(home, "discord", "--kind 404 --force");
  expect(textOf(home)).toEndWith(`      priority: high   # urgent
      # http:
      #   # the old one
      #   url: https://old.example/hook
      #   body:
      #     text: |
      #       {text}
      # ten is enough
      max_attempts: 10
`);
  expect(settingsOf(home).dispatch.routes.get("404")).toMatchObject({ max_attempts: 10 });
});

rareTest.each(["a: b # c", "../x", "true", "{text}", "日本", "${HOME}"])(
  "the kind %s is only a key",
  async (kind) => {
    using home = new Workstation();
    const args = ["config", "route", "ntfy", "ntfy.example/t", `--kind=${kind}`];
    await home.runInProcess(args, { stdout: /./ });
    expect([...settingsOf(home).dispatch.routes.keys()]).toEqual([kind]);
    expect(readdirSync(home.file(".config/outbox")).toSorted()).toEqual([
      ".gitignore",
      expect.stringMatching(/^ntfy(?:-true)?\.url$/),
      "settings.yaml",
    ]);
  },
);

rareTest("a route with its own command does not wait for ntfy's pace", async () => {
  const routes = { ping: { notify_template: sh("exit 0") } };
  using home = new Workstation().settings({ dispatch: { routes } });
  await connect(home, "ntfy");
  for (const _ of [1, 2, 3]) await home.runLine("enqueue --kind ping --now");
  expect(await home.listField("status")).toEqual(["delivered", "delivered", "delivered"]);
});

rareTest("nor do the pings of a later init --agents --add", async () => {
  using home = new Workstation();
  await connect(home, "ntfy");
  await home.runLine("init --agents --add");
  expect(settingsOf(home).dispatch.routes.get("revival_ping")?.pace).toBe(0);
});

describe("alerts.to", () => {
  test.each(["", "--kind k"])("is set in new settings, with the flags %j", async (flags) => {
    using home = new Workstation();
    expect(await connect(home, "ntfy", flags)).not.toContain("alerts.to");
    expect(settingsOf(home).alerts).toEqual({ to: "me", on: ALL_EVENTS });
  });

  test.each([
    ["init", parse(skeleton()).alerts, { to: "me", on: ALL_EVENTS }],
    ["init of 0.12.0", null, { to: "me", on: ALL_EVENTS }],
    ["a list of the user", { on: ["expired"] }, { to: "me", on: ["expired"] }],
    ["an empty list", { on: [] }, { to: undefined, on: [] }],
  ])("a first route adds runner_error unless the user chose: %s", async (_, alerts, after) => {
    using home = new Workstation().settingsText(stringify({ ...parse(skeleton()), alerts }));
    expect(await connect(home, "ntfy")).not.toContain("alerts.to");
    expect(settingsOf(home).alerts).toEqual(after);
  });

  rareTest.each([
    [{}, "", "me"],
    [{ defaults: { to: "-100" }, alerts: null }, "", "-100"],
    [{ defaults: { to: "a: b" }, alerts: { on: ["expired"] } }, "", "a: b"],
    [{ alerts: { to: "ops" } }, "", "ops"],
    [{ alerts: null }, "--kind k", "me"],
    [{ dispatch: OWN, alerts: null }, "--force", "me"],
    [{ dispatch: OWN, alerts: null, defaults: { to: "ops" } }, "--force", undefined],
  ])("after init and %j, with the flags %j, is %j", async (own, flags, to) => {
    using home = new Workstation().settingsText(stringify({ ...parse(skeleton()), ...own }));
    const output = await connect(home, "ntfy", flags);
    expect(settingsOf(home).alerts.to).toBe(to);
    expect(output.includes("set alerts.to")).toBe(to === undefined);
  });
});

describe("limits and retries", () => {
  test("existing retries and catch_up stay", async () => {
    using home = new Workstation().settings({ dispatch: { max_attempts: 3, catch_up: false } });
    await connect(home, "slack");
    await connect(home, "ntfy", "--kind k");
    const { dispatch } = settingsOf(home);
    expect(dispatch).toMatchObject({ catch_up: false, default: { max_attempts: 3 } });
    expect(dispatch.routes.get("k")?.max_attempts).toBe(3);
  });

  test("those of the recipe are left out where another route would get them", async () => {
    using home = new Workstation().settings({ dispatch: { routes: { own: OWN } } });
    await connect(home, "discord");
    expect(Object.keys(written(home))).toEqual(["http", "routes"]);
    await connect(home, "discord", "--kind k");
    expect(Object.keys(written(home))).toEqual(["http", "routes"]);
    expect(written(home).routes).toEqual({ own: OWN, k: { http: expect.anything() } });
  });

  rareTest("a stricter limit stays, and a looser one goes to the route that used it", async () => {
    using home = new Workstation();
    home.settings({ dispatch: { pace: "1m", per_destination: 1, routes: { own: OWN } } });
    await connect(home, "pushover");
    expect(written(home)).toMatchObject({ pace: "1m", per_destination: 1 });
    expect(written(home).routes).toEqual({ own: OWN });
    home.settings({ dispatch: { pace: "7/s", routes: { own: OWN, plain: {}, other: null } } });
    await connect(home, "ntfy");
    expect(written(home).pace).toBe("5s");
    expect(written(home).routes).toEqual({ own: { ...OWN, pace: "7/s" }, plain: {}, other: null });
  });
});

rareTest.each([
  ["aliases", "dispatch:\n  routes:\n    a: &r { notify_template: [cat] }\n    b: *r\n"],
  [
    "aliases",
    "dispatch:\n  notify_template: &c [cat]\n  routes:\n    a: { notify_template: *c }\n",
  ],
  [
    "share dispatch.pace",
    stringify(
      { dispatch: { pace: "1s", routes: { a: OWN, b: { ...OWN } } } },
      { aliasDuplicateObjects: false },
    ),
  ],
  ["same receiver", "dispatch: { notify_template: [cat], fallback: { kind: sms, to: phone } }\n"],
])("with a problem of %s, it changes nothing and prints the lines", async (why, text) => {
  using home = new Workstation().settingsText(text);
  const args = ["config", "route", "ntfy", "ntfy.example/SECRET", "--force"];
  const stderr = RegExp(`cannot edit .*${why}.*nothing was changed`);
  const lines = await home.runInProcess(args, { code: 1, stdout: /ntfy\.url, with mode/, stderr });
  expect(lines).not.toContain("SECRET");
  expect(parse(lines).dispatch).toMatchObject({ pace: "5s", http: { url: { file: "ntfy.url" } } });
  expect(textOf(home)).toBe(text);
  expect(readdirSync(home.file(".config/outbox"))).toEqual(["settings.yaml"]);
});
