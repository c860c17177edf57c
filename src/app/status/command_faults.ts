/**
 * Finds the kinds whose command cannot start. Looks in the PATH of the last runner, with the
 * current settings. Starts nothing.
 */
import { type Cause, type CommandFault, noCommand, type View } from "../../diagnostics/causes.ts";
import { type Deliverer, usesCron } from "../../diagnostics/deliverer.ts";
import { laneKey } from "../../runner/plan.ts";
import { namedFile, userFile } from "../../settings/file.ts";
import {
  blockingMistake,
  endpointsOf,
  policyFor,
  type SettingsReadResult,
} from "../../settings/settings.ts";
import type { Store } from "../../store/store.ts";
import type { GroupOptions } from "../../store/view.ts";
import { find } from "../../transport/command/look_up.ts";
import type { Context } from "../context.ts";

export interface CommandFaults {
  /** Returns why no command can start for a kind; null if one can. */
  readonly faultOf: (kind: string, deliverTo?: string) => Cause | null;
  /** The same for all kinds, as the store needs it. */
  readonly groups: GroupOptions;
}

export const NO_FAULTS: CommandFaults = {
  faultOf: () => null,
  groups: { faultyKinds: [], soundKinds: [], isDefaultRouteFaulty: false },
};

/** Stands for every kind without its own route. No kind has an empty name. */
const ANY_OTHER = "";

/** Errors by route name, and by the `laneKey` of a kind and destination. */
type ReportedFaults = Readonly<Record<"routes" | "lanes", ReadonlyMap<string, string>>>;

const NONE_REPORTED: ReportedFaults = { routes: new Map(), lanes: new Map() };

/**
 * Returns the faults that this runner has reported. Only the runner can check the
 * secrets of an HTTP route, because it has its own variables and file permissions.
 */
export async function reportedFaults(
  store: Store,
  { settings }: SettingsReadResult,
  { path, evidence }: Deliverer,
  context: Context,
): Promise<ReportedFaults> {
  if (path === null || endpointsOf(settings).length === 0) return NONE_REPORTED;

  const file = namedFile(context)?.path ?? userFile(context.env);
  // The runner may know the same file by another name, as through a symlink.
  const name = evidence?.report?.settings ?? JSON.stringify([file, path]);

  const read = async (type: string): Promise<ReadonlyMap<string, string>> => {
    // A topic is `TYPE [FILE,PATH] NAME`. On a shared database, the list also has a host name.
    const prefix = `${type} ${name.slice(0, -1)}`;
    const notices = [...(await store.notices(prefix))];
    return new Map(
      notices.map(([topic, text]) => [topic.slice(topic.indexOf("] ", prefix.length) + 2), text]),
    );
  };
  return { routes: await read("route"), lanes: await read("lane") };
}

/** @param runner commands are looked up in its PATH, or in this shell's if it has none */
export function commandFaults(
  reading: SettingsReadResult,
  runner: Deliverer | null,
  { env }: Pick<Context, "env">,
  view: View,
  reported: ReportedFaults = NONE_REPORTED,
): CommandFaults {
  const { routes, on_config_error } = reading.settings.dispatch;
  // If the settings are wrong, a runner keeps the previous ones, which are unknown here. With
  // `on_config_error: fail`, a missing command fails the attempt, and no message waits for it.
  if (reading.wrong !== null || on_config_error === "fail") return NO_FAULTS;

  const found = new Map<string, Cause | null>();
  const faultOf = (kind: string, deliverTo = ""): Cause | null => {
    const policy = policyFor(reading.settings, kind);
    const mistake = policy && blockingMistake(policy, deliverTo);
    if (mistake) return noCommand({ is: "unstartable", reason: mistake.message }, view);

    const ofLane = httpFault(reported.lanes.get(laneKey({ kind, deliverTo })));
    if (ofLane !== null) return noCommand(ofLane, view);

    const known = found.get(kind);
    if (known !== undefined) return known;
    const fault =
      policy?.http === undefined
        ? faultIn(reading, kind, runner, env)
        : httpFault(reported.routes.get(routes.has(kind) ? kind : ANY_OTHER));
    const cause = fault === null ? null : noCommand(fault, view);
    found.set(kind, cause);
    return cause;
  };

  const kinds = Map.groupBy(routes.keys(), (kind) => faultOf(kind)?.tone);
  const groups = {
    faultyKinds: kinds.get("blocked") ?? [],
    faultyDestinations: [
      ...[...reported.lanes.keys()].map((key) => (JSON.parse(key) as [string, string])[1]),
      ...destinationsWithMistakes(reading),
    ],
    delegatedKinds: kinds.get("waits") ?? [],
    soundKinds: kinds.get(undefined) ?? [],
    isDefaultRouteFaulty: faultOf(ANY_OTHER) !== null,
  };
  return { faultOf, groups };
}

/** Returns the destinations under any `http.to` that a wrong placeholder stops. */
function destinationsWithMistakes({ settings: { dispatch } }: SettingsReadResult): string[] {
  return [dispatch.default, ...dispatch.routes.values()]
    .flatMap((policy) => [...(policy?.http ?? [])])
    .flatMap(([name, { mistakes }]) => (name !== null && mistakes.length > 0 ? name : []));
}

function httpFault(error: string | undefined): CommandFault | null {
  return error === undefined
    ? null
    : { is: "unstartable", reason: `the runner reports that ${error}` };
}

function faultIn(
  { settings, file }: SettingsReadResult,
  kind: string,
  runner: Deliverer | null,
  env: Context["env"],
): CommandFault | null {
  const { routes } = settings.dispatch;
  if (routes.get(kind) === null) return { is: "left to others", kind };
  const policy = policyFor(settings, kind);
  const [program] = policy?.notify_template ?? [];
  if (program === undefined)
    return { is: "unset", kind: routes.size === 0 ? null : kind, hasFile: file !== null };

  const path = runner?.path ?? null;
  const where = { ...env, ...(path === null ? {} : { PATH: path }), ...policy?.env };
  const found = find(program, where);
  if (found.kind === "found") return null;

  const { reason, locked } = found;
  if (locked !== null) return { is: "locked", reason, file: locked };
  if (program.includes("/")) return { is: "missing", reason, looked: null };
  const by = path === null ? "This shell" : "The runner";
  const isOnlyUnderCron =
    runner !== null &&
    usesCron(runner) &&
    find(program, { ...env, ...policy?.env }).kind === "found";
  return { is: "missing", reason, looked: { by, path: where["PATH"] ?? "" }, isOnlyUnderCron };
}
