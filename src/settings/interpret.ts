/**
 * Turns a parsed file into settings: expands variables, validates against the schema, makes paths
 * absolute and lets routes inherit from `dispatch`.
 */
import * as v from "valibot";
import type { ALERT_KIND } from "../core/alert.ts";
import { attemptsFor, type Backoff, DEFAULT_MAX_ATTEMPTS } from "../core/backoff.ts";
import { formatDuration } from "../core/duration.ts";
import { OutboxError } from "../core/errors.ts";
import { undeliverable } from "../core/http.ts";
import { isConnectionUrl, pastedProblem, splitPassword } from "../core/text.ts";
import { tryStats } from "../platform/files.ts";
import { type Policies, withFallbacks } from "./fallback.ts";
import { absolute, type SettingsContext } from "./file.ts";
import { httpRouteOf } from "./http.ts";
import type { FileScope } from "./http_values.ts";
import { commandMistakes } from "./placeholders.ts";
import { schedulesOf } from "./schedules.ts";
import { FILE, type File, type Inherited, isInherited, type RouteSettings } from "./schema.ts";
import {
  backoffOf,
  type DatabaseSetting,
  hasOwnTransport,
  hasTransport,
  type Path,
  policyFor,
  type SettingProblem,
  type SettingsReadResult,
  type ReportProblem,
  type RoutePolicy,
  type Settings,
  TRACED,
} from "./settings.ts";
import { isUnknownKey } from "./validators.ts";
import { expandDatabase } from "./variables.ts";
import { isMapping } from "./yaml.ts";

export type Interpreted = Pick<SettingsReadResult, "databases"> &
  (Pick<SettingsReadResult, "settings"> | { readonly problems: readonly SettingProblem[] });

/** @param raw the result of a YAML parser; null or undefined for an empty or missing file */
export function interpret(raw: unknown, place: SettingsContext): Interpreted {
  const { value, databases, problems } = expandDatabases(raw ?? {}, place);
  const result = v.safeParse(FILE, value, { abortPipeEarly: true });
  if (!result.success)
    return { databases, problems: [...problems, ...result.issues.map(problemOf)] };
  if (problems.length > 0) return { databases, problems };

  const report: ReportProblem = (path, message, more) =>
    void problems.push({ path, of: "key", message, ...more });
  const { dispatch } = result.output;
  const scope = { place, report };
  const defaultPolicy = policyOf(dispatch, null, ["dispatch"], scope);
  // Every route would inherit a mistake in `dispatch`, so stop here to report it only once.
  if (problems.length > 0) return { databases, problems };

  const routes = new Map<string, RoutePolicy | null>();
  for (const [kind, route] of dispatch.routes)
    routes.set(kind, route && policyOf(dispatch, route, ["dispatch", "routes", kind], scope));
  if (problems.length > 0) return { databases, problems };

  const policies = withFallbacks({ default: defaultPolicy, routes }, dispatch, report);
  if (problems.length > 0) return { databases, problems };

  const settings = settingsOf(result.output, policies, place);
  const schedules = schedulesOf(result.output.schedules, settings, report);
  if (problems.length > 0) return { databases, problems };
  return { settings: { ...settings, schedules, ...explicitRetentionIn(value) }, databases };
}

/**
 * Lists the keys of `retention` that the file itself sets. The schema fills in defaults, but a
 * runner must be able to tell a default from the same value written in the file.
 */
function explicitRetentionIn(file: unknown): Pick<Settings, "explicitRetention"> {
  const section = isMapping(file) && isMapping(file["retention"]) ? file["retention"] : {};
  const explicitRetention = Object.keys(section).filter((name) => section[name] != null);
  return explicitRetention.length === 0 ? {} : { explicitRetention };
}

function problemOf(issue: v.BaseIssue<unknown>): SettingProblem {
  const { path, message } = issue;
  const keys = (path ?? []).map(({ key }) => (typeof key === "number" ? key : String(key)));
  const problem = { path: keys, of: path?.at(-1)?.origin ?? "value", message };
  return isUnknownKey(issue) ? { ...problem, isUnknown: true } : problem;
}

