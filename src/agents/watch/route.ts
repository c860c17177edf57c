/** Finds the tmux server that the route for pings reaches. */
import { join } from "node:path";
import { OutboxError } from "../../core/errors.ts";
import { REVIVAL_KIND } from "../../core/revival.ts";
import { policyFor, type Settings } from "../../settings/settings.ts";
import { find } from "../../transport/command/look_up.ts";
import { type Env, Tmux } from "../tmux/client.ts";
import { Pane } from "../tmux/pane.ts";
import type { Context } from "../../app/context.ts";
import { parseScript, readScript, runsPlainWake } from "../wake_script.ts";

/**
 * Returns the text in which to look for the route's call of `wake`: the contents of the script if
 * the command is a single word, or else the command line.
 */
function scriptOf(settings: Settings): string {
  const command = policyFor(settings, REVIVAL_KIND)?.notify_template ?? [];
  return command.length === 1 ? readScript(command.join()) : `${command.join(" ")} `;
}

/**
 * Returns the environment that `wake` would get from a runner with `runnerEnv`. It adds the route's
 * `env`, and extends PATH as the script `wake-tmux` does.
 */
export function routeEnv(runnerEnv: Env, settings: Settings): Promise<Env> {
  const env = { ...runnerEnv, ...policyFor(settings, REVIVAL_KIND)?.env };
  const { tmuxDirectory } = parseScript(scriptOf(settings));
  const more = [tmuxDirectory, `${env["HOME"]}/.local/bin`, "/usr/local/bin"];
  const PATH = [env["PATH"] || "/usr/bin:/bin", ...more].filter(Boolean).join(":");
  return withTmuxOfInit({ ...env, PATH }, settings);
}

/**
 * When agents are watched, puts the tmux that `init` found first in PATH, unless the route sets its
 * own PATH. That tmux may need variables of the user's shell, so it displaces another tmux only if
 * it can start.
 */
export async function withTmuxOfInit(env: Env, settings: Settings): Promise<Env> {
  const { tmuxDirectory } = parseScript(scriptOf(settings));
  const hasOwnPath = policyFor(settings, REVIVAL_KIND)?.env?.["PATH"] !== undefined;
  if (!settings.run.watch_agents || tmuxDirectory === undefined || hasOwnPath) return env;
  const preferred = { ...env, PATH: `${tmuxDirectory}:${env["PATH"] || "/usr/bin:/bin"}` };
  const usual = find("tmux", env);
  const displaces = usual.kind === "found" && usual.path !== join(tmuxDirectory, "tmux");
  return displaces && !(await new Tmux(preferred).starts()) ? env : preferred;
}

/**
 * Unsets TMUX, so that a command in the user's shell reaches the same tmux server as the runner.
 * Cron and services do not run inside the tmux server of that shell.
 */
export function asUnderCron(context: Context): Context {
  return { ...context, env: { ...context.env, TMUX: undefined } };
}

/** Says why `wake` would fail for each seat now. Empty unless the route runs `wake` locally. */
export async function seatProblems(
  context: Context,
  settings: Settings,
  seats: readonly string[],
): Promise<string[]> {
  const script = scriptOf(settings);
  const { agents } = parseScript(script);
  if ((agents === null && !runsPlainWake(script)) || /^[^#\n]*\bssh /m.test(script)) return [];

  const env = await routeEnv(asUnderCron(context).env, settings);
  const rule = agents && { names: agents, command: "outbox init --agents --add" };
  const all = seats.map((seat) =>
    problemOf(async () => (await Pane.find(seat, env, rule)).requireAgent()),
  );
  return (await Promise.all(all)).flat();
}

async function problemOf(check: () => unknown): Promise<string[]> {
  try {
    await check();
    return [];
  } catch (error) {
    if (error instanceof OutboxError) return [error.message];
    throw error;
  }
}
