/** Lets a destination select the route of its name, as in `outbox send --to slack`. */
import { BUILT_IN_KINDS, DEFAULT_ADDRESS } from "../core/built_in_kinds.ts";
import { sentFields } from "../core/http.ts";
import { placeholdersIn } from "../core/template.ts";
import { quoted } from "../core/text.ts";
import {
  hasOwnTransport,
  policyFor,
  type RoutePolicy,
  type Settings,
  type SettingsReadResult,
} from "./settings.ts";

type KnownRoutes = Pick<SettingsReadResult, "settings" | "lastNamedRoutes">;

/** Returns the kind that these values of `--to` select in the absence of `--kind`, if any. */
export function kindNamedBy(
  destinations: readonly string[],
  { settings, lastNamedRoutes = [] }: KnownRoutes,
): string | undefined {
  const [name, ...others] = new Set(destinations);
  if (name === undefined || others.length > 0) return undefined;
  return isNamedRoute(settings, name) || lastNamedRoutes.includes(name) ? name : undefined;
}

/** Whether a single `--to` with this name selects the route. */
export function isNamedRoute(settings: Settings, name: string): boolean {
  const route = routeMeantBy(settings, name);
  return route !== null && !needsDestination(route);
}

/** Explains the first destination that has the name of a route, although it selects none. */
export function unselectedRouteWarning(
  destinations: readonly string[],
  settings: Settings,
): string | null {
  const name = destinations.find((each) => routeMeantBy(settings, each) !== null);
  if (name === undefined) return null;

  const reason = isNamedRoute(settings, name)
    ? "only a single --to does; use one command for each route"
    : `that needs a destination; use --kind ${quoted(name)} --to DEST`;
  return `--to ${quoted(name)} does not select the route of that name, because ${reason}`;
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
