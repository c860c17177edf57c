import { afterAll, describe, expect, test } from "bun:test";
import { chmodSync, mkdirSync, realpathSync, symlinkSync } from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";
import type { OutboxError } from "../../../src/core/errors.ts";
import { explain } from "../../../src/settings/mistakes.ts";
import { homeOf, openSource, placeOf, userFile } from "../../../src/settings/file.ts";
import { interpret } from "../../../src/settings/interpret.ts";
import { readSettings } from "../../../src/settings/load.ts";
import type { SettingsLookup, SettingsReadResult } from "../../../src/settings/settings.ts";
import { directory, removeAll, UID, write } from "./scratch.ts";

afterAll(removeAll);

/** A home with settings, and an environment that knows nothing else. */
function home(): {
  readonly path: string;
  readonly file: string;
  readonly env: Record<string, string>;
} {
  const path = directory();
  mkdirSync(join(path, ".config/outbox"), { recursive: true, mode: 0o700 });
  const file = write(join(path, ".config/outbox/settings.yaml"), "run: { interval: 1s }");
  return { path, file, env: { HOME: path } };
}

/** Reads a file that is right. The shorter ways and the one with lines must find the same. */
async function read(choice: Omit<SettingsLookup, "uid">): Promise<SettingsReadResult> {
  const { lineOf: _, ...careful } = explain(openSource({ ...choice, uid: UID }));
  const reading = await readSettings({ ...choice, uid: UID });
  expect(reading).toEqual(careful);
  expect(reading.wrong).toBeNull();
  return reading;
}

/** What keeps the file from being read. */
async function refused(choice: Omit<SettingsLookup, "uid">): Promise<OutboxError | null> {
  const { wrong, file, knowsDatabase, knowsSources } = await readSettings({ ...choice, uid: UID });
  expect({ file, knowsDatabase, knowsSources }).toEqual({
    file: null,
    knowsDatabase: false,
    knowsSources: false,
  });
  return wrong;
}

describe("the settings file", () => {
  test("is the one that --config names, before all others", async () => {
    const { env } = home();
    const file = write(join(directory(), "s.yaml"), "run: { interval: 2s }");
    const loaded = await read({ config: file, env: { ...env, OUTBOX_CONFIG: "/nowhere" } });
    expect(loaded).toMatchObject({
      file,
      origin: "--config",
      settings: { run: { interval: 2_000 } },
    });
  });

  test("is else the one that OUTBOX_CONFIG names, which counts as unset when empty", async () => {
    const { env, file: user } = home();
    const file = write(join(directory(), "s.yaml"), "log:");
    expect(await read({ env: { ...env, OUTBOX_CONFIG: file } })).toMatchObject({
      file,
      origin: "OUTBOX_CONFIG",
    });
    expect(await read({ env: { ...env, OUTBOX_CONFIG: "" } })).toMatchObject({
      file: user,
      origin: "user",
    });
  });

  test("is else the user's, under XDG_CONFIG_HOME where that is an absolute path", async () => {
    const { env, file, path } = home();
    expect(await read({ env })).toMatchObject({
      file,
      origin: "user",
      settings: { run: { interval: 1_000 } },
    });
    expect(await read({ env: { ...env, XDG_CONFIG_HOME: ".config" } })).toMatchObject({
      file,
      origin: "user",
    });
    const other = await read({ env: { HOME: "/nowhere", XDG_CONFIG_HOME: join(path, ".config") } });
    expect(other).toMatchObject({ file, origin: "user" });
  });

  test("may be named from the current directory, from home, and through a link", async () => {
    const { env, file, path } = home();
    const links = directory();
    symlinkSync(file, join(links, "link.yaml"));
    expect(await read({ config: "./link.yaml", cwd: links, env: {} })).toMatchObject({
      file,
      origin: "--config",
    });
    expect(
      await read({ config: "../outbox/settings.yaml", cwd: join(path, ".config/outbox"), env: {} }),
    ).toMatchObject({ file });
    expect(
      await read({ env: { ...env, OUTBOX_CONFIG: "~/.config/outbox/settings.yaml" } }),
    ).toMatchObject({ file });
  });

  test.each(["/nowhere/s.yaml", "s.yaml", ""])(
    "is missing as %j, which is an error and not a default",
    async (config) => {
      const { env, path } = home();
      expect(await refused({ config, cwd: path, env })).toMatchObject({ kind: "settings" });
      const said = await refused({ config: "s.yaml", cwd: path, env });
      expect(said?.message).toBe(
        `--config points to a settings file that does not exist: ${path}/s.yaml`,
      );
    },
  );

  test("is not skipped if it is a dangling symlink", async () => {
    const path = directory();
    mkdirSync(join(path, "outbox"));
    symlinkSync("/nowhere", join(path, "outbox/settings.yaml"));
    expect(await refused({ env: { XDG_CONFIG_HOME: path } })).toMatchObject({ kind: "settings" });
  });

  test("provides no settings if other users can write it", async () => {
    const { env, file } = home();
    chmodSync(file, 0o666);
    expect(await refused({ env })).toMatchObject({ kind: "permission" });
  });

  test("provides no settings if it is empty, unlike a file with only a comment", async () => {
    const { env, file } = home();
    write(file, "");
    expect(await refused({ env })).toMatchObject({
      kind: "settings",
      message: expect.stringContaining(`${file} is empty`),
    });
    write(file, "#");
    expect(await read({ env })).toMatchObject({ file, knowsDatabase: true });
  });

  test("has its mistakes reported with line and column", async () => {
    const { env, file } = home();
    write(file, "run: { intervall: 1s }");
    const { wrong } = await readSettings({ env, uid: UID });
    expect(wrong?.message).toBe(
      `${file}:1:8: run.intervall is not a known setting; did you mean interval?`,
    );
  });
});

