/** Checks a settings file by the schema, and makes all settings from it. */
import * as v from "valibot";
import type { Place } from "./file.ts";
import { type Problem, problemOf } from "./kinds.ts";
import { databasesOf, policiesOf } from "./resolve.ts";
import { FILE, type File, type Route } from "./schema.ts";
import type { RoutePolicy, RunnerPolicy, RunnerSettings, Settings } from "./settings.ts";
import { found } from "./wording.ts";

export type Interpreted =
  { readonly settings: RunnerSettings } | { readonly problems: readonly Problem[] };

/**
 * Interprets the value that a YAML parser returned. Null and undefined stand for an empty file, or
 * none.
 */
export function interpret(raw: unknown, place: Place): Interpreted {
  const checked = check(raw);
  if ("problems" in checked) return checked;
  const policies = policiesOf(checked.file.dispatch, place);
  return "problems" in policies
    ? policies
    : { settings: settingsOf(checked.file, policies, place) };
}

function check(raw: unknown): { readonly file: File } | { readonly problems: readonly Problem[] } {
  if (Array.isArray(raw) || (typeof raw !== "object" && raw !== undefined)) {
    const message = `the file is ${found(raw)}, must be a mapping: names, each with a colon and a value`;
    return { problems: [{ path: [], of: "value", message }] };
  }
  const result = v.safeParse(FILE, raw ?? {});
  return result.success ? { file: result.output } : { problems: result.issues.map(problemOf) };
}

function settingsOf(
  { database, sources, dispatch, run, alerts, retention, limits, log }: File,
  policies: Settings["dispatch"],
  place: Place,
): RunnerSettings {
  const routes = [...policies.routes].map(([kind, policy]) => {
    const route = dispatch.routes.get(kind) ?? null;
    return [kind, policy === null ? null : runnerPolicy(policy, route, dispatch)] as const;
  });
  return {
    ...databasesOf(database, sources, place),
    dispatch: {
      default: runnerPolicy(policies.default, null, dispatch),
      routes: new Map(routes),
      concurrency: dispatch.concurrency,
      perDestination: dispatch.per_destination,
      paceMs: dispatch.pace,
      onConfigError: dispatch.on_config_error,
      circuit: { failures: dispatch.circuit.failures, cooldownMs: dispatch.circuit.cooldown },
    },
    run: { intervalMs: run.interval, shutdownGraceMs: run.shutdown_grace },
    alerts: { to: alerts.to ?? null, on: alerts.on },
    retention: {
      deliveredMs: retention.delivered,
      deadLetterMs: retention.dead_letter,
      inboxMs: retention.inbox,
    },
    limits: { payloadBytes: limits.payload, outputBytes: limits.output },
    log,
  };
}

function runnerPolicy(
  policy: RoutePolicy,
  route: Route | null,
  dispatch: File["dispatch"],
): RunnerPolicy {
  return {
    ...policy,
    timeoutMs: route?.timeout ?? dispatch.timeout,
    permanentExitCodes: route?.permanent_exit_codes ?? dispatch.permanent_exit_codes,
    // The new object has no prototype, like those that the schema makes.
    env:
      route?.env === undefined
        ? dispatch.env
        : Object.assign(Object.create(null) as Record<string, string>, dispatch.env, route.env),
  };
}
