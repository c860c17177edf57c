/** Collects the facts that explain a message: active runners, missing commands and holds. */
import { circuitKey } from "../../core/circuit_key.ts";
import { uptimeOf } from "../../core/clock.ts";
import type { Naming } from "../../core/ref.ts";
import { isForHandler, kindsWith, type Reservations } from "../../core/reservation.ts";
import { isConnectionUrl, quoted } from "../../core/text.ts";
import type { View } from "../../diagnostics/causes.ts";
import {
  activeRunners,
  type Deliverer,
  delivererOf,
  type Runners,
} from "../../diagnostics/deliverer.ts";
import type { ExplainContext, Explainable } from "../../diagnostics/explain_context.ts";
import { isOverdue } from "../../diagnostics/waiting_cause.ts";
import type { ExplainableGroup } from "../../diagnostics/problems.ts";
import { users } from "../../platform/files.ts";
import { parseHolder, standingOf } from "../../platform/host.ts";
import { nameOf } from "../../platform/users.ts";
import { readSettings } from "../../settings/load.ts";
import { settingFor } from "../../settings/overrides.ts";
import { hasOwnTransport, type SettingsReadResult } from "../../settings/settings.ts";
import { runnersFor } from "../../store/runners.ts";
import type { Store } from "../../store/store.ts";
import type { CommandFaults } from "./command_faults.ts";
import { type Context, pathFrom } from "../context.ts";

/** What a command needs to inspect any of its databases, such as the settings. */
export interface Inspector {
  readonly context: Context;
  /** Reads the settings at the first call, and keeps them. */
  readonly reading: () => Promise<SettingsReadResult>;
  readonly view: Omit<View, "naming" | "now">;
  readonly standingOf: ExplainContext["standingOf"];
}

/** @param known the settings, if the caller has read them already */
export function createInspector(context: Context, known?: SettingsReadResult): Inspector {
  const { config } = context;
  let reading: Promise<SettingsReadResult> | undefined;
  return {
    context,
    standingOf,
    reading: async () => known ?? (reading ??= readSettings(context)),
    view: {
      zone: context.zone,
      configFlag: config === undefined ? "" : ` --config ${quoted(pathFrom(context, config))}`,
      personOf,
      shown: (deliverTo) => deliverTo,
      service: process.platform === "darwin" ? "launchd" : "systemd",
    },
  };
}

/** @example personOf("uid 1002") === "mira" */
export function personOf(actor: string): string {
  const [, web, uid] = /^(web )?uid (\d+)$/.exec(actor) ?? [];
  if (uid === undefined) return actor;
  return `${nameOf(Number(uid), users())}${web === undefined ? "" : " (web)"}`;
}

export interface Surroundings {
  readonly view: View;
  readonly runners: Runners;
  readonly deliverer: Deliverer;
  /** All runners that are active, or that cron starts on time. */
  readonly active: readonly Deliverer[];
  /** Who delivers the messages that are not reserved for a handler. */
  readonly configured: Deliverer;
  readonly reservations: Reservations;
  readonly faults: CommandFaults;
  /** Reads what delays these messages. With all `groups`, that includes higher priorities. */
  readonly explainContextFor: (
    rows: readonly Explainable[],
    groups?: readonly ExplainableGroup[],
  ) => Promise<ExplainContext>;
}

/**
 * Collects the surroundings in one database.
 * @param known who delivers, if the caller knows it without the database
 */
