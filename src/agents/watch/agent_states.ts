/** Lists the watched agents with their next pings and problems, and changes nothing. */
import type { StrandedAgent } from "../alerts.ts";
import type { Dispatch } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import type { Settings } from "../../settings/settings.ts";
import type { MessageWithHistory } from "../../store/view.ts";
import { agentNamed } from "../screen/agents.ts";
import type { Activity } from "../screen/conversation.ts";
import { Tmux } from "../tmux/client.ts";
import { agentsOutside, type OutsideAgent } from "../tmux/outside.ts";
import type { Context } from "../../app/context.ts";
import { databaseOf } from "../../app/database/databases.ts";
import { openOptions, withStore } from "../../app/database/open.ts";
import { isOpen } from "./pane_record.ts";
import { checksumOf } from "./pings.ts";
import { asUnderCron, routeEnv } from "./route.ts";
import { stalledAgent } from "./stalled_panes.ts";
import { type WatcherStep, stepFor } from "./steps.ts";
import { findingFor } from "./stranded.ts";
import { withOutcome } from "./taken.ts";
import { timingFor } from "./timing.ts";
import { failedLooks } from "./unwatched.ts";
import { inEachDatabase, lookAtPanes, type Watched } from "./watch.ts";

export interface AgentState {
  /** Such as `work:0.1`. */
  readonly pane: string;
  readonly agent: string;
  /**
   * `limited`: the agent shows a limit notice or has a ping coming, perhaps for a transient error.
   * `cancelled`: it has stopped, but the user has cancelled its ping.
   */
  readonly state: "no_limit" | "limited" | "cancelled";
  /** Epoch seconds. The next run may still have to enqueue that ping. */
  readonly next_ping_at: number | null;
  readonly activity: Activity;
  /** The first line of the error at which it has stopped. */
  readonly error: string | null;
  /** For how long its activity and output have not changed; null without `run.watch_alerts`. */
  readonly unchanged_seconds: number | null;
  /** When it last took a ping, and whether it then answered; null if that has not been seen. */
  readonly last_woken_at: number | null;
  readonly answered: boolean | null;
}

export interface AgentReport {
  readonly agents: readonly AgentState[];
  /** The label of each pane by its name. It is for people, so the JSON of an agent lacks it. */
  readonly paneLabels: ReadonlyMap<string, string>;
  readonly stranded: readonly StrandedAgent[];
  readonly outside: readonly OutsideAgent[];
  readonly watchesErrors: boolean;
  readonly hasAlerts: boolean;
}

/** If the panes cannot be read, returns the reason instead of a report. */
export async function agentReport(
  context: Context,
  settings: Settings,
): Promise<AgentReport | string> {
  const underCron = asUnderCron(context);
  const looked = await Promise.all([
    lookAtPanes(underCron, settings),
    routeEnv(underCron.env, settings).then((env) => agentsOutside(new Tmux(env), context.uid)),
  ]).catch(errorText);
  if (typeof looked === "string") return looked;

  // The runner's look can fail although ours worked: it may have another PATH, and so another tmux.
  const failed = await failedLooks(context, settings);
  if (failed !== null) return `the runner's latest look failed: ${failed.error}`;

  const [panes, outside] = looked;
  const pings = new Map<
    Watched,
    { readonly found: MessageWithHistory | null; readonly database: string }
  >();
  const pinged = panes.filter(({ agent, latest }) => latest !== null && (agent || isOpen(latest)));
  await inEachDatabase(context, settings, pinged, (database, group) =>
    withStore({ ...openOptions(database, context), readOnly: true }, context, async (store) => {
      for (const pane of group) {
        const found = pane.latest && (await store.find({ id: pane.latest.id }));
        pings.set(pane, { found, database: checksumOf(database) });
      }
    }),
  ).catch((error: unknown) => {
    if (!(error instanceof OutboxError)) throw error; // `status` reports the database itself
  });

  const none = { found: null, database: checksumOf(databaseOf(context, settings)) };
  const watchesErrors = settings.run.watch_errors === true;
  const all = panes.map((pane) => {
    const { found, database } = pings.get(pane) ?? none;
    const timing = timingFor(context, pane.agent);

    // The step is not applied. It lets the report show what the watcher's next look would do.
    const step = stepFor(timing, pane, found?.row, database, watchesErrors);
    const state = pane.agent && stateOf(pane, found?.row, step);
    const { stranded } = findingFor(pane, found, step, timing.now);

    // An agent that has finished may raise an alert, but it is no problem.
    const isIdle = state?.activity === "idle";
    return { state, stranded: stranded ?? (isIdle ? null : stalledAgent(settings, pane)) };
  });

  return {
    agents: all.flatMap(({ state }) => state ?? []),
    paneLabels: new Map(panes.map(({ name, label }) => [name, label])),
    stranded: all.flatMap(({ stranded }) => stranded ?? []),
    outside,
    watchesErrors,
    hasAlerts: settings.alerts.to !== undefined,
  };
}

function stateOf(pane: Watched, row: Dispatch | undefined, step: WatcherStep): AgentState {
  const { withdraws, ends, ping, elsewhereAt, isDeclined } = step;
  const isPending = row?.status === "pending" && withdraws === undefined;
  const runningAt = row?.status === "delivering" ? row.updated_at : null;
  const dueAt = ping?.dueAt ?? elsewhereAt ?? (isPending ? row.next_attempt_at : runningAt);

  const isLimited = dueAt !== null || pane.seen?.conversation.notice !== undefined;
  const taken = pane.seen && withOutcome(pane.taken, pane.seen);
  return {
    pane: pane.name,
    agent: agentNamed(pane.agent?.program)?.name ?? "",
    state: ends === "cancelled" || isDeclined ? "cancelled" : isLimited ? "limited" : "no_limit",
    next_ping_at: isDeclined ? null : dueAt,
    activity: pane.seen?.conversation.activity ?? "unknown",
    error: pane.seen?.conversation.error ?? null,
    unchanged_seconds: pane.current && pane.current.now - pane.current.record.changedAt,
    last_woken_at: taken?.at ?? null,
    answered: taken?.hasAnswered ?? null,
  };
}
