/** Finds the tmux pane that a seat names, reads it and types into it. It needs tmux 3.2. */
import type { OutboxError } from "../../core/errors.ts";
import { signalRefusal } from "../../platform/host.ts";
import { terminalProcesses } from "../../platform/linux.ts";
import { terminalState } from "../../platform/terminal.ts";
import { boxOf, recognise } from "../screen/agents.ts";
import { hasFramedInput, readAnyProgram } from "../screen/any_program.ts";
import { type Conversation, conversationOn } from "../screen/conversation.ts";
import type { Screen } from "../screen/screen.ts";
import { agentIn, type AgentProcess, processOf } from "./agent_process.ts";
import { type AgentCheck, type AgentsOnly, checkAgent } from "./agents_only.ts";
import { type Env, nullIfRefused, Tmux } from "./client.ts";
import { ONLY_A_SHELL, type Receiver, receiverOf, SHELL } from "./receiver.ts";

/** An agent at one moment. */
export interface AgentScreen {
  readonly pane: string;
  readonly agent: AgentProcess;
  readonly conversation: Conversation;
}

/** A pane at one moment. */
export interface Sight extends Receiver {
  readonly screen: Screen;
  /** A known agent, or else the program in the foreground. */
  readonly agent: AgentProcess | null;
  /** Null without --agents-only. */
  readonly agentCheck: AgentCheck | null;
  /** Whether the cursor is in an input box. */
  readonly isBoxed: boolean;
  /** Whether input is waiting in a terminal; undefined if that cannot be examined. */
  readonly hasUnread: boolean | undefined;
  /** Whether a program is blocked in a read; undefined without /proc, as on macOS. */
  readonly hasReader: boolean | undefined;
}

export class Pane {
  readonly tmux: Tmux;
  readonly id: string;
  private readonly agentsOnly: AgentsOnly | null;

  constructor(tmux: Tmux, id: string, agentsOnly: AgentsOnly | null) {
    this.tmux = tmux;
    this.id = id;
    this.agentsOnly = agentsOnly;
  }

  /** @throws OutboxError `no` */
  static async find(target: string, env: Env, agentsOnly: AgentsOnly | null = null): Promise<Pane> {
    const tmux = new Tmux(env, `tmux ${target}: `);
    const format = "#D\t#P\t#{window_id}\t#I\t#{session_id}\t#{automatic-rename}\t#S\t#W";
    const { output, error } = await tmux.attempt(["list-panes", "-a", "-F", format]);
    const panes = matchingPanes(output, target);
    const why = error === null ? "" : `; ${error}`;
    if (panes.size === 0)
      throw tmux.failure(
        `not found; use an exact session, window or pane (tmux list-panes -a)${why}`,
      );

    const id =
      panes.size === 1 ? [...panes.keys()].join() : await Pane.choose(tmux, panes, agentsOnly);
    return new Pane(tmux, id, agentsOnly);
  }

  /**
   * Chooses among several matching panes. A pane with an agent wins, but without --agents-only that
   * agent needs a profile. Any other program must be the only one, and be waiting for input.
   */
  private static async choose(
    tmux: Tmux,
    panes: ReadonlyMap<string, string>,
    agentsOnly: AgentsOnly | null,
  ): Promise<string> {
    const all = [];
    for (const [id, name] of panes)
      all.push({ id, name, ...(await new Pane(tmux, id, agentsOnly).sight()) });

    const running = all.filter(({ hasProgram, agentCheck }) => hasProgram || agentCheck?.hasAgent);
    const known = running.filter(
      ({ agentCheck, isKnown, screen }) =>
        agentCheck?.hasAgent ?? (isKnown || recognise(screen) !== null),
    );
    if (agentsOnly !== null && known.length === 0) {
      const found = running.map(({ name, refusal }) => `in ${name}, ${refusal}`);
      throw tmux.failure(found.join("; ") || ONLY_A_SHELL);
    }

    const agents = known.length > 0 ? known : running;
    const [only] = agents;
    const names = agents.map(({ name }) => name).join(" ");
    if (agents.length > 1) throw tmux.failure(`several agents match; name one: ${names}`);
    if (only === undefined) throw tmux.failure(ONLY_A_SHELL);

    const showsPrompt = only.isBoxed || readAnyProgram(only.screen, "\0", "").quote !== "";
    if (known.length > 0 || only.hasReader || showsPrompt) return only.id;
    throw tmux.failure(`no agent is waiting for input; if ${names} runs one, name that pane`);
  }

  failure(reason: string): OutboxError {
    return this.tmux.failure(reason);
  }

  /** @throws OutboxError `no` unless an agent would receive the keys */
  async requireAgent(): Promise<Sight> {
    if ((await this.format("#{pane_dead}#{pane_input_off}")) !== "00")
      throw this.failure("the pane accepts no input");
    const sight = await this.sight();
    if (sight.refusal !== null) throw this.failure(sight.refusal);
    return sight;
  }

  /** Returns the program in the pane with its conversation; null if there is none. */
  async see(): Promise<(AgentScreen & Pick<Sight, "screen">) | null> {
    const { agent, screen } = await this.sight();
    return (
      agent && { pane: this.id, agent, screen, conversation: conversationOn(screen, agent.program) }
    );
  }

  format(format: string): Promise<string> {
    return this.tmux.format(this.id, format);
  }

  set(option: string, value: string | null): Promise<void> {
    return this.tmux.set(this.id, option, value);
  }

