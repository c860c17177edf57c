/** The rule of `wake --agents-only`: every program that may read the keys must be an agent. */
import { quoted } from "../../core/text.ts";
import type { Process } from "../../platform/linux.ts";
import { terminalState } from "../../platform/terminal.ts";
import { agentNamed } from "../screen/agents.ts";
import { isLauncher, programName, runsAnything } from "./program_names.ts";
import { descendants, ONLY_A_SHELL, SHELL, type Signs } from "./receiver.ts";

export interface AgentsOnly {
  /** The values of --agent. */
  readonly names: readonly string[];
  /** The command to which the user adds --agent in order to allow a program. */
  readonly command: string;
}

export interface AgentCheck {
  /** Whether an agent is in the foreground, even if another program has the keys for now. */
  readonly hasAgent: boolean;
  /** Why nothing may be typed, or null. */
  readonly refusal: string | null;
}

const SCRIPT_EXTENSION = /\.(?:[cm]?[jt]s|py|rb|pl|php|jar)$/;

export function checkAgent(
  all: readonly Process[],
  terminal: string,
  rule: AgentsOnly,
  signs: Signs,
): AgentCheck {
  const front = all.filter((each) => each.terminal === terminal && each.isForeground);
  const readers = front.filter(({ name, hasInput }) => hasInput !== false && name !== "sleep");
  const named = readers.filter((each) => isNamed(programName(each), rule));
  const agents = readers.filter((each) => named.includes(each) || agentNamed(programName(each)));

  const state = terminalState(terminal);
  // A program that relays keys to an inner terminal turns signals off, so that Ctrl+C is a key.
  const isRaw = state?.hasSignals !== true;
  const others = all.filter((each) => each.terminal !== terminal);
  const inner = [...new Set(descendants(all, front).map((each) => each.terminal))]
    .filter((other) => isRaw && other !== terminal && other !== "")
    .map((other) => checkAgent(others, other, rule, signs));
  const hasAgent = agents.length > 0 || inner.some((each) => each.hasAgent);
  const innerRefusals = inner.flatMap(({ refusal }) => refusal ?? []);

  const [agent] = agents;
  if (agent === undefined) {
    // A wrapper or an editor must show that it passes the keys on to the agent's terminal.
    const showsInnerAgent = signs.showsAgent && inner.some(({ refusal }) => refusal === null);
    if (showsInnerAgent) return { hasAgent, refusal: null };
    if (hasAgent && signs.isInTerminalMode) return { hasAgent, refusal: innerRefusals[0] ?? null };
    const stranger = innermostProgram(readers) ?? innermostProgram(front);
    return { hasAgent, refusal: stranger ? unknownText(stranger, rule) : ONLY_A_SHELL };
  }

  const rivals = readers.filter(
    (each) => !agents.includes(each) && mayRead(each, agents, all, signs),
  );
  const rival = innermostProgram(rivals) ?? rivals[0];
  const name = programName(agent);
  if (rival !== undefined)
    return { hasAgent, refusal: `${name} may not get the keys: ${unknownText(rival, rule)}` };

  // Such as `codex exec`. The user's own agents may wait for a line in a way that cannot be seen.
  const isBatchJob = named.length === 0 && state?.isLineMode === true && !state.hasReader;
  if (isBatchJob)
    return { hasAgent, refusal: `${name} is not waiting for input; start it interactively` };

  if (signs.showsAgent) return { hasAgent, refusal: null };

  // An agent may pass the keys on to a tool. If that tool is a shell, `receiverOf` decides.
  return { hasAgent, refusal: innerRefusals.find((refusal) => refusal !== ONLY_A_SHELL) ?? null };
}

function isNamed(program: string, { names }: AgentsOnly): boolean {
  return names.includes(program) || names.includes(program.replace(SCRIPT_EXTENSION, ""));
}

/** Whether a process that shares the foreground with an agent may take the keys from it. */
function mayRead(
  other: Process,
  agents: readonly Process[],
  all: readonly Process[],
  { showsAgent }: Signs,
): boolean {
  if (descendants(all, [other]).some((each) => agents.includes(each))) {
    // A parent may have left the agent in the background, and be showing a prompt of its own.
    const name = programName(other);
    const waits = SHELL.test(name)
      ? other.isWaiting !== false
      : other.isWaiting || isLauncher(name);
    return !waits && !showsAgent;
  }

  // Without /proc, only the screen tells a helper such as an MCP server from a reader.
  return other.hasInput ?? !showsAgent;
}

function innermostProgram(processes: readonly Process[]): Process | undefined {
  const programs = processes.filter(
    (each) => !SHELL.test(programName(each)) && each.name !== "sleep",
  );
  return programs.find(({ pid }) => !programs.some(({ parent }) => parent === pid));
}

function unknownText(stranger: Process, rule: AgentsOnly): string {
  const name = programName(stranger);
  if (agentNamed(name) || isNamed(name, rule)) return `${name} is not reading the terminal`;
  const fix = runsAnything(name)
    ? `if it runs one, start that by its file name and ${allowText("NAME", rule)}`
    : `if it is one, ${allowText(name, rule)}`;
  return `${name} is not a known agent; ${fix}`;
}

function allowText(name: string, { command }: AgentsOnly): string {
  return `allow it with: ${command} --agent ${quoted(name)}`;
}
