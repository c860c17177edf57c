/** Finds the tmux pane that a seat names, reads it and types into it. It needs tmux 3.2 and ps. */
import { OutboxError } from "../../core/errors.ts";
import { find } from "../command/look_up.ts";
import { HEADER, parseScreen, type Screen } from "./screen.ts";

type Env = Readonly<Record<string, string | undefined>>;

const SHELLS = "r?(a|ba|da|k|mk|z|c|tc|fi|ya|pw|xon|elvi)?sh[0-9.]*|nu|busybox|login|sleep";
const GATEWAYS = "su|sudo|doas|ssh|mosh-client|docker|podman|kubectl|tmux:?|screen|script";
const TOOLS = "n?vim?([.].*)?|nano|emacs|hx|less|more|pager|man|git|lazygit|tail|watch|[bh]?top";
const ONLY_A_SHELL = "no agent is running, only a shell";

export class Pane {
  private readonly target: string;
  private readonly env: Env;
  private id = "";

  /** Among several panes, only shells and well-known tools are ruled out. */
  constructor(target: string, env: Env) {
    this.target = target;
    this.env = env;
    const format = "#D\t#P\t#{window_id}\t#I\t#{session_id}\t#{automatic-rename}\t#S\t#W";
    const listed = this.run(["tmux", "-u", "list-panes", "-a", "-F", format]);
    const panes = matchingPanes(listed.stdout.toString(), target);
    const why = listed.success ? "" : `; ${listed.stderr.toString().trim()}`;
    if (panes.size === 0)
      throw this.failure(
        `not found; use an exact session, window or pane (tmux list-panes -a)${why}`,
      );
    const agents = [...panes].filter(([id]) => panes.size === 1 || this.foreground(id, TOOLS));
    const names = agents.map(([, name]) => name).join(" ");
    if (agents.length > 1) throw this.failure(`several agents match; name one: ${names}`);
    if (agents[0] === undefined) throw this.failure(ONLY_A_SHELL);
    [this.id] = agents[0];
  }

  failure(reason: string): OutboxError {
    return new OutboxError("no", `tmux ${this.target}: ${reason}`);
  }

  /** Returns the process group of the agent. */
  requireAgent(): string {
    if (this.format("#{pane_dead}#{pane_input_off}") !== "00")
      throw this.failure("the pane accepts no input");
    const group = this.foreground(this.id, GATEWAYS);
    if (group === undefined) throw this.failure(ONLY_A_SHELL);
    return group;
  }

  /** One call gets the cursor and the rows, so that both belong to the same picture. */
  capture(): Screen {
    const header = ["display-message", "-p", "-t", this.id, HEADER];
    return parseScreen(this.tmux([...header, ";", "capture-pane", "-pe", "-t", this.id]));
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
      if (isRunning(Number(this.format(`#{${option}}`))))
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

  /** Returns a pane's foreground process group, unless it holds only shells and these programs. */
  private foreground(id: string, others: string): string | undefined {
    const tty = this.format("#{?pane_dead,,#{pane_tty}}", id).replace("/dev/", "");
    if (tty === "") return undefined;
    const known = new RegExp(`^-?(.*/)?(${SHELLS}|${others})$`);
    const { stdout } = this.run(["ps", "-t", tty, "-o", "stat=", "-o", "pgid=", "-o", "comm="]);
    const processes = stdout
      .toString()
      .split("\n")
      .map((line) => line.trim().split(/\s+/));
    return processes.find(
      ([state = "", , name = ""]) => /^[^ZT].*\+/.test(state) && !known.test(name),
    )?.[1];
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
 * prefixes and patterns, and falls back to the active pane.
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

function isRunning(pid: number): boolean {
  try {
    return pid > 0 && process.kill(pid, 0);
  } catch {
    return false;
  }
}
