/** Reads all panes of a tmux server. Unlike `Pane`, it never blocks, so a runner can use it. */
import { OutboxError } from "../../core/errors.ts";
import { type Process, terminalProcesses } from "../../platform/linux.ts";
import { find } from "../command/look_up.ts";
import { agentIn, type AgentProcess } from "./agent_process.ts";
import { parseProcesses, PS } from "./receiver.ts";
import { captureWords, parseScreen, type Screen } from "./screen.ts";

/** The limit is in docs/reference/limits.md#agents. */
const TIMEOUT_MS = 5_000;
const NO_SERVER =
  /no server running|No such file|Connection refused|server exited|no current target/;

export interface ListedPane {
  /** Such as `%2`. */
  readonly id: string;
  readonly session: string;
  /** Such as `work:0.1`. */
  readonly name: string;
  readonly agent: AgentProcess | null;
  /** The value of the option that was asked for. */
  readonly option: string;
}

export class Server {
  private readonly env: Readonly<Record<string, string | undefined>>;

  constructor(env: Server["env"]) {
    this.env = env;
  }

  /**
   * Lists each pane once, although grouped sessions share theirs. Without a server there is none.
   * @param sessions names of sessions or their groups; by default all
   * @throws OutboxError `no`
   */
  async panes(option: string, sessions?: readonly string[]): Promise<ListedPane[]> {
    const format = `#D\t#S\t#{session_group}\t#I.#P\t#{?pane_dead,,#{pane_tty}}\t#{${option}}`;
    const { output, error } = await this.run("tmux", "-u", "list-panes", "-a", "-F", format);
    if (error !== null && !NO_SERVER.test(error)) throw new OutboxError("no", `tmux: ${error}`);
    const rows = output
      .split("\n")
      .map((line) => line.split("\t"))
      .filter((row) => row[4] && (sessions?.some((it) => row.slice(1, 3).includes(it)) ?? true));
    if (rows.length === 0) return [];
    const processes = await this.processes(rows.map((row) => row[4] ?? ""));
    return Array.from(Map.groupBy(rows, ([id]) => id).values(), ([first = []]) => {
      const [id = "", session = "", , place, terminal = "", value = ""] = first;
      const agent = agentIn(processes, terminal);
      return { id, session, name: `${session}:${place}`, agent, option: value };
    });
  }

  /** Returns null if the pane has closed, or its text lacks `words`, which saves the parsing. */
  async capture(id: string, words: RegExp = /^/): Promise<Screen | null> {
    const { output, error } = await this.run("tmux", "-u", ...captureWords(id));
    return error === null && words.test(output) ? parseScreen(output.replace(/\n$/, "")) : null;
  }

  /** The pane may have closed. */
  async set(id: string, option: string, value: string): Promise<void> {
    await this.run("tmux", "set-option", "-p", "-t", id, option, value);
  }

  private async processes(terminals: readonly string[]): Promise<readonly Process[]> {
    const inProc = terminalProcesses();
    if (inProc.some(({ terminal }) => terminals.includes(terminal))) return inProc;
    const { output, error } = await this.run("ps", ...PS);
    if (error !== null) throw new OutboxError("no", `ps failed: ${error}`);
    return parseProcesses(output);
  }

  private async run(
    program: string,
    ...words: readonly string[]
  ): Promise<{ readonly output: string; readonly error: string | null }> {
    const found = find(program, this.env);
    if (found.kind !== "found")
      throw new OutboxError("no", found.reason, "install it, or add it to PATH");
    const env = { ...this.env, LC_ALL: "C" };
    const child = Bun.spawn([found.path, ...words], { env, cwd: "/", stderr: "pipe" });
    // A hung server keeps the pipes of its client open, so killing the client does not end them.
    const readers = [child.stdout.getReader(), child.stderr.getReader()];
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      child.kill("SIGKILL");
      for (const reader of readers) void reader.cancel();
    }, TIMEOUT_MS);
    const [output = "", error = ""] = await Promise.all(readers.map(textOf));
    const code = await child.exited;
    clearTimeout(timer);
    if (isLate)
      throw new OutboxError("no", `${program} did not answer within ${TIMEOUT_MS / 1_000}s`);
    return { output, error: code === 0 ? null : error.trim() };
  }
}

async function textOf(reader: {
  read(): Promise<{ value?: Uint8Array | undefined }>;
}): Promise<string> {
  const chunks = [];
  for (let next = await reader.read(); next.value !== undefined; next = await reader.read())
    chunks.push(next.value);
  return Buffer.concat(chunks).toString();
}
