/**
 * Creates the transport of a route that runs a command. `outbox exec` checks its route after every
 * success, and would start more slowly if it had to load the HTTP transport too.
 */
import { securityVariables } from "../../core/url_parameters.ts";
import { tryStats } from "../../platform/files.ts";
import { homeOf } from "../../settings/file.ts";
import type { Loaded, RoutePolicy } from "../../settings/settings.ts";
import { CommandTransport } from "../../transport/command/command.ts";
import { createSpawn } from "../../transport/command/spawn.ts";
import { type HostProcess, pathFrom } from "../context.ts";

export function commandTransportFor(
  policy: RoutePolicy,
  { file, settings }: Loaded,
  host: HostProcess,
  spawn = createSpawn(host.clock),
): CommandTransport {
  const options = {
    template: policy.notify_template ?? [],
    mistake: policy.commandMistakes[0]?.message,
    stdin: policy.stdin ?? null,
    // Commands run in another directory, where a relative path leads elsewhere.
    runnerEnv: { ...host.env, ...securityVariables(host.env, (path) => pathFrom(host, path)) },
    settingsEnv: policy.env,
    config: file,
    cwd: workingDirectory(host),
    outputLimit: settings.limits.output,
    permanentExitCodes: policy.permanent_exit_codes,
  };
  return new CommandTransport(options, host.clock, spawn);
}

/**
 * Returns the directory in which commands run: the user's home, or `/` if there is none. It does
 * not depend on where the runner was started.
 */
function workingDirectory({ env }: HostProcess): string {
  const home = homeOf(env);
  return tryStats(home)?.isDirectory() ? home : "/";
}