/** Expands `database` and `sources` first, so that the schema validates the values in effect. */
function expandDatabases(
  raw: unknown,
  place: SettingsContext,
): { value: unknown; databases: DatabaseSetting[]; problems: SettingProblem[] } {
  const databases: DatabaseSetting[] = [];
  const problems: SettingProblem[] = [];
  const expand = (written: unknown, ...path: string[]): unknown => {
    if (typeof written !== "string") return written;
    const { text, variables, ...expansion } = expandDatabase(written, place.env);
    const problem = expansion.problem ?? nameProblem(text, place);
    databases.push({
      path,
      variables,
      unexpandedPath: text === written && problem === null ? null : absolute(written, place),
      isRelative: !isConnectionUrl(text) && !/^[~/]/.test(text),
    });
    if (problem === null) return text;
    problems.push({ path, of: "value", message: problem });
    return place.database; // any valid value, so that the schema does not report this setting again
  };

  if (!isMapping(raw)) return { value: raw, databases, problems };
  const database = expand(raw["database"], "database");
  const sources = isMapping(raw["sources"])
    ? Object.fromEntries(
        Object.entries(raw["sources"]).map(([name, each]) => [name, expand(each, "sources", name)]),
      )
    : raw["sources"];
  return { value: { ...raw, database, sources }, databases, problems };
}

/** Detects a pasted psql command or connection string, unless a file of that name exists. */
function nameProblem(text: string, place: SettingsContext): string | null {
  const pasted = pastedProblem(text);
  if (pasted === null || tryStats(absolute(text, place)) !== null) return null;
  return `${pasted.message}; ${pasted.hint}`;
}

function settingsOf(
  file: File,
  policies: Policies,
  place: SettingsContext,
): Omit<Settings, "schedules"> {
  const dispatch = { ...partOf(file.dispatch, (name) => !isInherited(name)), ...policies };
  const alerts = { ...file.alerts, to: alertsTo(file, dispatch) };
  return { ...file, ...databasesOf(file.database, file.sources, place), dispatch, alerts };
}

/**
 * Returns the destination of alerts; undefined if they are off. Only `me` is a default, because any
 * other `defaults.to` may be a customer or a program.
 */
function alertsTo({ alerts, defaults }: File, dispatch: Settings["dispatch"]): string | undefined {
  if (alerts.on.length === 0) return undefined;
  if (alerts.to !== undefined || defaults.to !== "me") return alerts.to;

  const kind: typeof ALERT_KIND = "dead_letter"; // importing its module would slow down enqueue
  const policy = policyFor({ dispatch }, kind);
  const isRefused = policy?.http !== undefined && undeliverable(policy.http, defaults.to) !== null;
  return hasTransport(policy) && !isRefused ? defaults.to : undefined;
}

/** Returns the settings of a section that `has` accepts. The caller must narrow the type. */
function partOf<Section extends object>(section: Section, has: (name: string) => boolean): Section {
  return Object.fromEntries(Object.entries(section).filter(([name]) => has(name))) as Section;
}

/** Returns the databases that the file names. */
function databasesOf(
  name: string | undefined,
  sources: Iterable<readonly [string, string]>,
  place: SettingsContext,
): Pick<Settings, "database" | "databaseIsDefault" | "sources" | "passwords"> {
  const passwords = new Map<string, string>();
  const resolved = (text: string): string => {
    if (!isConnectionUrl(text)) return absolute(text, place);
    const { address, password } = splitPassword(text);
    if (password !== null) passwords.set(address, password);
    return address;
  };

  const database = name === undefined ? place.database : resolved(name);
  const others = [...sources].map(([source, path]) => [source, resolved(path)] as const);
  return {
    database,
    databaseIsDefault: database === place.database,
    sources: new Map([["default", database], ...others]),
    ...(passwords.size === 0 ? {} : { passwords }),
  };
}

/**
 * Returns the policy of a route. If `route` is null, returns that of `dispatch`.
 * @param path leads to the section of the policy
 */
