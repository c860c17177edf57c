/** Finds the user's agents that run outside a tmux server, where nothing wakes them. */
import { tryStats } from "../../platform/files.ts";
import { terminalProcesses, userOf } from "../../platform/linux.ts";
import { terminalState } from "../../platform/terminal.ts";
import { agentNamed } from "../screen/agents.ts";
import { agentIn } from "./agent_process.ts";
import { nullIfRefused, type Tmux } from "./client.ts";
import { listPanes } from "./pane_list.ts";
import { descendants } from "./receiver.ts";

export interface OutsideAgent {
  readonly agent: string;
  readonly pid: string;
}

/**
 * Returns only agents that could be watched. An interactive one reads single keys, unlike
 * `claude -p` or `codex exec`.
 * @throws OutboxError `no`
 */
export async function agentsOutside(tmux: Tmux, uid: number): Promise<OutsideAgent[]> {
  const panes = new Set((await listPanes(tmux, [])).map(({ terminal }) => terminal));
  const inProc = terminalProcesses();
  const all = inProc.length > 0 ? inProc : ((await tmux.listedByPs().catch(nullIfRefused)) ?? []);

  const inPanes = all.filter(({ terminal }) => panes.has(terminal));
  const inside = [...inPanes, ...descendants(all, inPanes)].map(({ terminal }) => terminal);
  const terminals = new Set(all.map(({ terminal }) => terminal)).difference(
    new Set(["", ...inside]),
  );

  const found = [...terminals].flatMap((terminal) => {
    const { pid = "", program } = agentIn(all, terminal) ?? {};
    const agent = agentNamed(program);
    if (agent?.transcript === undefined || terminalState(terminal)?.isLineMode !== false) return [];
    return (userOf(pid) ?? tryStats(terminal)?.uid) === uid ? { agent: agent.name, pid } : [];
  });

  // A wrapper and its agent have a terminal each, so the same agent may have been found twice.
  return [...new Map(found.map((each) => [each.pid, each])).values()];
}
