/** Works out which of a pane's processes would receive the keys that are typed into it. */
import type { Process } from "../../platform/linux.ts";
import { AGENTS } from "../screen/agents.ts";

export const SHELL =
  /^(?:r?(?:a|ba|da|k|mk|o|z|c|tc|fi|ya|pw|xon|elvi)?sh[\d.]*|nu|busybox|login)$/;
const EDITOR =
  /^(?:[gnr]?vi(?:m|ew|mdiff|s)?|e[dx]|editor|r?nano|pico|emacs(?:client)?|hx|helix|micro|kak|joe|jed|mg|ne|zile|mcedit|less|more|most|pager)(?:\.(?:basic|tiny|nox|gtk3)|-(?:nox|gtk|[\d.]+))?$/i;
/** These pass keys on to a program that cannot be seen from here. */
const GATEWAY =
  /^(?:su|sudo|doas|ssh|autossh|sshpass|mosh-client|docker|podman|kubectl|tmux(?::.*)?|screen|script)$/;
/** These gateways may instead leave the terminal to their child. */
const LAUNCHER = /^(?:su|sudo|doas)$/;
const RELAY = /^(?:zellij|dtach|abduco|telnet|et|lxc|incus|nerdctl|machinectl|adb)$/;
const TOOL = /^(?:man|git|lazygit|tail|watch|[bh]?top)$/;
const WITH_PROFILE = AGENTS.flatMap(({ program, profile }) => (profile ? [program] : [])).join("|");
const AGENT = new RegExp(String.raw`^(?:\S*(?:node|bun) )?(?:\S*/)?(?:${WITH_PROFILE})(?: |$)`);
/** The arguments of a shell that does not read its commands from the terminal. */
const SCRIPTED = / -[a-z]*c |^\S*sh (?:-[efluvx]+ |-[eux]*o \w+ |--(?:login|no\w+) )*[^-+]/;
/** A command line that goes on to start a shell, as in `claude; exec bash`. */
const THEN_A_SHELL = /; *(?:exec )?\S*(?:sh|SHELL)\b/;

export const ONLY_A_SHELL = "no agent is running, only a shell";

export interface Receiver {
  /** Why nothing may be typed, or null. */
  readonly refusal: string | null;
  /** Whether anything but shells, editors and well-known tools is in the foreground. */
  readonly hasProgram: boolean;
  /** Its process group. */
  readonly group: string;
  /** The terminals in which keys may wait for it, from the pane's own to the innermost. */
  readonly terminals: readonly string[];
  /** Whether it is one of the agents that have a profile, whatever layout it shows. */
  readonly isKnown: boolean;
  /** Whether a shell would get the input that it leaves unread. */
  readonly isUnderShell: boolean;
}

/** What the screen adds to the processes. */
export interface Signs {
  /** Whether the cursor is in an input box. */
  readonly isBoxed?: boolean;
  /** Whether it shows an input box, or any view of an agent that has a profile. */
  readonly showsAgent?: boolean;
  /** Whether Neovim says that it passes the keys on to the terminal under its cursor. */
  readonly isInTerminalMode?: boolean;
}

/** A terminal's foreground. */
interface Front extends Signs {
  readonly processes: readonly Process[];
  /** Those that are no shells. */
  readonly programs: readonly Process[];
  /** Those that are agents with a profile. */
  readonly known: readonly Process[];
  /** What those agents have started, such as the ssh of `git push`. */
  readonly tools: readonly Process[];
}

/**
 * @param mayRelay whether a program with a second terminal may be passing the keys on to it
 * @param outerTools the tools of an agent in an outer terminal
 */
export function receiverOf(
  all: readonly Process[],
  terminal: string,
  mayRelay: boolean,
  signs: Signs = {},
  outerTools: readonly Process[] = [],
): Receiver {
  const here = all.filter((each) => each.terminal === terminal);
  const processes = here.filter(({ isForeground }) => isForeground);
  const programs = processes.filter(({ name }) => !SHELL.test(name) && name !== "sleep");
  const known = programs.filter(({ args }) => AGENT.test(args));
  const tools = [...outerTools, ...descendants(all, known)];
  const front = { ...signs, processes, programs, known, tools };

  const gateways = programs.filter(
    ({ name }) => GATEWAY.test(name) || (mayRelay && RELAY.test(name)),
  );
  const agent = programs.find((each) => !gateways.includes(each));
  const editor = programs.find(({ name, hasInput }) => EDITOR.test(name) && hasInput !== false);

  const others = all.filter((each) => each.terminal !== terminal);
  const receiversOf = (started: readonly Process[]): Receiver[] =>
    [...new Set(started.map((each) => each.terminal))]
      .filter((other) => other !== terminal && other !== "")
      .map((other) => receiverOf(others, other, true, {}, tools));
  const children = all.filter(({ parent }) => mayRelay && programs.some(hasPid(parent)));
  const inner = editor
    ? receiversOf(descendants(all, [editor]))
    : receiversOf(children).filter((each) => !isOnlyShellScript(each));

  const refusal = (): string | null => {
    const byEditor = editor ? editorRefusal(editor.name, inner, signs) : null;
    if (byEditor !== null) return byEditor;
    if (processes.some((each) => isAtPrompt(each, front))) return ONLY_A_SHELL;

    const gateway = gateways.find((each) => mayPassOn(each, front));
    if (gateway !== undefined) return gatewayRefusal(gateway);
    if (agent === undefined) return ONLY_A_SHELL;

    // `editorRefusal` has already judged the terminals inside an editor.
    if (editor !== undefined) return null;
    return inner.find((each) => each.refusal !== null)?.refusal ?? null;
  };

  const isKnown = known.length > 0 || inner.some((each) => each.isKnown);
  const hasShellHere = here.some((each) => takesCommands(each) || THEN_A_SHELL.test(each.args));
  return {
    refusal: refusal(),
    hasProgram: isKnown || programs.some(({ name }) => !EDITOR.test(name) && !TOOL.test(name)),
    group: agent?.group ?? "",
    terminals: [terminal, ...inner.flatMap(({ terminals }) => terminals)],
    isKnown,
    isUnderShell: hasShellHere || inner.some(({ isUnderShell }) => isUnderShell),
  };
}

