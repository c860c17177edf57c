/** Checks that the commands in the settings exist, and that no other user can change them. */
import { ALERT_KIND } from "../../core/alert.ts";
import { undeliverable } from "../../core/http.ts";
import { isConnectionUrl, quoted } from "../../core/text.ts";
import { filesBy } from "../../platform/files.ts";
import { exposureOf, follow, trustingAdmins } from "../../platform/trust.ts";
import type { SettingsWarning } from "../../settings/advice.ts";
import { homeOf, isVisible } from "../../settings/file.ts";
import type { SettingsWithLines } from "../../settings/mistakes.ts";
import {
  type SettingsLookup,
  hasTransport,
  type Key,
  placeholderMistakesOf,
  policyFor,
  type RoutePolicy,
  type Settings,
} from "../../settings/settings.ts";
import { settingName } from "../../settings/validators.ts";
import { readableByOthers } from "../../store/sqlite/file/site.ts";
import { lookUp } from "../../transport/command/look_up.ts";
import { checkEndpoints } from "./configured_endpoints.ts";
import type { HostProcess } from "../context.ts";

export interface CommandAdvice {
  /** Wrong placeholders. They are errors in the file, although each stops only its own route. */
  readonly mistakes: readonly SettingsWarning[];
  /** Commands that are missing or cannot start. Their messages cannot be sent. */
  readonly missing: readonly SettingsWarning[];
  readonly warnings: readonly SettingsWarning[];
}

/** A route's command, as a runner finds it. */
export interface FoundCommand {
  /** The route's place in the settings, which ends in its kind unless it is the default route. */
  readonly route: readonly Key[];
  readonly argv: readonly string[];
  /** The path of the program, and that of its script if it is an interpreter. */
  readonly files: readonly string[];
}

/** Returns a feature's own warnings about a command. */
export type CommandCheck = (command: FoundCommand, host: SettingsLookup) => readonly string[];

/**
 * Returns a warning for each database or password that other users can read. No command refuses
 * such a database, because the database of another program is often readable.
 */
export function readableDatabases(
  { settings, file, lineOf }: SettingsWithLines,
  host: HostProcess,
): readonly SettingsWarning[] {
  return [...settings.sources].flatMap(([name, path]) => {
    const line = lineOf(name === "default" ? ["database"] : ["sources", name]);
    const warning = (what: string, holder: string, owner: number): readonly SettingsWarning[] => {
      const files = readableByOthers(holder, owner).map((each) => quoted(each.path));
      const message = `other users can read ${what}; restrict access with chmod go-r ${files.join(" ")}`;
      return files.length === 0 ? [] : [{ line, message }];
    };

    if (!isConnectionUrl(path))
      return warning(`the messages and acknowledgement tokens in ${path}`, path, host.uid);
    if (file === null || settings.passwords?.has(path) !== true) return [];
    return warning(`the password for ${path}`, file, filesBy().facts(file)?.uid ?? host.uid);
  });
}

/**
 * Looks for each command and secret as a runner does. A problem that several routes share is
 * reported once.
 */
export function checkCommands(
  explained: SettingsWithLines,
  host: HostProcess & SettingsLookup,
  moreWarnings: CommandCheck = () => [],
): CommandAdvice {
  const { settings, lineOf } = explained;
  const policies = [...policiesOf(settings)];
  if (!policies.some(([, policy]) => hasTransport(policy))) {
    const message = "dispatch.notify_template is not set, so nothing can be delivered";
    return { mistakes: [], missing: [{ line: null, message }], warnings: [] };
  }

  const missing = new Map<string, SettingsWarning>();
  const warnings = new Map<string, SettingsWarning>();
  for (const [path, { notify_template: argv = [], env }] of policies) {
    const [program] = argv;
    if (program === undefined) continue;

    // A route without its own command may have its own PATH, in `env`.
    const template = [...path, "notify_template"];
    const line = lineOf(template) ?? lineOf([...path, "env"]) ?? lineOf(path);
    const add = (advice: Map<string, SettingsWarning>, text: string): void => {
      if (!advice.has(text))
        advice.set(text, { line, message: `${settingName(template)}: ${text}` });
    };

    const script = relativeScript(argv, homeOf(host.env));
    if (script !== undefined) {
      const reason = /^[~$]/.test(script)
        ? "~ and variables are not expanded in arguments"
        : "commands run in the home directory";
      add(warnings, `${script} will not be found, because ${reason}; use an absolute path`);
    }

    const found = lookUp(program, { ...host.env, ...env });
    if (found.kind === "fault") {
      add(missing, found.error);
      continue;
    }

    const files = [found.path, ...scriptsOf(argv)];
    for (const text of files.flatMap((file) => fileWarnings(file, true, host))) add(warnings, text);
    for (const text of moreWarnings({ route: path, argv, files }, host)) add(warnings, text);
  }

  const http = checkEndpoints(explained, (file, isPublic) => fileWarnings(file, isPublic, host));
  const alerts = alertsProblem(settings);
  return {
    mistakes: placeholderMistakesOf(settings).map(({ path, message }) => ({
      line: lineOf(path),
      message,
    })),
    missing: [
      ...missing.values(),
      ...http.missing,
      ...(alerts === null ? [] : [{ line: lineOf(["alerts", "to"]), message: alerts }]),
    ],
    warnings: [...warnings.values(), ...http.warnings],
  };
}

