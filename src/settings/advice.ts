/** Warns of settings that are allowed but probably not meant. */
import { ALERT_KIND } from "../core/alert.ts";
import { sentFields, undeliverable } from "../core/http.ts";
import { fieldOf, isText } from "../core/http_text.ts";
import { REVIVAL_KIND } from "../core/revival.ts";
import { type Placeholder, placeholdersIn } from "../core/template.ts";
import { nearest } from "../core/text.ts";
import { readDocument } from "./document.ts";
import { bracesIn } from "./http_values.ts";
import { rewrittenNumbers } from "./as_written.ts";
import { endpointsOf, hasTransport, type Loaded, type Path, policyFor } from "./settings.ts";
import { excerpt, settingName } from "./validators.ts";

export interface SettingsWarning {
  /** The line of the setting; null if the warning is about a missing one. */
  readonly line: number | null;
  readonly message: string;
}

type LineOf = (path: Path) => number | null;

/** Returns all warnings, in the order of the file. */
export function advice(loaded: Loaded, lineOf: LineOf): SettingsWarning[] {
  return [
    ...aboutKinds(loaded, lineOf),
    ...aboutBuiltInKinds(loaded, lineOf),
    ...aboutSchedules(loaded, lineOf),
    ...aboutTemplates(loaded, lineOf),
    ...aboutEndpoints(loaded, lineOf),
    ...aboutTextLimits(loaded, lineOf),
    ...aboutEnvironment(loaded, lineOf),
    ...aboutIndentation(lineOf),
  ].toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0));
}

/** Returns `dispatch` and each route, with their paths. */
function sectionsOf({ settings: { dispatch } }: Loaded) {
  const routes = [...dispatch.routes].map(
    ([kind, it]) => [["dispatch", "routes", kind], it] as const,
  );
  return [[["dispatch"], dispatch.default] as const, ...routes];
}

/** Warns of numbers that YAML rewrites, such as 1.10. It shows no value, which may be a secret. */
export function aboutNumbers(text: string): SettingsWarning[] {
  const { value, sourceOf, lineOf } = readDocument(text);
  return rewrittenNumbers(value, sourceOf).map((path) => ({
    line: lineOf(path),
    message: `${settingName(path)} is a number that is not sent as it is written; put it in quotes to send that text, or write it in plain decimal form`,
  }));
}

/** Warns of kinds whose messages wait because no command is set for them. */
function aboutKinds({ settings }: Loaded, lineOf: LineOf): SettingsWarning[] {
  const { default: defaultRoute, routes } = settings.dispatch;
  const warnings: SettingsWarning[] = [];
  if (!hasTransport(defaultRoute) && [...routes.values()].some(hasTransport))
    warnings.push({
      line: null,
      message: "dispatch.notify_template is not set, so kinds without a route are not delivered",
    });

  for (const [kind, route] of routes) {
    if (route !== null) continue;
    const path = ["dispatch", "routes", kind];
    const message = `${settingName(path)} is null, so this kind is left to other runners; use {} to deliver it with the defaults`;
    warnings.push({ line: lineOf(path), message });
  }
  return warnings;
}

function aboutSchedules({ settings }: Loaded, lineOf: LineOf): SettingsWarning[] {
  return settings.schedules.flatMap(({ name, request }) => {
    const { kind, deliver_to } = request;
    const policy = policyFor(settings, kind);
    const isRouted = hasTransport(policy) || settings.dispatch.routes.get(kind) === null;
    const problem = policy?.http === undefined ? null : undeliverable(policy.http, deliver_to);
    const why = isRouted ? problem : `no command is set for kind "${excerpt(kind)}"`;

    if (why === null) return [];
    const path = ["schedules", name];
    return { line: lineOf(path), message: `${settingName(path)} cannot be delivered: ${why}` };
  });
}

/** The kinds that outbox itself enqueues, and what for. */
const BUILT_IN_KINDS: ReadonlyMap<string, string> = new Map([
  [REVIVAL_KIND, "the pings of outbox revive"],
  [ALERT_KIND, "alerts"],
]);

/** Warns about a route that is nearly a built-in kind, unless that kind has a route too. */
function aboutBuiltInKinds({ settings: { dispatch } }: Loaded, lineOf: LineOf): SettingsWarning[] {
  return [...dispatch.routes.keys()].flatMap((kind) => {
    const meant = /^reviv(?:e|al)s?(?:.?pings?)?$/i.test(kind)
      ? REVIVAL_KIND
      : nearest(kind, BUILT_IN_KINDS.keys());
    // `nearest` also matches prefixes, but a short one such as `dead` or `rev` is not a typo.
    if (meant === null || dispatch.routes.has(meant) || kind.length < meant.length / 2) return [];
    const path = ["dispatch", "routes", kind];
    const message = `${settingName(path)} does not apply to ${BUILT_IN_KINDS.get(meant)}; did you mean ${meant}?`;
    return [{ line: lineOf(path), message }];
  });
}

