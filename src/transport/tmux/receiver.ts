/** Finds out from the processes of a pane who would receive its keys. */
import type { Process } from "../../platform/linux.ts";

const SHELL = /^(?:r?(?:a|ba|da|k|mk|o|z|c|tc|fi|ya|pw|xon|elvi)?sh[\d.]*|nu|busybox|login)$/;
const EDITOR =
  /^(?:[gnr]?vi(?:m|ew|mdiff|s)?|e[dx]|editor|r?nano|pico|emacs(?:client)?|hx|helix|micro|kak|joe|jed|mg|ne|zile|mcedit|less|more|most|pager)(?:\.(?:basic|tiny|nox|gtk3)|-(?:nox|gtk|[\d.]+))?$/i;
/** These pass keys on to a program that cannot be seen from here. */
const GATEWAY =
  /^(?:su|sudo|doas|ssh|mosh-client|docker|podman|kubectl|tmux(?::.*)?|screen|script)$/;
const RELAY = /^(?:zellij|dtach|abduco|telnet|et|lxc|incus|nerdctl|machinectl|adb)$/;
const TOOL = /^(?:man|git|lazygit|tail|watch|[bh]?top)$/;
const AGENT = /^(?:\S*(?:node|bun) )?(?:\S*\/)?(?:claude|codex|gemini|opencode)(?: |$)/;
/** The arguments of a shell that does not read its commands from the terminal. */
const SCRIPTED = / -[a-z]*c |^\S*sh (?:-[eluvx]+ )*[^-+]/;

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

/** @param mayRelay whether a program with a second terminal may be passing the keys on to it */
export function receiverOf(all: readonly Process[], terminal: string, mayRelay: boolean): Receiver {
  const here = all.filter((each) => each.terminal === terminal);
  const front = here.filter(({ isForeground }) => isForeground);
  const programs = front.filter(({ name }) => !SHELL.test(name) && name !== "sleep");
  const agent = programs.find(({ name }) => !GATEWAY.test(name) && !(mayRelay && RELAY.test(name)));
  const editor = programs.find(({ name, hasInput }) => EDITOR.test(name) && hasInput !== false);
  // A shell that waits for its child has only launched it.
  const isAtShell = front
    .filter(({ pid }) => !front.some(({ parent, hasInput }) => parent === pid && hasInput))
    .some((each) => each.hasInput === true && SHELL.test(each.name) && takesCommands(each));
  const children = all.filter(
    ({ parent }) => mayRelay && programs.some(({ pid }) => pid === parent),
  );
  const others = all.filter((each) => each.terminal !== terminal);
  const inner = [...new Set(children.map((child) => child.terminal))]
    .filter((other) => other !== terminal && other !== "")
    .map((other) => receiverOf(others, other, true))
    // A tool that an agent runs in a terminal of its own may be no more than `sh -c "sleep 9"`.
    .filter(({ refusal, isUnderShell }) => refusal !== ONLY_A_SHELL || isUnderShell);
  const own = editor && `${editor.name} would receive the text; close it`;
  const shell = agent === undefined || isAtShell ? ONLY_A_SHELL : null;
  return {
    refusal: own ?? shell ?? inner.find(({ refusal }) => refusal !== null)?.refusal ?? null,
    hasProgram: programs.some(({ name }) => !EDITOR.test(name) && !TOOL.test(name)),
    group: agent?.group ?? "",
    terminals: [terminal, ...inner.flatMap(({ terminals }) => terminals)],
    isKnown: programs.some(({ args }) => AGENT.test(args)) || inner.some(({ isKnown }) => isKnown),
    isUnderShell:
      here.some(
        (each) => takesCommands(each) || /; *(?:exec )?\S*(?:sh|SHELL)\b/.test(each.args),
      ) || inner.some(({ isUnderShell }) => isUnderShell),
  };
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

export function parseProcesses(listed: string): Process[] {
  const rows = listed.matchAll(
    /^ *(\d+) +(\d+) +(\d+) +([^ZT\s]\S*) +(\S+) +(-?(?:\S*\/)?(\S+).*)/gm,
  );
  return [...rows].map(
    ([, pid = "", parent = "", group = "", state = "", tty = "", args = "", name = ""]) => {
      const terminal = tty.startsWith("?") ? "" : `/dev/${tty}`;
      return { pid, parent, group, terminal, name, args, isForeground: state.includes("+") };
    },
  );
}
