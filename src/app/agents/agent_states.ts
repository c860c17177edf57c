/** Lists the watched agents with their next pings, and changes nothing. */
import type { Dispatch } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText } from "../../core/format.ts";
import type { Settings } from "../../settings/settings.ts";
import { agentNamed } from "../../transport/screen/agents.ts";
import type { Activity } from "../../transport/screen/conversation.ts";
import type { Context } from "../context.ts";
import { databaseOf } from "../database/databases.ts";
import { openOptions, withStore } from "../database/open.ts";
import { checksumOf } from "./pings.ts";
import { asUnderCron } from "./route.ts";
import { stepFor } from "./steps.ts";
import { timingFor } from "./timing.ts";
import { inEachDatabase, lookAtPanes, type Watched } from "./watch.ts";

export interface AgentState {
  /** Such as `work:0.1`. */
  readonly pane: string;
  readonly agent: string;
  /** `cancelled`: it is limited, but the user has cancelled its ping. */
  readonly state: "no_limit" | "limited" | "cancelled";
  /** Epoch seconds. The next run may still have to enqueue that ping. */
  readonly next_ping_at: number | null;
  readonly activity: Activity;
  /** The first line of the error at which it has stopped. */
  readonly error: string | null;
}

/** Returns the reason instead if the panes cannot be read. */
export async function agentStates(
  context: Context,
  settings: Settings,
): Promise<AgentState[] | string> {
  const panes = await lookAtPanes(asUnderCron(context), settings).catch(errorText);
  if (typeof panes === "string") return panes;
  const agents = panes.filter(({ agent }) => agent !== null);
  const pinged = agents.filter(({ latest }) => latest !== null);
  const states = new Map<Watched, AgentState>();
  await inEachDatabase(context, settings, pinged, (database, group) =>
    withStore({ ...openOptions(database, context), readOnly: true }, context, async (store) => {
      for (const pane of group) {
        const found = pane.latest && (await store.find({ id: pane.latest.id }));
        states.set(pane, stateOf(context, pane, found?.row, checksumOf(database)));
      }
    }),
  ).catch((error: unknown) => {
    if (!(error instanceof OutboxError)) throw error; // `status` reports the database itself
  });
  const main = checksumOf(databaseOf(context, settings));
  return agents.map((pane) => states.get(pane) ?? stateOf(context, pane, undefined, main));
}

function stateOf(
  context: Context,
  pane: Watched,
  row: Dispatch | undefined,
  database: string,
): AgentState {
  const timing = timingFor(context, pane.agent);
  const { withdraws, ends, ping, elsewhereAt } = stepFor(timing, pane, row, database);
  const isPending = row?.status === "pending" && withdraws === undefined;
  const runningAt = row?.status === "delivering" ? row.updated_at : null;
  const next_ping_at = ping?.dueAt ?? elsewhereAt ?? (isPending ? row.next_attempt_at : runningAt);
  const isLimited = next_ping_at !== null || pane.seen?.conversation.notice !== undefined;
  return {
    pane: pane.name,
    agent: agentNamed(pane.agent?.program)?.name ?? "",
    state: ends === "cancelled" ? ends : isLimited ? "limited" : "no_limit",
    next_ping_at,
    activity: pane.seen?.conversation.activity ?? "unknown",
    error: pane.seen?.conversation.error ?? null,
  };
}