function fileWarnings(file: string, isPublic: boolean, { uid }: HostProcess): readonly string[] {
  const exposure = exposureText(file, uid);
  if (exposure !== null) return [`other users can modify ${file}, because ${exposure}`];
  return isPublic || readableByOthers(file, uid).length === 0
    ? []
    : [`other users can read a secret; restrict access with chmod go-r ${quoted(file)}`];
}

/**
 * Returns a problem if alerts are on and no command can send them. If other runners send the kind,
 * they have the command.
 */
function alertsProblem(settings: Settings): string | null {
  const isLeft = settings.dispatch.routes.get(ALERT_KIND) === null;
  const policy = policyFor(settings, ALERT_KIND);
  const { to } = settings.alerts;
  if (to === undefined || isLeft) return null;
  const problem = policy?.http === undefined ? null : undeliverable(policy.http, to);
  if (problem !== null) return `alerts.to: ${problem}, so alerts cannot be delivered`;
  return hasTransport(policy)
    ? null
    : `alerts.to: no command is set for kind ${ALERT_KIND}, so alerts cannot be delivered`;
}

const INTERPRETER = /(?:^|\/)(?:(?:ba|da|k|z)?sh|python[\d.]*|perl|ruby|node|bun|deno|php)$/;

/** Programs that run a script or start an interpreter, besides the interpreters themselves. */
const LAUNCHER =
  /(?:^|\/)(?:env|npx|bunx|tsx|ts-node|nodejs|uv|java|lua|fish|pwsh|osascript|Rscript|timeout|nice)$/;
const SCRIPT =
  /^(?:\.{1,2}|~|\$\{?\w+\}?)\/|^[^-].*\.(?:[cm]?[jt]sx?|py|rb|pl|php|\w*sh|jar|lua|ps1|scpt|R)$/;

/** Returns a script with a relative path that does not exist in the command's working directory. */
function relativeScript(
  [program = "", ...rest]: readonly string[],
  home: string,
): string | undefined {
  const isInterpreter = INTERPRETER.test(program);
  if (!isInterpreter && !LAUNCHER.test(program)) return undefined;

  // After these options comes inline code or a module name. In a shell, -e means something else.
  const inline = program.endsWith("sh") ? /^-[a-z]*c$/ : /^(?:-[a-z]*[cemp]|--eval|eval)$/;
  const script = rest.find(
    (word, at) =>
      inline.test(word) ||
      word.startsWith("/") ||
      SCRIPT.test(word) ||
      (at === 0 && isInterpreter && !/^-|^(?:run|x|task)$/.test(word)),
  );

  if (script === undefined || inline.test(script) || /^\/|[:=]/.test(script)) return undefined;
  return isVisible(`${home}/${script}`) ? undefined : script;
}

/**
 * Returns the script that an interpreter runs. Whoever can change the script can change the
 * command.
 * @example scriptsOf(["sh", "/home/mira/bin/notify"]) // ["/home/mira/bin/notify"]
 */
function scriptsOf([program = "", script = ""]: readonly string[]): readonly string[] {
  return INTERPRETER.test(program) && script.startsWith("/") ? [script] : [];
}

/** Yields the policies of all kinds that this runner sends, each with its place in the settings. */
function* policiesOf({ dispatch }: Settings): Generator<[path: Key[], policy: RoutePolicy]> {
  yield [["dispatch"], dispatch.default];
  for (const [kind, policy] of dispatch.routes)
    if (policy !== null) yield [["dispatch", "routes", kind], policy];
}

/**
 * Returns how a user other than root and this one could replace the program. Null if nobody could.
 */
function exposureText(path: string, uid: number): string | null {
  const exposure = exposureOf(follow(path, uid, trustingAdmins(filesBy())));
  switch (exposure?.by) {
    case undefined:
      return null;
    case "link":
      return `they can replace the symlink ${exposure.path}`;
    case "owner":
      return `${exposure.path} belongs to another user (uid ${exposure.facts.uid})`;
    case "mode":
      return `they can write to ${exposure.path}`;
    default:
      return exposure satisfies never;
  }
}