export async function inspectSource(
  store: Store,
  naming: Naming,
  inspector: Inspector,
  known?: Deliverer,
): Promise<Surroundings> {
  const { context } = inspector;
  const view = { ...inspector.view, naming, now: await store.now() };
  const runners = await store.runners();

  const uptime = uptimeOf(context.clock);
  const processes = { standingOf: inspector.standingOf, parseHolder, uptime };
  const among = (some: Runners): Deliverer => delivererOf(some, view.now, processes);
  const configured = runnersFor(null, runners);
  const deliverer = known ?? among(configured);
  const reservations = await store.reservations();
  const reserved = [...reservations.keys()];
  const workers = new Map(reserved.map((kind) => [kind, among(runnersFor(kind, runners))]));

  // Loaded only here, because a list of ended messages does not need it.
  const { commandFaults, NO_FAULTS, reportedFaults } = await import("./command_faults.ts");
  // Other hosts have settings and commands of their own, which cannot be checked from here.
  const isElsewhere =
    known === undefined && isConnectionUrl(store.path) && runsElsewhere(deliverer, configured);
  const isRanked = [deliverer, ...workers.values()].some((each) => each.priorities !== undefined);
  const reading = await inspector.reading();
  const { settings } = reading;
  let found = NO_FAULTS;
  if (!isElsewhere) {
    const reported = await reportedFaults(store, reading, deliverer, context);
    found = commandFaults(reading, deliverer, context, view, reported);
  }

  const { faultOf, groups: grouping } = exceptReserved(reservations, found);
  const workedKinds = reserved.filter((kind) => workers.get(kind)?.is !== "none");
  const presence = { workedKinds, lacksRunner: deliverer.is === "none" };
  const faults: CommandFaults = { faultOf, groups: { ...grouping, ...presence, isRanked } };
  const { isDefaultRouteFaulty, soundKinds, delegatedKinds = [] } = faults.groups;
  const common = {
    ...view,
    deliverer,
    workers,
    reservations,
    canSend: !isDefaultRouteFaulty || soundKinds.length > 0,
    standingOf: inspector.standingOf,
    faultOf,
    timeoutSettingOf: (kind: string) => settingFor(settings, kind, "timeout"),
    hasOwnCircuit: (kind: string) => hasOwnTransport(settings.dispatch.routes.get(kind)),
  };

  // A dead worker that is still on record must be reported, whatever else attempts its kinds. A
  // drain confirms its kinds, so the attempts of an assumed one come from elsewhere.
  const workerless = kindsWith(reservations, "confirmed").filter(
    (kind) => runnersFor(kind, runners).running.length === 0,
  );
  let drainedAt: ReadonlyMap<string, number> | undefined;

  const explainContextFor: Surroundings["explainContextFor"] = async (rows, groups = []) => {
    const { holds, firsts, destinations, apart, behindOlder, withdrawn, isBusy } =
      await store.blockers(rows);
    const overdue = [...rows, ...firsts].filter((row) => isOverdue(row, view.now));
    const isAsked =
      delegatedKinds.length + reserved.length > 0 ||
      (groups.length > 0 && (isRanked || overdue.length > 0));

    if (workerless.length > 0) drainedAt ??= await store.drainedAt(workerless);

    return {
      ...common,
      ...(drainedAt && { drainedAt }),
      isBusy,
      claimed: isBusy && isAsked ? await liveClaims(store, view.now) : [],
      waiting: groups.map(({ first }) => first),
      ...(overdue.length > 0 && {
        unblockedAt: await store.unblockedAt(overdue.map(({ seq }) => seq)),
      }),
      holds: new Map(holds.map((hold) => [hold.id, hold])),
      firsts: new Map(firsts.map((row) => [row.seq, row])),
      apart: new Map(apart.map((each) => [each.seq, each])),
      behindOlder: new Map(behindOlder.map(({ seq, running }) => [seq, running])),
      withdrawn: new Map(withdrawn.map(({ seq, how }) => [seq, how])),
      destinations: new Map(
        destinations.map((each) => [circuitKey(each.deliver_to, each.route), each]),
      ),
    };
  };

  const who = { deliverer: known ?? among(runners), configured: deliverer, reservations };
  const active = activeRunners(runners, view.now, processes);
  return { view, runners, active, ...who, faults, explainContextFor };
}

/** Removes the faults of the messages that belong to handlers, because those need no command. */
function exceptReserved(reserved: Reservations, { faultOf, groups }: CommandFaults): CommandFaults {
  const kinds = kindsWith(reserved, "confirmed");
  return {
    faultOf: (kind, deliver_to) =>
      isForHandler(reserved, { kind, deliver_to }) ? null : faultOf(kind, deliver_to),
    groups: {
      ...groups,
      faultyKinds: groups.faultyKinds.filter((kind) => !kinds.includes(kind)),
      delegatedKinds: [...(groups.delegatedKinds ?? []), ...kinds],
      assumedKinds: kindsWith(reserved, "assumed"),
    },
  };
}

export async function liveClaims(store: Store, now: number): Promise<Explainable[]> {
  const selection = { status: ["delivering"] } as const;
  const rows = await store.list({ selection, limit: 0, oldestFirst: false, after: null });
  return rows.filter((row) => row.next_attempt_at > now);
}

/** Whether the runner that delivers, or did so last, is on another host. */
function runsElsewhere({ is }: Deliverer, { running, ended, once }: Runners): boolean {
  const entries = { running, cron: [once?.latest], none: [...running, ended, once?.latest] }[is];
  const standings = new Set(
    entries.flatMap((entry) => (entry == null ? [] : standingOf(entry.holder))),
  );
  return standings.has("unknown") && !standings.has("alive");
}

/** Returns what explains these messages. If nothing delayed them, it reads only the time. */
export async function surroundingsOf(
  rows: readonly Explainable[],
  store: Store,
  naming: Naming,
  inspector: Inspector,
): Promise<ExplainContext> {
  const isOpen = ({ status }: Explainable): boolean => ["pending", "delivering"].includes(status);
  if (rows.some((row) => isOpen(row) || row.open_until !== null)) {
    const { explainContextFor, faults } = await inspectSource(store, naming, inspector);
    // Priorities are compared only for a single message. A list is read in many parts, and each
    // part would have to read all waiting groups again.
    const isCompared = faults.groups.isRanked === true && rows.length === 1;
    return explainContextFor(rows, isCompared ? await store.waitingGroups(faults.groups) : []);
  }

  return {
    ...inspector.view,
    naming,
    now: await store.now(),
    deliverer: { is: "none", last: null, path: null },
    canSend: true,
    isBusy: false,
    standingOf,
    faultOf: () => null,
    holds: new Map(),
    firsts: new Map(),
    destinations: new Map(),
  };
}