/** A tool that an agent runs in a terminal of its own may be no more than `sh -c "sleep 9"`. */
function isOnlyShellScript({ refusal, isUnderShell }: Receiver): boolean {
  return refusal === ONLY_A_SHELL && !isUnderShell;
}

function gatewayRefusal(gateway: Process): string {
  const name = gateway.name.replace(/:.*/, "");
  return (
    `${name} passes the keys on to a program that wake cannot see; ` +
    `start the agent without ${name}, or run tmux and outbox where the agent runs`
  );
}

/** Whether a shell is waiting for a command, rather than for a program that it has launched. */
function isAtPrompt(shell: Process, { processes, programs, known, showsAgent }: Front): boolean {
  // If the shell's input is unknown, assume the terminal, unless a program runs it as a helper.
  const hasInput = shell.hasInput ?? !programs.some(hasPid(shell.parent));
  // Not every child reads the keys: a leftover job or a startup helper may share the input too.
  const isReader = (child: Process): boolean =>
    child.parent === shell.pid &&
    child.hasInput !== false &&
    ((child.hasInput === true && (shell.isFork === true || shell.isWaiting === true)) ||
      (showsAgent === true && known.includes(child)));
  return SHELL.test(shell.name) && takesCommands(shell) && hasInput && !processes.some(isReader);
}

/** Whether a gateway may get the keys. Another process may be feeding it through a pipe. */
function mayPassOn(gateway: Process, { processes, known, tools, showsAgent }: Front): boolean {
  const { name, pid, hasInput } = gateway;
  if (LAUNCHER.test(name) && processes.some(({ parent }) => parent === pid)) return false;
  if (tools.includes(gateway)) return hasInput === true && takesCommands(gateway);
  return !showsAgent || (hasInput ?? known.length === 0);
}

/** Returns null if the editor passes the keys on to an agent in one of its terminals. */
function editorRefusal(name: string, inner: readonly Receiver[], signs: Signs): string | null {
  const agents = inner.filter((each) => each.refusal === null && (each.isKnown || signs.isBoxed));
  if (agents.length === 0) return `${name} would receive the text; close it`;
  if (signs.isInTerminalMode && (signs.isBoxed || agents.length === inner.length)) return null;
  return (
    `${name} may keep the keys from the agent in its terminal; give the agent its own pane, ` +
    `or leave the cursor in its input box while Neovim shows "-- TERMINAL --"`
  );
}

export function descendants(all: readonly Process[], parents: readonly Process[]): Process[] {
  const tree = new Set(parents);
  // A set visits what is added while it is walked.
  for (const { pid } of tree) for (const each of all) if (each.parent === pid) tree.add(each);
  return [...tree].slice(parents.length);
}

function hasPid(pid: string): (each: Process) => boolean {
  return (each) => each.pid === pid;
}

function takesCommands({ name, args, hasInput }: Process): boolean {
  const isRemote =
    /^(?:ssh|mosh-client|tmux|screen)\b|^(?:docker|podman|kubectl) .* -(?:it|ti) /.test(args);
  return hasInput !== false && (isRemote || (SHELL.test(name) && !SCRIPTED.test(args)));
}

/** The arguments of a `ps` whose output `parseProcesses` reads, on systems without /proc. */
export const PS = [
  "-Aww",
  ..."pid ppid pgid stat tty args".split(" ").flatMap((key) => ["-o", `${key}=`]),
];

/** A name may end in brackets, like that of the terminal wrapper `zsh (kiro-cli-term)`. */
export function parseProcesses(listed: string): Process[] {
  const rows = listed.matchAll(
    /^ *(\d+) +(\d+) +(\d+) +([^ZT\s]\S*) +(\S+) +(-?(?:\S*\/)?(\S+(?: \([\w-]+\))?).*)/gm,
  );
  return [...rows].map(
    ([, pid = "", parent = "", group = "", state = "", tty = "", args = "", name = ""]) => {
      const terminal = tty.startsWith("?") ? "" : `/dev/${tty}`;
      return { pid, parent, group, terminal, name, args, isForeground: state.includes("+") };
    },
  );
}
