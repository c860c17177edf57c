/** Decides what a recipe changes in the settings, so that all other routes behave as before. */
import { isDeepStrictEqual } from "node:util";
import { DEFAULT_ADDRESS } from "../core/built_in_kinds.ts";
import { type SettingChange, changedText, missingIn, parsed, writtenAt } from "./changes.ts";
import { decode } from "./contents.ts";
import type { SettingsFile } from "./file.ts";
import { explain } from "./mistakes.ts";
import { type RecipeLimit, limitText, type Recipe } from "./recipes.ts";
import { hasOwnTransport, hasTransport, type RoutePolicy, type Settings } from "./settings.ts";
import { ALERT_EVENTS, hasExampleRoute } from "./skeleton.ts";

export interface RouteEdit {
  readonly recipe: Recipe;
  /** Null for the default route. */
  readonly kind: string | null;
  /** The YAML below `http`. */
  readonly http: string;
  /** Whether the route that is replaced goes to the same service. */
  readonly isSameService: boolean;
}

/** Valid settings, with the text of their file as it is on disk. */
export interface OriginalSettings {
  readonly source: SettingsFile;
  readonly text: string;
  readonly settings: Settings;
  /** Whether the file has yet to be created. */
  readonly isNew: boolean;
}

export type EditedRoute = { readonly changes: readonly SettingChange[] } & (
  { readonly text: string } | { readonly text: null; readonly problem: string }
);

/** Whether the user has written this route. The example command of `init` does not count. */
export function isWrittenRoute(settings: Settings, kind: string | null): boolean {
  if (kind !== null) return settings.dispatch.routes.has(kind);
  return hasTransport(settings.dispatch.default) && !hasExampleRoute(settings.dispatch.default);
}

export function sectionOf(kind: string | null): string[] {
  return kind === null ? ["dispatch"] : ["dispatch", "routes", kind];
}

/** Returns the `pace` in effect for a route, in milliseconds. */
export function paceOf({ dispatch }: Settings, kind: string | null): number {
  return (kind === null ? null : dispatch.routes.get(kind))?.pace ?? dispatch.pace;
}

/** Whether a route has exactly this YAML below `http`. */
export function hasHttp({ text }: OriginalSettings, kind: string | null, yaml: string): boolean {
  return missingIn(parsed(text).value, [{ path: [...sectionOf(kind), "http"], yaml }]).length === 0;
}

/** Returns the routes that must stay as they are. Those without a transport follow the default. */
export function otherRoutes({ dispatch }: Settings, kind: string | null): [string, RoutePolicy][] {
  // No kind has an empty name.
  return [["", dispatch.default] as const, ...dispatch.routes].flatMap(([name, policy]) => {
    const isOther = kind === null ? hasOwnTransport(policy) : name !== kind && hasTransport(policy);
    return policy !== null && isOther ? [[name, policy]] : [];
  });
}

/** Returns the new text of the file, or why it has to be changed by hand. */
export function withRoute(original: OriginalSettings, edit: RouteEdit): EditedRoute {
  const { limit, looserLimit } = edit.recipe;
  const strict = withLimitedRoute(original, edit, limit);
  if (strict.text !== null || looserLimit === undefined) return strict;

  const loose = withLimitedRoute(original, edit, looserLimit);
  return loose.text === null ? strict : loose;
}

function withLimitedRoute(
  original: OriginalSettings,
  edit: RouteEdit,
  recipeLimit: RecipeLimit | undefined,
): EditedRoute {
  const { settings } = original;
  const { kind } = edit;
  const file = parsed(original.text).value;
  const section = sectionOf(kind);
  const isUnset = (...path: string[]): boolean => writtenAt(file, path) === null;

  const limits = changedLimits(settings, edit, recipeLimit);
  const kept = kind === null ? limits.flatMap(({ name }) => keeping(name, settings, file)) : [];
  const changes = missingIn(file, [
    ...Object.entries(kind === null ? DEFAULT_ADDRESS : {})
      .filter(([name]) => isUnset("defaults", name))
      .map(([name, yaml]) => ({ path: ["defaults", name], yaml })),
    ...limits.map((limit) => ({ path: [...section, limit.name], yaml: limitText(limit) })),
    { path: [...section, "http"], yaml: edit.http },
    { path: [...section, "notify_template"], yaml: null },
    { path: [...section, "stdin"], yaml: null },
    ...kept,
    ...firstAlerts(original, kind),
  ]);

  // A route with its own `pace` is limited separately. If several routes each got a copy of the
  // shared `pace`, their receiver could get more messages than before.
  if (settings.dispatch.pace > 0 && kept.filter(({ path }) => path.at(-1) === "pace").length > 1)
    return {
      text: null,
      problem: "several routes share dispatch.pace, which would change",
      changes,
    };

  const plain = attempt(original, changes, kind);
  if (plain.text === null || !isUnset("dispatch", "catch_up")) return plain;

  // The route works without `catch_up`, so that is left out if it would affect another route.
  const catchUp = { path: ["dispatch", "catch_up"], yaml: "true" };
  const better = attempt(original, [catchUp, ...plain.changes], kind);
  return better.text === null ? plain : better;
}

