/** Lets a destination select the route of its name, as in `outbox send --to slack`. */
import { BUILT_IN_KINDS, DEFAULT_ADDRESS } from "../core/built_in_kinds.ts";
import { sentFields } from "../core/http.ts";
import { placeholdersIn } from "../core/template.ts";
import { nearest, quoted } from "../core/text.ts";
import {
  hasOwnTransport,
  policyFor,
  type RoutePolicy,
  type Settings,
  type SettingsReadResult,
} from "./settings.ts";

type KnownRoutes = Pick<SettingsReadResult, "settings" | "hiddenRoutes">;

/**
 * Returns the kind that these values of `--to` select in the absence of `--kind`, if any.
 * @param report gets a warning if one of them has the name of a route that it does not select
 */
export function kindNamedBy(
  destinations: readonly string[],
  { settings, hiddenRoutes = [] }: KnownRoutes,
  report?: (warning: string) => void,
): string | undefined {
  const [name, ...others] = new Set(destinations);
  if (name === undefined) return undefined;

  const isRoute = isNamedRoute(settings, name) || hiddenRoutes.includes(name);
  if (isRoute && others.length === 0) return name;

  const warning = unselectedRouteWarning(destinations, settings);
  if (warning !== null) report?.(warning);
  return undefined;
}

/** Whether a single `--to` with this name selects the route. */
export function isNamedRoute(settings: Settings, name: string): boolean {
  const route = routeMeantBy(settings, name);
  return route !== null && !needsDestination(route);
}

/**
 * Returns the routes from which a mistake in the file may have taken the command or URL. Selecting
 * one that never had any does no harm, because it then uses the default route's.
 * @param written the names of routes in the file's text, which may not have been parsed
 */
export function routesWithoutTransport(
  { dispatch: { routes } }: Settings,
  written: readonly string[],
): string[] {
  return [...routes.keys(), ...written].filter((name) => {
    const route = routes.get(name);
    const lacksTransport = route === undefined || (route !== null && !hasOwnTransport(route));
    return lacksTransport && !BUILT_IN_KINDS.includes(name);
  });
}

/** Explains the first destination that has the name of a route, although it selects none. */
function unselectedRouteWarning(
  destinations: readonly string[],
  settings: Settings,
): string | null {
  const isLeftToOthers = (name: string): boolean => settings.dispatch.routes.get(name) === null;
  const name = destinations
    .flatMap((list) => list.split(","))
    .find((each) => routeMeantBy(settings, each) !== null || isLeftToOthers(each));
  if (name === undefined) return null;

  const kind = `--kind ${quoted(name)}`;
  let reason = `that needs a destination; use ${kind} --to DEST`;
  if (isLeftToOthers(name)) reason = `that is left to other runners; use ${kind}`;
  if (isNamedRoute(settings, name)) reason = "it is not alone; use one command for each route";
  return `--to ${quoted(name)} does not select the route of that name, because ${reason}`;
}

/** Returns the route of which a destination may be a misspelling. */
export function routeLike(destination: string, settings: Settings): string | null {
  const names = [...settings.dispatch.routes.keys()];
  if (names.includes(destination) || destination === settings.defaults.to) return null;
  return nearest(
    destination,
    names.filter((name) => isNamedRoute(settings, name)),
  );
}

function routeMeantBy(settings: Settings, name: string): RoutePolicy | null {
  const route = settings.dispatch.routes.get(name) ?? null;
  if (!hasOwnTransport(route) || BUILT_IN_KINDS.includes(name)) return null;

  const usual = policyFor(settings, settings.defaults.kind ?? DEFAULT_ADDRESS.kind);
  const isUsualDestination = usual?.http?.has(name) === true;
  return isUsualDestination ? null : route;
}

/** Goes by the settings alone, and so does not know what a script file reads. */
function needsDestination({ http, notify_template }: RoutePolicy): boolean {
  const command = notify_template ?? [];
  if (http === undefined)
    return (
      placeholdersIn(command).includes("deliver_to") ||
      command.some((word) => word.includes("OUTBOX_DELIVER_TO"))
    );

  const endpoint = http.get(null);
  const listsDestinations = endpoint === undefined;
  return (
    listsDestinations ||
    sentFields(endpoint).some(({ placeholder }) => placeholder === "deliver_to")
  );
}
