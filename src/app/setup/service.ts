/** Determines the program, flags and environment with which a service manager starts a runner. */
import { realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { secretsOf } from "../../core/http.ts";
import { inheritedPassword } from "../../core/template.ts";
import { isConnectionUrl } from "../../core/text.ts";
import { securityVariables } from "../../core/url_parameters.ts";
import { users } from "../../platform/files.ts";
import { homeOf } from "../../settings/file.ts";
import { readSettings } from "../../settings/load.ts";
import { endpointsOf, type Settings } from "../../settings/settings.ts";
import { lookUp } from "../../transport/command/look_up.ts";
import { type Context, pathFrom } from "../context.ts";
import { databaseOf, namedDatabase } from "../database/databases.ts";

export interface Service {
  /** Absolute. */
  readonly program: string;
  /** Flags of `run`, each value absolute. */
  readonly flags: readonly string[];
  /** What the runner needs in its environment. */
  readonly env: Readonly<Record<string, string>>;
  /** Absolute. */
  readonly home: string;
  /** Whether the service belongs to root, and so to the whole machine. */
  readonly isRoot: boolean;
  /** How long `run` may take to end, in seconds. */
  readonly stopS: number;
}

/** The seconds that `run` may need to end its commands after their grace time. */
const TO_END_S = 20;

export async function serviceOf(context: Context): Promise<Service> {
  const { settings, file, knowsSources, databases } = await readSettings(context);
  // Called only to throw for an unknown source, unless the settings are missing or too broken.
  if (file !== null && knowsSources) databaseOf(context, settings);

  const database = namedDatabase(context);
  const servers = [database ?? "", ...settings.sources.values()].filter(isConnectionUrl);
  if (servers.some((address) => needsShell(address, settings, context)))
    context.warn("a service does not inherit this shell's database password; add it to ~/.pgpass");

  const env = environmentOf(context);
  const variables = databases.flatMap((each) => each.variables);
  for (const [name, uses] of Map.groupBy(variables, (each) => each.name)) {
    const isRequired = uses.some(({ hasDefault }) => !hasDefault);
    if (name === "HOME" || Object.hasOwn(env, name) || !(isRequired || context.env[name])) continue;
    const effect = isRequired ? "every run will fail" : "it will use the default value instead";
    context.warn(
      `the settings use ${name}, which a service does not inherit, so ${effect}; ` +
        `set ${name} in the crontab or service file, or write its value into ${file}`,
    );
  }
  warnOfHttpVariables(settings, env, context);

  return {
    program: programPath(context),
    flags: [
      ...(context.config === undefined ? [] : ["--config", pathFrom(context, context.config)]),
      ...(database === null || context.db === undefined ? [] : ["--db", database]),
      ...(context.source === undefined ? [] : ["--source", context.source]),
      ...(context.allowSharedDir ? ["--allow-shared-dir"] : []),
      ...(context.allowNetworkFs ? ["--allow-network-fs"] : []),
    ],
    env,
    home: homeOf(context.env),
    isRoot: context.uid === 0,
    stopS: Math.ceil(settings.run.shutdown_grace / 1_000) + TO_END_S,
  };
}

/** Other users can read a service definition, so secrets and proxy URLs are not copied into it. */
function warnOfHttpVariables(settings: Settings, env: Service["env"], context: Context): void {
  const endpoints = endpointsOf(settings);
  if (endpoints.length === 0) return;

  const secrets = endpoints
    .flatMap(secretsOf)
    .flatMap((secret) => ("variables" in secret ? secret.variables : []))
    .filter(({ name, hasDefault, value }) => !(name in env) && (!hasDefault || value !== ""))
    .map(({ name }) => name);
  const network = Object.keys(context.env).filter(
    (name) =>
      /^(?:(?:https?|all)_proxy|SSL_CERT_(?:FILE|DIR)|NODE_EXTRA_CA_CERTS)$/i.test(name) &&
      context.env[name] !== "",
  );

  for (const name of new Set([...secrets, ...network]))
    context.warn(
      `HTTP routes use ${name}, which a service does not inherit; set it in the crontab or ` +
        `service file${secrets.includes(name) ? ", or use { file: PATH } in the settings" : ""}`,
    );
}

/**
 * Whether the password comes from a variable of this shell. Other users can read a service
 * definition, so the password is not copied into it.
 */
function needsShell(address: string, { passwords }: Settings, { env }: Context): boolean {
  const password = inheritedPassword(env, address) ?? env["PGPASSWORD"] ?? "";
  return password !== "" && passwords?.has(address) !== true;
}

/** Returns the absolute path of outbox that is most likely to outlast an upgrade. */
export function programPath(context: Context): string {
  return launcherPath(context) ?? programIn(context);
}

/**
 * Returns the launcher of an npm or Bun install, if it started this process. An update keeps the
 * launcher's path but deletes the compiled executable.
 */
function launcherPath(context: Context): string | null {
  const launcher = context.env["OUTBOX_LAUNCHER"] ?? "";
  if (launcher === "" || lookUp(launcher, context.env).kind !== "found") return null;
  // Node version managers put a symlinked directory in PATH that lasts for one shell session.
  const path = join(realpathSync(dirname(launcher)), basename(launcher));
  if (/\/(?:_npx\/|bunx-)/.test(path))
    context.warn(
      "npx and bunx keep outbox in a temporary cache; install it before creating a service or script",
    );
  return path;
}

/**
 * Returns the path of outbox in PATH, because an upgrade may replace the file behind it. If PATH
 * leads to another program, returns the running file.
 */
function programIn({ env }: Context): string {
  const named = lookUp("outbox", env);
  return named.kind === "found" && realpathSync(named.path) === process.execPath
    ? named.path
    : process.execPath;
}

/** Returns PATH, and the variables that lead to the settings and the database of this shell. */
function environmentOf(context: Context): Readonly<Record<string, string>> {
  const { env, uid } = context;
  const directories = (env["PATH"] ?? "").split(":").filter((each) => each.startsWith("/"));
  const home = users().find((user) => user.uid === uid)?.home;
  const isNamed = (option: "config" | "db"): boolean => context[option] !== undefined;
  const leading = [
    ["HOME", homeOf(env) === home],
    ["XDG_CONFIG_HOME", isNamed("config")],
    ["XDG_STATE_HOME", isNamed("db")],
    ["OUTBOX_CONFIG", isNamed("config")],
  ] as const;
  const database = isNamed("db") ? null : namedDatabase(context);

  return {
    PATH: [...new Set(directories)].join(":") || "/usr/bin:/bin",
    ...Object.fromEntries(
      leading.flatMap(([name, isNeedless]) => {
        const value = env[name] ?? "";
        return isNeedless || value === "" ? [] : [[name, pathFrom(context, value)]];
      }),
    ),
    ...securityVariables(env, (path) => pathFrom(context, path)),
    ...(database === null ? {} : { OUTBOX_DB: database }),
  };
}
