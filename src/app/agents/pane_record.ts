/** Reads and writes the record in which a pane names its latest ping. 0.8.0 has the same format. */
import { parseOrText } from "../../core/json.ts";
import type { Limit } from "../../core/revival.ts";
import type { Tmux } from "../../transport/tmux/client.ts";
import { type ListedPane, listPanes } from "../../transport/tmux/pane_list.ts";

/** The pane option that has a `Latest`, as JSON. It ends with its pane, and survives a rename. */
const OPTION = "@outbox-ping";

/** The latest ping for a limit in a pane. */
export interface Latest {
  readonly id: string;
  readonly key: string;
  /** A checksum of the path of its database. */
  readonly database: string;
  readonly dueAt: number;
  readonly limit: Limit;
  /** `cancelled` by the user, or `over` because the agent has gone on. */
  readonly ended?: "cancelled" | "over";
}

function parse(option: string): Latest | null {
  const latest = Object(parseOrText(option)) as Partial<Latest>;
  return latest.id === undefined || latest.limit === undefined ? null : (latest as Latest);
}

export function isOpen(latest: Latest | null): latest is Latest {
  return latest !== null && latest.ended !== "over";
}

type Place = Pick<ListedPane, "tmux" | "id">;

export interface RecordedPane extends ListedPane {
  readonly latest: Latest | null;
}

/** @throws OutboxError `no` */
export async function recordedPanes(
  tmux: Tmux,
  sessions?: readonly string[],
): Promise<RecordedPane[]> {
  const panes = await listPanes(tmux, OPTION, sessions);
  return panes.map((pane) => ({ ...pane, latest: parse(pane.option) }));
}

export async function latestIn({ tmux, id }: Place): Promise<Latest | null> {
  return parse(await tmux.format(id, `#{${OPTION}}`));
}

export function recordPing({ tmux, id }: Place, latest: Latest): Promise<void> {
  return tmux.set(id, OPTION, JSON.stringify(latest));
}

export async function recordEnd(
  pane: Place,
  latest: Latest,
  ended: NonNullable<Latest["ended"]>,
): Promise<void> {
  if (latest.ended !== ended) await recordPing(pane, { ...latest, ended });
}
