/** The warnings of `config route`. They name settings and files, but never quote a secret. */
import { formatDuration } from "../../core/duration.ts";
import { parseHttpUrl } from "../../core/http.ts";
import { orNull } from "../../platform/system.ts";
import { parsed, writtenAt } from "../../settings/changes.ts";
import type { Recipe } from "../../settings/recipes.ts";
import { type OriginalSettings, paceOf, sectionOf } from "../../settings/route_edit.ts";
import type { Settings } from "../../settings/settings.ts";
import { isMapping } from "../../settings/yaml.ts";
import { readSecret } from "../../transport/http/secrets.ts";

type Version = Pick<OriginalSettings, "text" | "settings">;

/** Says where a saved route falls short. A repeat can leave it behind its recipe. */
export function* recipeWarnings(
  settings: Settings,
  { recipe, kind, force }: { recipe: Recipe; kind: string | null; force: boolean },
): Generator<string> {
  const { title, limit, droppedParameters = [] } = recipe;
  if (limit?.name === "pace" && paceOf(settings, kind) < limit.value)
    yield `the route may exceed the rate limit of ${title}; ` +
      `set pace: ${formatDuration(limit.value)} in the settings${force ? "" : ", or add --force"}`;

  const url = urlOf(settings, kind);
  if (url === null) return;
  const overriding = droppedParameters.filter((name) => url.searchParams.has(name)).join(" and ");
  if (overriding !== "")
    yield `the saved URL overrides the ${overriding} of every message; to fix that, add --force`;

  const warning = recipe.warning?.(url);
  if (warning) yield warning;
}

/** Says what a route has lost by being replaced. */
export function* lossWarnings(
  before: Version,
  after: Version,
  kind: string | null,
): Generator<string> {
  const dropped: string[] = [];
  const replaced: string[] = [];
  // The name of a header is not case-sensitive.
  const kept = new Map(partsOf(after, kind).map(([name, value]) => [name.toLowerCase(), value]));
  for (const [name, value] of partsOf(before, kind)) {
    if (!kept.has(name.toLowerCase())) dropped.push(name);
    else if (shapeOf(kept.get(name.toLowerCase())) !== shapeOf(value)) replaced.push(name);
  }
  if (dropped.length > 0) yield `--force dropped ${dropped.join(", ")}`;
  if (replaced.length > 0) yield `--force replaced ${replaced.join(", ")}`;

  const oldMs = paceOf(before.settings, kind);
  const newMs = paceOf(after.settings, kind);
  if (newMs < oldMs)
    yield `--force loosened the rate limit (pace) from ${formatDuration(Math.ceil(oldMs))} ` +
      `to ${newMs === 0 ? "none" : formatDuration(newMs)}`;
}

/** Leaves out the names of secret files, because those change with every new secret. */
function shapeOf(value: unknown): string {
  return JSON.stringify(value, (key, inner: unknown) => (key === "secret_file" ? "" : inner));
}

type Part = readonly [name: string, value: unknown];

/** Returns the parts of a route's transport. The URL is meant to change, so it has no values. */
function partsOf({ text, settings }: Version, kind: string | null): Part[] {
  const route = writtenAt(parsed(text).value, sectionOf(kind));
  const below = (...path: string[]): Part[] => {
    const section = writtenAt(route, path);
    const entries = isMapping(section) ? Object.entries(section) : [];
    return entries.map(([key, value]) => [[...path, key].join("."), value]);
  };

  const url = urlOf(settings, kind);
  // A parameter without a value may itself be a token.
  const parameters = [...(url?.searchParams ?? [])].filter(([, value]) => /[^=]/.test(value));
  return [
    ...below().filter(([name]) => name === "notify_template"),
    ...below("http", "headers"),
    ...below("http").filter(([name]) => name !== "http.url" && name !== "http.headers"),
    ...(url?.username || url?.password ? [["the URL's login", null] as const] : []),
    ...parameters.map(([name]): Part => [`the URL's parameter ${name}`, null]),
  ];
}

/** Returns null unless the route has a single URL that can be read. */
function urlOf({ dispatch }: Settings, kind: string | null): URL | null {
  const route = kind === null ? dispatch.default : dispatch.routes.get(kind);
  const secret = route?.http?.get(null)?.url;
  return secret ? orNull(() => parseHttpUrl(readSecret(secret))) : null;
}
