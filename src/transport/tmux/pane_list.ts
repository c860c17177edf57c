/** Lists the panes of a tmux server with the agents in them. */
import { terminalProcesses } from "../../platform/linux.ts";
import { agentIn, type AgentProcess } from "./agent_process.ts";
import type { Tmux } from "./client.ts";

/** Without the bracket, "No such file" would also match a library that tmux lacks. */
const NO_SERVER = /no server running|\(No such file|Connection refused|no current target/;

export interface ListedPane {
  readonly tmux: Tmux;
  /** Such as `%2`. */
  readonly id: string;
  readonly session: string;
  /** Such as `work:0.1`. */
  readonly name: string;
  readonly terminal: string;
  readonly agent: AgentProcess | null;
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
  const format = `#D\t#S\t#{session_group}\t#I.#P\t#{?pane_dead,,#{pane_tty}}${values}`;
  const { output, error } = await tmux.attempt(["list-panes", "-a", "-F", format]);
  if (error !== null && !NO_SERVER.test(error)) throw tmux.failure(`tmux: ${error}`);

  const rows = output
    .split("\n")
    .map((line) => line.split("\t"))
    .filter((row) => row[4] && (sessions?.some((it) => row.slice(1, 3).includes(it)) ?? true));
  if (rows.length === 0) return [];

  const inProc = terminalProcesses();
  const hasProc = inProc.some(({ terminal }) => rows.some((row) => row[4] === terminal));
  const processes = hasProc ? inProc : await tmux.listedByPs();
  return Array.from(Map.groupBy(rows, ([id]) => id).values(), ([first = []]) => {
    const [id = "", session = "", , place, terminal = "", ...own] = first;
    const agent = agentIn(processes, terminal);
    return { tmux, id, session, name: `${session}:${place}`, terminal, agent, options: own };
  });
}
