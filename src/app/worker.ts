/** Makes the plan of a runner from the settings. */
import { statSync } from "node:fs";
import { ALERT_KIND } from "../core/alert.ts";
import type { Clock } from "../core/clock.ts";
import { messageOf, type MessageSettings } from "../core/template.ts";
import type { Policy } from "../core/transition.ts";
import type { Plan, Route } from "../runner/plan.ts";
import { homeOf } from "../settings/file.ts";
import { type Loaded, policyFor, type RunnerPolicy } from "../settings/settings.ts";
import type { Transport } from "../transport/transport.ts";
import { pathFrom } from "../cli/terminal/input.ts";
import type { Io } from "../cli/terminal/io.ts";

/** The fault of a route without a command (docs/decisions.md#faults). */
export const NO_TEMPLATE = "no dispatch.notify_template configured";

export interface PlanDeps {
  readonly io: Pick<Io, "env" | "cwd" | "clock">;
  readonly transport: Transport;
}

export function runnerPlan(loaded: Loaded, deps: PlanDeps): Plan {
  const { settings } = loaded;
  const { dispatch, run, limits, retention } = settings;
  const route = (policy: RunnerPolicy | null): Route | null =>
    policy === null ? null : routeOf(policy, loaded, deps);
  return {
    routes: new Map([...dispatch.routes].map(([kind, policy]) => [kind, route(policy)])),
    // No kind has an empty name, so this is the route of an unknown kind.
    fallback: route(policyFor(settings, "")),
    policy: policyOf(dispatch.default, loaded),
    concurrency: dispatch.concurrency,
    perDestination: dispatch.perDestination,
    paceS: dispatch.paceMs / 1_000,
    circuit: {
      failures: dispatch.circuit.failures,
      cooldownS: dispatch.circuit.cooldownMs / 1_000,
    },
    alerts:
      settings.alerts.to === null
        ? null
        : {
            to: settings.alerts.to,
            on: settings.alerts.on,
            maxAttempts: (policyFor(settings, ALERT_KIND) ?? dispatch.default).maxAttempts,
          },
    retention: {
      deliveredS: retention.deliveredMs / 1_000,
      deadLetterS: retention.deadLetterMs / 1_000,
      inboxS: retention.inboxMs / 1_000,
    },
    cwd: workingDirectory(deps.io),
    outputLimit: limits.outputBytes,
    intervalMs: run.intervalMs,
    shutdownGraceMs: run.shutdownGraceMs,
  };
}

function policyOf({ backoff }: RunnerPolicy, { settings }: Loaded): Policy {
  return { backoff, onConfigError: settings.dispatch.onConfigError };
}

/** Returns what turns a message into a command, except the path of the database. */
export function messageSettings(
  { notifyTemplate, stdin, env }: RunnerPolicy,
  { file }: Loaded,
  io: Pick<Io, "env" | "cwd">,
): Omit<MessageSettings, "database"> {
  // Commands run in another directory, where a relative path leads elsewhere.
  const passwords = io.env["PGPASSFILE"] ?? "";
  return {
    template: notifyTemplate ?? [],
    stdin,
    runnerEnv: passwords === "" ? io.env : { ...io.env, PGPASSFILE: pathFrom(io, passwords) },
    settingsEnv: env,
    config: file,
  };
}

function routeOf(policy: RunnerPolicy, loaded: Loaded, { io, transport }: PlanDeps): Route {
  const shared = messageSettings(policy, loaded, io);
  const [program] = shared.template;
  return {
    fault:
      program === undefined
        ? () => NO_TEMPLATE
        : cached(io.clock, () => transport.fault(program, definedIn({ ...io.env, ...policy.env }))),
    message: (dispatch, database) => messageOf(dispatch, { ...shared, database }),
    timeoutMs: policy.timeoutMs,
    policy: policyOf(policy, loaded),
    permanentExitCodes: policy.permanentExitCodes,
  };
}

/**
 * How long the result of a search in PATH is kept. Without it, a busy runner would search again for
 * every command.
 */
const CACHE_MS = 1_000;

function cached<T>(clock: Clock, look: () => T): () => T {
  let last: { readonly atMs: number; readonly value: T } | null = null;
  return () => {
    if (last === null || clock.monotonicMs() - last.atMs >= CACHE_MS)
      last = { atMs: clock.monotonicMs(), value: look() };
    return last.value;
  };
}

function definedIn(env: Io["env"]): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).filter((entry): entry is [string, string] => entry[1] !== undefined),
  );
}

/**
 * Returns the directory in which commands run: the user's home, or `/` if there is none. It does
 * not depend on where the runner was started.
 */
function workingDirectory({ env }: Pick<Io, "env">): string {
  const home = homeOf(env);
  try {
    return statSync(home).isDirectory() ? home : "/";
  } catch {
    return "/";
  }
}