  /** Lets one process type at a time: two seats can name the same pane, and be due together. */
  async lock(): Promise<AsyncDisposable> {
    const option = "@outbox-pid";
    const pid = String(process.pid);
    const { error } = await this.tmux.attempt([
      "set-option",
      "-p",
      "-o",
      "-t",
      this.id,
      option,
      pid,
    ]);
    if (error !== null) {
      const holder = await this.format(`#{${option}}`);
      if (Number(holder) > 0 && signalRefusal(holder) === null)
        throw this.failure("another ping is being typed");
      await this.set(option, pid);
    }

    const unlock = async (): Promise<void> => {
      await this.set(option, null).catch(nullIfRefused);
    };
    return { [Symbol.asyncDispose]: unlock };
  }

  /** A pane that is scrolled back swallows keys, so this and `press` leave copy mode. */
  async paste(text: string): Promise<void> {
    const buffer = `-b outbox-${process.pid}`;
    const to = `-t ${this.id}`;
    const commands = `load-buffer ${buffer} - ; copy-mode -q ${to} ; paste-buffer -dpr ${buffer} ${to}`;
    await this.tmux.run(commands.split(" "), text);
  }

  /** Sends a key to this pane only, even with synchronize-panes. */
  async press(key: string, { leavesCopyMode = true } = {}): Promise<void> {
    const option = "synchronize-panes";
    const to = `-t ${this.id}`;
    const own = await this.tmux.run(`show-options -pqv ${to} ${option}`.split(" "));
    const restore = `set-option -p ${to} ${own === "" ? `-u ${option}` : `${option} ${own}`}`;
    const leave = leavesCopyMode ? [`copy-mode -q ${to}`] : [];
    const send = [`set-option -p ${to} ${option} off`, `send-keys ${to} ${key}`];
    await this.tmux.run([...leave, ...send, restore].join(" ; ").split(" "));
  }

  private async sight(): Promise<Sight> {
    const tty = await this.format("#{?pane_dead,/dev/null,#{pane_tty}}");
    const screen = await this.tmux.capture(this.id);
    const shown = recognise(screen);
    const isBoxed = boxOf(shown, screen) !== null || hasFramedInput(screen);

    // A program with a second terminal may be relaying the keys to a shell there. An agent may keep
    // such a shell too, but then shows a prompt of its own.
    const isShellLike = /[$#%]$/.test(screen.rows[screen.cursor.y] ?? "");
    const mayRelay = !isBoxed && (terminalState(tty)?.hasSignals !== true || isShellLike);
    const inProc = terminalProcesses();
    const hasProc = inProc.some(({ terminal }) => terminal === tty);
    const processes = hasProc || tty === "/dev/null" ? inProc : await this.tmux.listedByPs();

    const signs = {
      isBoxed,
      showsAgent: isBoxed || shown !== null,
      isInTerminalMode: screen.rows.at(-1)?.startsWith("-- TERMINAL --") === true,
    };
    const receiver = receiverOf(processes, tty, mayRelay, signs);
    const agentCheck = this.agentsOnly && checkAgent(processes, tty, this.agentsOnly, signs);
    const refusal = receiver.refusal ?? agentCheck?.refusal ?? null;

    const states = receiver.terminals.map(terminalState);
    const state = states.at(receiver.isKnown ? 0 : -1);
    const isLineMode = state?.isLineMode;
    const hasReader = hasProc ? state?.hasReader : undefined;
    const hasUnread = states.some((each) => each?.hasUnread) || states[0]?.hasUnread;

    const front = processes.filter((it) => it.terminal === tty && it.isForeground);
    const program = front.find(({ name }) => !SHELL.test(name) && name !== "sleep") ?? front[0];
    return {
      ...receiver,
      agent: agentIn(processes, tty) ?? (program ? processOf(program) : null),
      refusal,
      agentCheck,
      screen: { ...screen, isLineMode },
      isBoxed,
      hasUnread,
      hasReader,
    };
  }
}

/**
 * Returns the ID and name of each pane that the target names. tmux's own lookup also accepts
 * prefixes and patterns, and uses the active pane if nothing matches.
 */
function matchingPanes(list: string, target: string): ReadonlyMap<string, string> {
  const offers = list
    .split("\n")
    .filter(Boolean)
    .flatMap((line) => {
      const [
        id = "",
        index,
        windowId = "",
        number,
        sessionId = "",
        automatic,
        session = "",
        title = "",
      ] = line.split("\t");

      const window = (name: string): string[] => [name, `${name}.${index}`, `${name}.${id}`];
      const within = (names: string[]): string[][] =>
        [
          ["", windowId, number, `=${number}`],
          [title, `=${title}`],
        ].map((windows) =>
          names.flatMap((name) => [name, ...windows.flatMap((each) => window(`${name}:${each}`))]),
        );

      // An automatic name, such as "node", does not identify an agent.
      const isNamed = automatic !== "1" && !/^[%@$]?[\d.]+$|:/.test(target);
      const byRank = [
        [id, ...window(windowId)],
        ...within([sessionId]),
        ...within([session, `=${session}`]),
      ];
      const rank = [...byRank, isNamed ? window(title) : []].findIndex((names) =>
        names.includes(target),
      );
      return rank === -1 ? [] : [{ rank, id, name: `${session}:${number}.${index}` }];
    });

  const best = Math.min(...offers.map(({ rank }) => rank));
  return new Map(offers.filter(({ rank }) => rank === best).map(({ id, name }) => [id, name]));
}
