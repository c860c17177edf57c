/** Finds the process of the agent in a pane, and what its environment says. */
import type { Zone } from "../../core/clock.ts";
import { fixedZone, namedZone } from "../../core/time_zones.ts";
import { sha256 } from "../../platform/hash.ts";
import { holderOf, hostName, parseHolder, thisBoot } from "../../platform/host.ts";
import { environmentOf, type Process } from "../../platform/linux.ts";
import { orNull } from "../../platform/system.ts";
import { agentNamed } from "../screen/agents.ts";
import { programName } from "./program_names.ts";
import { descendants } from "./receiver.ts";

export interface AgentProcess {
  readonly pid: string;
  readonly program: string;
  /** Tells it from every other process, also from a later one with its ID. */
  readonly holder: string;
  /** Identifies this boot of its machine, which a new host name does not change. */
  readonly boot?: string | undefined;
}

/** Returns the outermost known agent in the foreground of a terminal, or of one within it. */
export function agentIn(all: readonly Process[], terminal: string): AgentProcess | null {
  const front = all.filter((each) => each.terminal === terminal && each.isForeground);
  const inner = descendants(all, front).filter((it) => it.terminal !== "" && it.isForeground);
  const agents = [...front, ...inner].filter((each) => agentNamed(programName(each)));
  const started = agents.flatMap((each) => descendants(all, [each]));
  const agent = agents.find((each) => !started.includes(each));
  return agent === undefined ? null : processOf(agent);
}

export function processOf(found: Process): AgentProcess {
  const { pid } = found;
  return { pid, program: programName(found), holder: holderOf(pid), boot: bootMark() };
}

let boot: string | null | undefined;

export function bootMark(): string | undefined {
  boot ??= thisBoot();
  return boot === null ? undefined : sha256(boot).slice(0, 12);
}

/** Returns a stored holder with today's host name, if it is one of this boot of this machine. */
export function holderToday(holder: string, itsBoot: string | undefined): string {
  const host = parseHolder(holder)?.host;
  const isHere = host !== undefined && itsBoot !== undefined && itsBoot === bootMark();
  return isHere ? hostName() + holder.slice(host.length) : holder;
}

/** Returns the time zone and `TZ` of a process; null if they are the same as ours, or unknown. */
export function zoneOf(
  { pid }: AgentProcess,
  ours: string | undefined,
): { readonly zone: Zone; readonly TZ: string | undefined } | null {
  const variables = environmentOf(pid);
  const TZ = variables?.find((each) => each.startsWith("TZ="))?.slice(3);
  if (variables === null || TZ === ours) return null;
  const zone = (TZ && namedZone(TZ.replace(/^:?(?:\/.*zoneinfo\/)?/, ""))) || currentOffsetIn(TZ);
  return zone && { zone, TZ };
}

/**
 * Asks `date`, because only the C library can read a rule such as `JST-9`, or find the system's
 * zone while our own `TZ` names another.
 */
function currentOffsetIn(TZ: string | undefined): Zone | null {
  const printed = orNull(() => Bun.spawnSync(["/bin/date", "+%z"], { env: { TZ } }).stdout);
  const [, sign, hours, minutes] = /^([+-])(\d\d)(\d\d)/.exec(String(printed)) ?? [];
  if (sign === undefined) return null;
  return fixedZone(Number(sign + hours) * 3_600 + Number(sign + minutes) * 60);
}
