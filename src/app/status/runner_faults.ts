/** Tells which of a runner's reported faults concern a kind, and whether they may have ended. */
import { lstatSync, statSync } from "node:fs";
import { CRON_TICK_S, type Deliverer } from "../../diagnostics/deliverer.ts";
import type { KindFault } from "../../diagnostics/verdict.ts";
import { policyFor, type SettingsReadResult } from "../../settings/settings.ts";
import { find } from "../../transport/command/look_up.ts";

/** Whether a runner is on this machine, and has read this settings file. */
export function usesSettings({ evidence }: Deliverer, file: string | null): boolean {
  return evidence?.report?.file === file && evidence.standing !== "unknown";
}

/** @param localNow the same moment as the database's `now`, by the clock that dates the files */
export function faultsOfKind(
  runner: Deliverer,
  kind: string,
  { file, settings }: SettingsReadResult,
  now: number,
  localNow: number,
): KindFault[] {
  const { report, since = now, standing } = runner.evidence ?? {};
  if (report === undefined) return [];

  const hasOwnRoute = usesSettings(runner, file) && settings.dispatch.routes.has(kind);
  const own = report.faults.filter(({ route }) => (route === null ? !hasOwnRoute : route === kind));
  return own.map((fault) => {
    const policy = policyFor(settings, kind);
    const command = find(policy?.notify_template?.[0] ?? "", { PATH: report.path, ...policy?.env });
    const files = [report.file ?? file, command.kind === "found" ? command.path : null];
    // A changed file counts as a repair only until the runner checks again. A continuous runner
    // repeats its checks, but notices a fault at a command's start only when a message is due.
    const ageS = runner.is === "cron" || fault.is_at_start ? now - since : CRON_TICK_S;
    const isRepaired = standing !== "unknown" && files.some((it) => hasChanged(it, ageS, localNow));
    return { ...fault, isRepaired };
  });
}

/** Whether a file was written, moved, linked or given another mode within this time. */
export function hasChanged(file: string | null, withinS: number, localNow: number): boolean {
  if (file === null) return false;
  try {
    return [statSync(file), lstatSync(file)]
      .flatMap(({ mtimeMs, ctimeMs }) => [mtimeMs, ctimeMs])
      .map((atMs) => localNow - atMs / 1_000)
      .some((ageS) => ageS > -1 && ageS < withinS);
  } catch {
    // A file that this user cannot see proves nothing.
    return false;
  }
}