/** Warns of `env` values that seem to expect expansion. Values are secret, so none is shown. */
function aboutEnvironment(loaded: Loaded, lineOf: LineOf): SettingsWarning[] {
  return sectionsOf(loaded).flatMap(([section, route]) =>
    Object.entries(route?.env ?? {}).flatMap(([name, value]) => {
      const path = [...section, "env", name];
      const line = lineOf(path);
      const message = `${settingName(path)} is passed literally: \${VAR}, $VAR and ~ are not expanded in env; write the full value`;
      return line !== null && /\$[{(]|(?:^|\W)\$[A-Za-z_]|(?:^|:)~\//.test(value)
        ? [{ line, message }]
        : [];
    }),
  );
}

/** Warns about a `database` key that is indented into a mapping where any key is valid. */
function aboutIndentation(lineOf: LineOf): SettingsWarning[] {
  if (lineOf(["database"]) !== null) return [];
  return [["sources"], ["dispatch", "env"]].flatMap((section) => {
    const line = lineOf([...section, "database"]);
    const message = `${settingName(section)}.database does not set the main database; to set that, remove the indentation`;
    return line === null ? [] : [{ line, message }];
  });
}

function aboutTemplates(loaded: Loaded, lineOf: LineOf): SettingsWarning[] {
  return sectionsOf(loaded).flatMap(([section, route]) => {
    const path = [...section, "notify_template"];
    const template = route?.notify_template;
    const line = lineOf(path);
    // A route without a template uses that of `dispatch`, which gets its own warnings.
    if (line === null || template === undefined) return [];
    const warnings = [aboutOptions, aboutSecrecy, aboutPaths].flatMap((about) => about(template));
    return warnings.map((message) => ({ line, message: `${settingName(path)} ${message}` }));
  });
}

function aboutPaths(template: readonly string[]): string[] {
  const paths = template.flatMap(bracesIn).flatMap(([text]) => (fieldOf(text)?.keys ? text : []));
  return [...new Set(paths)].map(
    (path) => `passes ${path} literally, because only HTTP routes replace it; use stdin: body`,
  );
}

/** Routes and destinations share settings, so each warning is returned once. */
function aboutEndpoints({ settings }: Loaded, lineOf: LineOf): SettingsWarning[] {
  const all = endpointsOf(settings)
    .flatMap(({ warnings }) => warnings)
    .map(({ path, message }) => [`${settingName(path)} ${message}`, lineOf(path)] as const);
  return Array.from(new Map(all), ([message, line]) => ({ line, message }));
}

/**
 * Warns of a `max_text` that has no effect. One that the destinations of `http.to` inherit has an
 * effect if any of them sends `{text}`.
 */
function aboutTextLimits(loaded: Loaded, lineOf: LineOf): SettingsWarning[] {
  return sectionsOf(loaded).flatMap(([section, route]) => {
    const found = new Map<string, SettingsWarning | null>();
    for (const [name, endpoint] of route?.http ?? []) {
      const path = [["to", name ?? ""], []]
        .map((own) => [...section, "http", ...own, "max_text"])
        .find((each) => lineOf(each) !== null);
      if (path === undefined) continue;
      const message = `${settingName(path)} has no effect, because {text} is not sent; use body: text, or {text} in a value`;
      if (sentFields(endpoint).some(isText)) found.set(message, null);
      else if (!found.has(message)) found.set(message, { line: lineOf(path), message });
    }
    return [...found.values()].filter((each) => each !== null);
  });
}

/** Placeholders whose values may begin with `-`. The others are JSON, hex digits or numbers. */
const MAY_LOOK_LIKE_OPTION: readonly (Placeholder | null)[] = [
  "deliver_to",
  "kind",
  "text",
  "title",
  "slack_summary",
  "dedup_key",
  "correlation_id",
];

/** Warns where the command could take a value for an option, or `--` for a value. */
function aboutOptions(template: readonly string[]): string[] {
  const warnings: string[] = [];
  const names = placeholdersIn(template);
  const end = endOfOptions(template);
  const open = names.filter(
    (name, at) => at < end && MAY_LOOK_LIKE_OPTION.includes(name) && !takesNext(template[at - 1]),
  );
  if (open.length > 0)
    warnings.push(
      `has {${open.join("} and {")}} without a preceding --, so a value that starts with - could be parsed as an option`,
    );
  const option = template[end - 1];
  if (template[end] === "--" && names[end + 1] != null && end > 1 && takesNext(option))
    warnings.push(
      `has -- between ${option} and {${names[end + 1]}}: if ${option} takes a value, remove the --`,
    );
  return warnings;
}

/** How a command can get a value without an argument that every user of the machine can see. */
const HIDDEN: Partial<Record<Placeholder, string>> = {
  payload: "remove it and read the envelope from stdin",
  body: "remove it and use stdin: body",
  text: "remove it and use stdin: text",
  ack_token: "remove it and read OUTBOX_ACK_TOKEN from the environment",
};

function aboutSecrecy(template: readonly string[]): string[] {
  return [...new Set(placeholdersIn(template))].flatMap((name) => {
    const instead = name === null ? undefined : HIDDEN[name];
    return instead === undefined
      ? []
      : `shows {${name}} to other users in the process list; ${instead}`;
  });
}

/**
 * Returns the index from which the program takes no options any more: at `--`, or after the script
 * of `sh -c`.
 */
function endOfOptions(template: readonly string[]): number {
  const isScript =
    /(^|\/)(ba|da|k|z)?sh$/.test(template[0] ?? "") && /^-[a-z]*c$/.test(template[1] ?? "");
  const end = isScript ? 3 : template.indexOf("--", 1);
  return end === -1 ? template.length : end;
}

/**
 * Whether an element may be an option that takes the next element as its value. `-t` and `--url`
 * may be one, `--url=x` not.
 */
function takesNext(element: string | undefined): boolean {
  return /^-[^=]+$/.test(element ?? "") && element !== "--";
}
