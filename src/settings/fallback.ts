/** Gives each route its `fallback`, and refuses one that cannot reach the user another way. */
import { type HttpEndpoint, endpointFor, sentFields } from "../core/http.ts";
import { nearest } from "../core/text.ts";
import type { File, RouteSettings } from "./schema.ts";
import { hasTransport, type ReportProblem, type RoutePolicy, type Settings } from "./settings.ts";
import { excerpt } from "./validators.ts";

export type Policies = Pick<Settings["dispatch"], "default" | "routes">;
type Written = NonNullable<RouteSettings["fallback"]>;

/** A route inherits `dispatch.fallback`, unless that would lead back to its own receiver. */
export function withFallbacks(
  policies: Policies,
  dispatch: File["dispatch"],
  report: ReportProblem,
): Policies {
  const resolve = (policy: RoutePolicy, written?: Written | null, path?: string[]): RoutePolicy => {
    if (written == null) return policy;
    const found = fallbackOf(policy, written, policies);
    if (typeof found !== "string") return { ...policy, fallback: found };
    if (path !== undefined) report([...path, "fallback"], found);
    return policy;
  };

  const shared = resolve(policies.default, dispatch.fallback, ["dispatch"]);
  const routes = new Map(
    Array.from(policies.routes, ([kind, policy]) => {
      const own = dispatch.routes.get(kind)?.fallback;
      if (policy === null) return [kind, null];
      if (own !== undefined) return [kind, resolve(policy, own, ["dispatch", "routes", kind])];
      return [kind, kind === dispatch.fallback?.kind ? policy : resolve(policy, dispatch.fallback)];
    }),
  );
  return { default: shared, routes };
}

/** Returns the fallback, or what is wrong with it. */
function fallbackOf(
  from: RoutePolicy,
  { kind, to, after }: Written,
  { default: shared, routes }: Policies,
): NonNullable<RoutePolicy["fallback"]> | string {
  if (kind === undefined) return "needs a kind, whose route sends the copy";
  const fallback = { kind, to: to ?? null, after, sharesTransport: false };
  const target = routes.has(kind) ? routes.get(kind) : shared;
  // A null route leaves the copy to another runner, so there is nothing more to check here.
  if (target == null) return fallback;

  const meant = routes.has(kind) ? null : nearest(kind, [...routes.keys()]);
  const guess = meant === null ? "" : `; did you mean ${excerpt(meant)}?`;
  const name = excerpt(kind);
  if (!hasTransport(target))
    return `names kind "${name}", which has no route${guess || "; add one"}`;
  if (target.http !== undefined && to !== undefined && endpointFor(target.http, to) === undefined)
    return `names a destination that is not listed in the http.to of kind "${name}"; add it there`;

  const receivers = receiversOf(target, to);
  const shares = receiversOf(from).filter(({ id }) => receivers.some((each) => each.id === id));
  if (shares.length === 0) return fallback;
  const dependsOnTo = receivers.every((each) => each.dependsOnTo);
  if (to !== undefined && dependsOnTo) return { ...fallback, sharesTransport: true };
  const fix = dependsOnTo ? ", or set fallback.to to another destination" : "";
  return `leads to the same receiver${guess || `; use a different command or URL for kind "${name}"${fix}`}`;
}

interface Receiver {
  /** Equal for the same command or the same source of a URL. */
  readonly id: string;
  /** Whether another destination can mean another receiver. */
  readonly dependsOnTo: boolean;
}

/** Returns what a route sends to: for one destination, or for any. */
function receiversOf({ http, notify_template, env }: RoutePolicy, to?: string): Receiver[] {
  if (http === undefined) {
    const variables = Object.keys(env)
      .toSorted()
      .map((name) => [name, env[name]]);
    const id = JSON.stringify([notify_template, variables]);
    return notify_template === undefined ? [] : [{ id, dependsOnTo: true }];
  }
  return [...http].flatMap(([name, endpoint]) => {
    if (name !== null && to !== undefined && name !== to) return [];
    return [{ id: urlId(endpoint), dependsOnTo: name !== null || sendsDestination(endpoint) }];
  });
}

/**
 * Returns an ID for comparing the URLs of endpoints. If a variable is unset in this process, its
 * name stands for its value.
 */
export function urlId({ url }: HttpEndpoint): string {
  if (url === null) return "{deliver_to}";
  if ("file" in url) return `file ${url.file}`;
  if (url.problem !== null) return `unset ${url.text.trim()}`;
  return URL.parse(url.text.trim())?.href ?? url.text;
}

function sendsDestination(endpoint: HttpEndpoint): boolean {
  return sentFields(endpoint).some(({ placeholder }) =>
    ["deliver_to", "payload"].includes(placeholder),
  );
}
