/** Lists the panes of a tmux server with the agents in them. */
import { basename } from "node:path";
import { escapeControls, prefix } from "../../core/text.ts";
import { hostEntropy } from "../../platform/host.ts";
import { terminalProcesses } from "../../platform/linux.ts";
import { agentIn, type AgentProcess } from "./agent_process.ts";
import type { Tmux } from "./client.ts";

/** Without the bracket, "No such file" would also match a library that tmux lacks. */
const NO_SERVER = /no server running|\(No such file|Connection refused|no current target/;

/** A client shows all panes of its window, or only the one that is zoomed. */
const CLIENT =
  "client\t#{?window_zoomed_flag,#{pane_id},#{window_id}}\t#{client_created}\t#{client_activity}";

/** How much of a directory's name a label shows (docs/reference/limits.md#agents). */
const DIRECTORY_LENGTH = 40;

export interface ListedPane {
  readonly tmux: Tmux;
  /** Such as `%2`. */
  readonly id: string;
  readonly session: string;
  /** Such as `work:0.1`. */
  readonly name: string;
  /**
   * The name with the last part of the pane's directory, such as `work:0.1 (billing)`. It changes
   * with that directory, so it is only for people.
   */
  readonly label: string;
  readonly terminal: string;
  readonly agent: AgentProcess | null;
  /** Whether tmux itself takes the keys, as in copy mode. */
  readonly isInMode: boolean;
  /** When somebody last typed in a client that shows the pane, in epoch seconds, or else 0. */
  readonly keystroke: number;
  /** The values of the options that were asked for. */
  readonly options: readonly string[];
}

/**
 * Lists each pane once, even if grouped sessions share it. Without a server, the list is empty.
 * @param sessions names of sessions or their groups; by default all
 * @throws OutboxError `no`
 */
export async function listPanes(
  tmux: Tmux,
  options: readonly string[],
  sessions?: readonly string[],
): Promise<ListedPane[]> {
  const values = options.map((option) => `\t#{${option}}`).join("");
  const format = `#D\t#S\t#{session_group}\t#I.#P\t#{?pane_dead,,#{pane_tty}}\t#{window_id}\t#{pane_in_mode}`;
  const words = ["list-panes", "-a", "-F", format + values, ";", "list-clients", "-F", CLIENT];

  // A path may contain tabs and newlines, so the paths come last, each behind a random separator.
  const separator = hostEntropy.id();
  const listPaths = ["list-panes", "-a", "-F", `${separator}#D #{pane_current_path}`];
  const { output, error } = await tmux.attempt([...words, ";", ...listPaths]);
  if (error !== null && !NO_SERVER.test(error)) throw tmux.failure(`tmux: ${error}`);

  const [table = "", ...paths] = output.split(separator);
  const lines = table.split("\n").map((line) => line.split("\t"));
  const clients = lines.filter(([first]) => first === "client");
  const rows = lines.filter(
    (row) => row[4] && (sessions?.some((it) => row.slice(1, 3).includes(it)) ?? true),
  );
  if (rows.length === 0) return [];

  const inProc = terminalProcesses();
  const hasProc = inProc.some(({ terminal }) => rows.some((row) => row[4] === terminal));
  const processes = hasProc ? inProc : await tmux.listedByPs();
  return Array.from(Map.groupBy(rows, ([id]) => id).values(), ([first = []]) => {
    const [id = "", session = "", , place, terminal = "", window = "", modes, ...own] = first;
    const agent = agentIn(processes, terminal);
    const name = `${session}:${place}`;
    const path = paths.find((it) => it.startsWith(`${id} `))?.slice(id.length + 1, -1);
    const label = path ? `${name} (${directoryName(path)})` : name;
    const input = { isInMode: Number(modes) > 0, keystroke: lastKeystroke(clients, [id, window]) };
    return { tmux, id, session, name, label, terminal, agent, ...input, options: own };
  });
}

/** Returns the last part of a path, shortened and safe to print. */
function directoryName(path: string): string {
  const name = basename(path) || path;
  const isLong = name.length > DIRECTORY_LENGTH;
  return escapeControls(isLong ? `${prefix(name, DIRECTORY_LENGTH)}…` : name);
}

/** tmux also counts attaching as activity, but that alone is no typing. */
function lastKeystroke(clients: readonly string[][], targets: readonly string[]): number {
  const times = clients.map(([, shown = "", created, activity]) =>
    targets.includes(shown) && activity !== created ? Number(activity) : 0,
  );
  return Math.max(0, ...times);
}