describe("without a settings file", () => {
  test("the built-in settings apply", () => {
    expect(interpret(undefined, placeOf("/", "/home/me", {}))).toEqual({
      databases: [],
      settings: {
        database: "/home/me/.local/state/outbox/outbox.db",
        databaseIsDefault: true,
        defaults: {},
        sources: new Map([["default", "/home/me/.local/state/outbox/outbox.db"]]),
        dispatch: {
          default: {
            timeout: 10_000,
            max_attempts: 8,
            backoff: { base: 30_000, max: 1_800_000, jitter: 0.2 },
            permanent_exit_codes: [],
            commandMistakes: [],
            own: [],
            fallback: undefined,
            env: {},
          },
          routes: new Map(),
          concurrency: 8,
          per_destination: 4,
          pace: 0,
          on_config_error: "wait",
          circuit: { failures: 5, cooldown: 60_000 },
          catch_up: false,
        },
        run: { interval: 30_000, shutdown_grace: 10_000, watch_agents: false },
        alerts: { on: ["dead_letter"] },
        retention: {
          delivered: 604_800_000,
          dead_letter: 2_592_000_000,
          inbox: 2_592_000_000,
        },
        schedules: [],
        limits: { payload: 1_048_576, output: 8_192 },
        log: { level: "info", format: "text" },
      },
    });
  });

  test.each([
    [{ HOME: "/h", XDG_STATE_HOME: "/state/" }, "/state/outbox/outbox.db"],
    [{ HOME: "/h/", XDG_STATE_HOME: "state" }, "/h/.local/state/outbox/outbox.db"],
    [{ HOME: "/h", XDG_STATE_HOME: "" }, "/h/.local/state/outbox/outbox.db"],
  ])("the database of %j is %s", (env, database) => {
    expect(placeOf("/", homeOf(env), env).database).toBe(database);
  });

  test.each([{}, { HOME: "" }, { HOME: "relative" }])(
    "the home comes from the system if the environment is %j",
    (env) => {
      expect(homeOf(env)).toBe(homedir());
      expect(userFile(env)).toBe(`${homedir()}/.config/outbox/settings.yaml`);
    },
  );

  test("a relative path in a file starts at the file's real directory", async () => {
    const real = realpathSync(directory());
    const links = directory();
    symlinkSync(
      write(join(real, "s.yaml"), "database: x.db\ndispatch: { notify_template: [./n] }"),
      join(links, "s.yaml"),
    );
    const { settings } = await read({ config: join(links, "s.yaml"), env: {} });
    expect(settings.database).toBe(join(real, "x.db"));
    expect(settings.dispatch.default.notify_template).toEqual([join(real, "n")]);
  });
});
