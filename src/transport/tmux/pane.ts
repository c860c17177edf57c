/** Finds the tmux pane that a seat names, reads it and types into it. It needs tmux 3.2. */
import { OutboxError } from "../../core/errors.ts";
import { signalRefusal } from "../../platform/host.ts";
import { type Process, terminalProcesses } from "../../platform/linux.ts";
import { terminalState } from "../../platform/terminal.ts";
import { find } from "../command/look_up.ts";
import { agentIn, type AgentProcess, processOf } from "./agent_process.ts";
import { recognise } from "./agents.ts";
import { type AgentCheck, type AgentsOnly, checkAgent } from "./agents_only.ts";
import { hasFramedInput, readAnyProgram } from "./any_program.ts";
import { type Conversation, conversationOn } from "./conversation.ts";
import { ONLY_A_SHELL, parseProcesses, PS, type Receiver, receiverOf, SHELL } from "./receiver.ts";
import { captureWords, parseScreen, type Screen } from "./screen.ts";

type Env = Readonly<Record<string, string | undefined>>;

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
  private readonly target: string;
  private readonly env: Env;
  private readonly agentsOnly: AgentsOnly | null;
  private readonly id: string;

  constructor(target: string, env: Env, agentsOnly: AgentsOnly | null = null) {
    this.target = target;
    this.env = env;
    this.agentsOnly = agentsOnly;
    const format = "#D\t#P\t#{window_id}\t#I\t#{session_id}\t#{automatic-rename}\t#S\t#W";
    const listed = this.run(["tmux", "-u", "list-panes", "-a", "-F", format]);
    const panes = matchingPanes(listed.stdout.toString(), target);
    const why = listed.success ? "" : `; ${listed.stderr.toString().trim()}`;
    if (panes.size === 0)
      throw this.failure(
        `not found; use an exact session, window or pane (tmux list-panes -a)${why}`,
      );
    this.id = panes.size === 1 ? [...panes.keys()].join() : this.choose(panes);
  }

  /** A known agent wins. Any other program must be the only one, and be waiting for input. */
  private choose(panes: ReadonlyMap<string, string>): string {
    const running = [...panes]
      .map(([id, name]) => ({ id, name, ...this.sight(id) }))
      .filter(({ hasProgram, agentCheck }) => hasProgram || agentCheck?.hasAgent);
    const known = running.filter(
      ({ agentCheck, isKnown, screen }) =>
        agentCheck?.hasAgent ?? (isKnown || recognise(screen) !== null),
    );
    if (this.agentsOnly !== null && known.length === 0) {
      const found = running.map(({ name, refusal }) => `in ${name}, ${refusal}`);
      throw this.failure(found.join("; ") || ONLY_A_SHELL);
    }
    const agents = known.length > 0 ? known : running;
    const [[only], names] = [agents, agents.map(({ name }) => name).join(" ")];
    if (agents.length > 1) throw this.failure(`several agents match; name one: ${names}`);
    if (only === undefined) throw this.failure(ONLY_A_SHELL);
    const showsPrompt = only.isBoxed || readAnyProgram(only.screen, "\0", "").quote !== "";
    if (known.length > 0 || only.hasReader || showsPrompt) return only.id;
    throw this.failure(`no agent is waiting for input; if ${names} runs one, name that pane`);
  }

  failure(reason: string): OutboxError {
    return new OutboxError("no", `tmux ${this.target}: ${reason}`);
  }

  /** @throws OutboxError `no` unless an agent would receive the keys */
  requireAgent(): Sight {
    if (this.format("#{pane_dead}#{pane_input_off}") !== "00")
      throw this.failure("the pane accepts no input");
    const sight = this.sight(this.id);
    if (sight.refusal !== null) throw this.failure(sight.refusal);
    return sight;
  }

  capture(id = this.id): Screen {
    return parseScreen(this.tmux(captureWords(id)));
  }

  /** Returns the program in the pane with its conversation; null if there is none. */
  see(): { pane: string; agent: AgentProcess; conversation: Conversation; screen: Screen } | null {
    const { agent, screen } = this.sight(this.id);
    return (
      agent && { pane: this.id, agent, screen, conversation: conversationOn(screen, agent.program) }
    );
  }

  format(format: string, id = this.id): string {
    return this.tmux(["display-message", "-p", "-t", id, format]);
  }

  /** Sets an option of the pane, or unsets it. The pane may have closed. */
  set(option: string, value: string | null): void {
    const change = value === null ? ["-u", option] : [option, value];
    this.run(["tmux", "set-option", "-p", "-t", this.id, ...change]);
  }

  /** Two seats can name the same pane, and their pings can be due together. */
  lock(): Disposable {
    const [option, pid] = ["@outbox-pid", String(process.pid)];
    if (!this.run(["tmux", "set-option", "-p", "-o", "-t", this.id, option, pid]).success) {
      const holder = this.format(`#{${option}}`);
      if (Number(holder) > 0 && signalRefusal(holder) === null)
        throw this.failure("another ping is being typed");
      this.set(option, pid);
    }
    return { [Symbol.dispose]: () => this.set(option, null) };
  }

  /** A pane that is scrolled back swallows keys, so this and `press` leave copy mode. */
  paste(text: string): void {
    const [buffer, to] = [`-b outbox-${process.pid}`, `-t ${this.id}`];
    const commands = `load-buffer ${buffer} - ; copy-mode -q ${to} ; paste-buffer -dpr ${buffer} ${to}`;
    this.tmux(commands.split(" "), text);
  }

  /** Sends a key to this pane only, even with synchronize-panes. */
  press(key: string): void {
    const [option, to] = ["synchronize-panes", `-t ${this.id}`];
    const own = this.tmux(`show-options -pqv ${to} ${option}`.split(" "));
    const restore = `set-option -p ${to} ${own === "" ? `-u ${option}` : `${option} ${own}`}`;
    const commands = `copy-mode -q ${to} ; set-option -p ${to} ${option} off ; send-keys ${to} ${key}`;
    this.tmux(`${commands} ; ${restore}`.split(" "));
  }

  private sight(id: string): Sight {
    const tty = this.format("#{?pane_dead,/dev/null,#{pane_tty}}", id);
    const screen = this.capture(id);
    const profile = recognise(screen);
    const isBoxed = Boolean(profile?.findBox(screen)) || hasFramedInput(screen);
    // An agent may keep a shell in a second terminal too, but shows a prompt of its own.
    const isShellLike = /[$#%]$/.test(screen.rows[screen.cursor.y] ?? "");
    const mayRelay = !isBoxed && (terminalState(tty)?.hasSignals !== true || isShellLike);
    const inProc = terminalProcesses();
    const hasProc = inProc.some(({ terminal }) => terminal === tty);
    const processes = hasProc || tty === "/dev/null" ? inProc : this.listedByPs();
    const signs = {
      isBoxed,
      showsAgent: isBoxed || profile !== null,
      isInTerminalMode: screen.rows.at(-1)?.startsWith("-- TERMINAL --") === true,
    };
    const receiver = receiverOf(processes, tty, mayRelay, signs);
    const agentCheck = this.agentsOnly && checkAgent(processes, tty, this.agentsOnly, signs);
    const refusal = receiver.refusal ?? agentCheck?.refusal ?? null;
    const states = receiver.terminals.map(terminalState);
    const state = states.at(receiver.isKnown ? 0 : -1);
    const [isLineMode, hasReader] = [state?.isLineMode, hasProc ? state?.hasReader : undefined];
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

  private listedByPs(): readonly Process[] {
    const { success, stdout, stderr } = this.run(["ps", ...PS]);
    if (success) return parseProcesses(stdout.toString());
    const [why] = stderr.toString().split("\n");
    throw this.failure(`cannot tell what the pane runs, because ps failed: ${why}`);
  }

  /** Without -u, tmux prints "_" for non-ASCII characters. */
  private tmux(words: readonly string[], input?: string): string {
    const { success, stdout, stderr } = this.run(["tmux", "-u", ...words], input);
    if (!success) throw this.failure(stderr.toString().trim());
    return stdout.toString().replace(/\n$/, "");
  }

  private run(
    [program = "", ...words]: readonly string[],
    input?: string,
  ): Bun.ReadableSyncSubprocess {
    const found = find(program, this.env);
    if (found.kind !== "found")
      throw this.failure(`${found.reason}; install it, or add it to PATH`);
    const stdin = input === undefined ? "ignore" : Buffer.from(input);
    return Bun.spawnSync([found.path, ...words], { env: { ...this.env, LC_ALL: "C" }, stdin });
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

/** Returns null after an `OutboxError`, for a step that may fail without harm. */
export function unlessRefused<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (error instanceof OutboxError) return null;
    throw error;
  }
}