function policyOf(
  dispatch: File["dispatch"],
  route: RouteSettings | null,
  path: readonly string[],
  scope: FileScope,
): RoutePolicy {
  const backoff = Object.assign({}, dispatch.backoff, route?.backoff);
  if (backoff.max < backoff.base) {
    const message = `has base ${formatDuration(backoff.base)} above max ${formatDuration(backoff.max)}; raise max or lower base`;
    scope.report([...path, "backoff"], message);
  }

  const attempts = attemptsOf(dispatch, route, path, backoffOf(backoff));
  if (typeof attempts !== "number") scope.report(attempts.path, attempts.message);

  checkTransport(route ?? dispatch, path, scope.report);
  // A route with its own command or URL inherits none of `notify_template`, `stdin` and `http`.
  const own = TRACED.filter((name) => route?.[name] !== undefined);
  const isOwn = route !== null && hasOwnTransport({ own });
  const { notify_template, stdin, http } = isOwn ? route : dispatch;
  const section = isOwn ? path : ["dispatch"];

  const inherited: Inherited = partOf(dispatch, isInherited);
  const { retry_for: retryForMs, ...written } = Object.assign(inherited, route);
  return {
    ...written,
    notify_template: notify_template && commandIn(notify_template, scope.place),
    commandMistakes: commandMistakes(notify_template ?? [], [...section, "notify_template"]),
    stdin,
    http: http && httpRouteOf(http, [...section, "http"], scope),
    own,
    fallback: undefined, // `withFallbacks` adds it once all routes are known
    max_attempts: typeof attempts === "number" ? attempts : DEFAULT_MAX_ATTEMPTS,
    // If one limit is inherited and the route sets the other, the route's limit wins.
    ...(written.max_attempts !== undefined && { retryLimit: "count" }),
    ...(retryForMs !== undefined && route?.max_attempts === undefined && { retryLimit: "time" }),
    backoff,
    // Without a prototype, a look-up by any name is safe.
    env: Object.assign(Object.create(null) as RoutePolicy["env"], dispatch.env, route?.env),
  };
}

function checkTransport(section: RouteSettings, path: Path, report: ReportProblem): void {
  if (section.notify_template !== undefined) {
    const message = "cannot be combined with notify_template; remove one, or move it to a route";
    if (section.http !== undefined) report([...path, "http"], message);
  } else if (section.stdin !== undefined) {
    const message =
      section.http === undefined
        ? "requires notify_template in the same section"
        : "applies only to commands; remove it, or use http.body";
    report([...path, "stdin"], message, { lacks: [...path, "notify_template"] });
  }
}

/**
 * Returns the number of attempts, or what is wrong. A `retry_for` that is inherited from `dispatch`
 * is converted with the route's own backoff, so that the route retries for the same time.
 */
function attemptsOf(
  dispatch: File["dispatch"],
  route: RouteSettings | null,
  path: readonly string[],
  backoff: Backoff,
): number | SettingProblem {
  const isOwn = route?.max_attempts !== undefined || route?.retry_for !== undefined;
  const { max_attempts: attempts, retry_for: retryForMs } = isOwn ? route : dispatch;
  if (retryForMs === undefined) return attempts ?? DEFAULT_MAX_ATTEMPTS;
  if (attempts !== undefined) {
    const message = "cannot be combined with max_attempts; remove one";
    return { path: [...path, "retry_for"], of: "key", message };
  }

  try {
    return attemptsFor(retryForMs, backoff);
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    // If the time comes from `dispatch`, the backoff of the route is the line to correct.
    const name = isOwn || route === null ? "retry_for" : "backoff";
    const message = `cannot be satisfied: ${error.message}; ${error.hint}`;
    return { path: [...path, name], of: "key", message };
  }
}

/** Makes the path of the command absolute. A command without a slash is looked up in PATH. */
function commandIn(template: readonly string[], place: SettingsContext): [string, ...string[]] {
  const [command = "", ...rest] = template;
  return [command.includes("/") ? absolute(command, place) : command, ...rest];
}