/**
 * Turns all alerts on in a first setup, where `runner_error` gets a route that reaches a person.
 * What the user has chosen stays. Alerts use the usual destination, and so share its `pace`.
 */
function firstAlerts(original: OriginalSettings, kind: string | null): SettingChange[] {
  const { isNew, settings, text } = original;
  const replacesExample = kind === null && hasExampleRoute(settings.dispatch.default);
  if (!(isNew || replacesExample)) return [];

  const file = parsed(text).value;
  const isUnset = (name: string): boolean => writtenAt(file, ["alerts", name]) === null;
  const hasOwnEvents = !isUnset("on") && !isDeepStrictEqual(settings.alerts.on, ALERT_EVENTS);

  const to = settings.defaults.to ?? DEFAULT_ADDRESS.to;
  const destination = {
    path: ["alerts", "to"],
    yaml: to === DEFAULT_ADDRESS.to ? to : JSON.stringify(to),
  };
  const allEvents = { path: ["alerts", "on"], yaml: "[dead_letter, expired, runner_error]" };
  return [...(isUnset("to") ? [destination] : []), ...(hasOwnEvents ? [] : [allEvents])];
}

/**
 * Returns the limits that must be written for the recipe. An existing stricter limit stays, except
 * for a `pace` that was set beside another receiver's command or URL, and so was meant for that.
 */
function changedLimits(
  settings: Settings,
  { kind, isSameService }: RouteEdit,
  limit: RecipeLimit | undefined,
): RecipeLimit[] {
  const { dispatch } = settings;
  const route = kind === null ? null : dispatch.routes.get(kind);

  const pace: RecipeLimit = limit?.name === "pace" ? limit : { name: "pace", value: 0 };
  const paceMs = paceOf(settings, kind);
  const isForAnother =
    !isSameService &&
    (route?.pace === undefined ? isWrittenRoute(settings, null) : hasOwnTransport(route));

  const slots = route?.per_destination ?? dispatch.per_destination;
  return [
    ...(paceMs < pace.value || (paceMs > pace.value && isForAnother) ? [pace] : []),
    ...(limit?.name === "per_destination" && slots > limit.value ? [limit] : []),
  ];
}

/**
 * Before a limit of `dispatch` changes, copies its old value into each other route that relies on
 * it, so that those routes behave as before.
 */
function keeping(name: RecipeLimit["name"], settings: Settings, file: unknown): SettingChange[] {
  const written = writtenAt(file, ["dispatch", name]);
  const yaml =
    typeof written === "string"
      ? written.trim()
      : limitText({ name, value: settings.dispatch[name] });
  return otherRoutes(settings, null)
    .filter(([, policy]) => policy[name] === undefined)
    .map(([kind]) => ({ path: ["dispatch", "routes", kind, name], yaml }));
}

function attempt(
  original: OriginalSettings,
  changes: readonly SettingChange[],
  kind: string | null,
): EditedRoute {
  const text = changedText(original.text, changes);
  if (text === null)
    return { text: null, problem: "its layout or its aliases prevent a safe edit", changes };

  const { source } = original;
  const read = explain({ ...source, text: decode(Buffer.from(text), source.file ?? "") });
  if (read.wrong !== null)
    return { text: null, problem: `the result would be invalid: ${read.wrong.first}`, changes };

  return isDeepStrictEqual(behaviourOf(read.settings, kind), behaviourOf(original.settings, kind))
    ? { text, changes }
    : { text: null, problem: "another route would change too", changes };
}

/** Returns the values in effect for the other routes, wherever the file sets them. */
function behaviourOf(settings: Settings, kind: string | null): unknown {
  const { pace, per_destination, catch_up } = settings.dispatch;
  return otherRoutes(settings, kind).map(([name, { own: _, fallback, ...policy }]) => [
    name,
    { pace, per_destination, catch_up, ...policy },
    // Whether a copy would reach the same receiver may change with the new route.
    fallback && { ...fallback, sharesTransport: null },
  ]);
}
