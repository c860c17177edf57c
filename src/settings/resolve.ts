/**
 * Turns the values of the file into the settings that every command needs. Paths become absolute,
 * routes inherit from `dispatch`, and times become numbers of attempts.
 */
import {
  attemptsFor,
  type Backoff,
  DEFAULT_BACKOFF,
  DEFAULT_MAX_ATTEMPTS,
} from "../core/backoff.ts";
import type { StdinContent } from "../core/command.ts";
import { formatDuration } from "../core/duration.ts";
import { OutboxError } from "../core/errors.ts";
import { isAddress, splitPassword } from "../core/text.ts";
import { absolute, type Place } from "./file.ts";
import type { Problem } from "./kinds.ts";
import type { RoutePolicy, Settings } from "./settings.ts";

/** What `dispatch` and each route can set. Durations are in milliseconds. */
export interface RouteSection {
  readonly notify_template?: readonly string[] | undefined;
  /** Applies only to the template in the same section. */
  readonly stdin?: StdinContent | undefined;
  readonly max_attempts?: number | undefined;
  readonly retry_for?: number | undefined;
  readonly backoff?:
    | {
        readonly base?: number | undefined;
        readonly max?: number | undefined;
        readonly jitter?: number | undefined;
      }
    | undefined;
}

export interface DispatchSection extends RouteSection {
  readonly routes: ReadonlyMap<string, RouteSection | null>;
}

/** Returns the databases that the file names. */
export function databasesOf(
  name: string | undefined,
  sources: Iterable<readonly [string, string]>,
  place: Place,
): Pick<Settings, "database" | "databaseIsDefault" | "sources" | "passwords"> {
  const passwords = new Map<string, string>();
  const resolved = (text: string): string => {
    if (!isAddress(text)) return absolute(text, place);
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

/** Returns how each kind is sent, or the settings that contradict each other. */
export function policiesOf(
  dispatch: DispatchSection,
  place: Place,
): Settings["dispatch"] | { readonly problems: readonly Problem[] } {
  const fallback = policyOf(dispatch, null, ["dispatch"], place);
  // Routes inherit these mistakes, so only those of `dispatch` are reported.
  if (fallback.problems.length > 0) return fallback;
  const problems: Problem[] = [];
  const routes = new Map<string, RoutePolicy | null>();
  for (const [kind, route] of dispatch.routes) {
    const own =
      route === null ? null : policyOf(dispatch, route, ["dispatch", "routes", kind], place);
    routes.set(kind, own?.policy ?? null);
    problems.push(...(own?.problems ?? []));
  }
  return problems.length > 0 ? { problems } : { default: fallback.policy, routes };
}

/**
 * Returns the policy of a route. If `route` is null, returns that of `dispatch`.
 * @param path leads to the section of the policy
 */
function policyOf(
  dispatch: RouteSection,
  route: RouteSection | null,
  path: readonly string[],
  place: Place,
): { readonly policy: RoutePolicy; readonly problems: readonly Problem[] } {
  const [own, shared] = [route?.backoff, dispatch.backoff];
  const backoff: Backoff = {
    baseMs: own?.base ?? shared?.base ?? DEFAULT_BACKOFF.baseMs,
    maxMs: own?.max ?? shared?.max ?? DEFAULT_BACKOFF.maxMs,
    jitter: own?.jitter ?? shared?.jitter ?? DEFAULT_BACKOFF.jitter,
  };
  const problems: Problem[] = [];
  if (backoff.maxMs < backoff.baseMs) {
    const message = `would wait ${formatDuration(backoff.baseMs)} (base) but at most ${formatDuration(backoff.maxMs)} (max); set max to base or more`;
    problems.push({ path: [...path, "backoff"], of: "key", message });
  }
  const attempts = attemptsOf(dispatch, route, path, backoff);
  if (typeof attempts !== "number") problems.push(attempts);
  const section = route ?? dispatch;
  if (section.stdin !== undefined && section.notify_template === undefined) {
    const message = "belongs to a notify_template, and there is none beside it; write both";
    const lacks = [...path, "notify_template"];
    problems.push({ path: [...path, "stdin"], of: "key", message, lacks });
  }
  const { notify_template: template, stdin = null } =
    route?.notify_template === undefined ? dispatch : route;
  const policy = {
    notifyTemplate: template === undefined ? null : commandIn(template, place),
    stdin,
    maxAttempts: typeof attempts === "number" ? attempts : DEFAULT_MAX_ATTEMPTS,
    backoff,
  };
  return { policy, problems };
}

/**
 * Returns the number of attempts, or what is wrong. A `retry_for` of `dispatch` asks for a time, so
 * it is counted with the backoff of the route.
 */
function attemptsOf(
  dispatch: RouteSection,
  route: RouteSection | null,
  path: readonly string[],
  backoff: Backoff,
): number | Problem {
  const isOwn = route?.max_attempts !== undefined || route?.retry_for !== undefined;
  const { max_attempts: attempts, retry_for: retryForMs } = isOwn ? route : dispatch;
  if (retryForMs === undefined) return attempts ?? DEFAULT_MAX_ATTEMPTS;
  if (attempts !== undefined) {
    const message = "cannot stand beside max_attempts; keep one of the two";
    return { path: [...path, "retry_for"], of: "key", message };
  }
  try {
    return attemptsFor(retryForMs, backoff);
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    // If the time comes from `dispatch`, the backoff of the route is the line to correct.
    const name = isOwn || route === null ? "retry_for" : "backoff";
    const message = `cannot be met: ${error.message}; ${error.hint}`;
    return { path: [...path, name], of: "key", message };
  }
}

/** Makes the path of the command absolute. A command without a slash is looked up in PATH. */
function commandIn(template: readonly string[], place: Place): readonly string[] {
  const [command = "", ...rest] = template;
  return [command.includes("/") ? absolute(command, place) : command, ...rest];
}
