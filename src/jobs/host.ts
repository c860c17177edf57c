/**
 * Remembers which name this machine had first, because a laptop's name changes with its network.
 *
 * The state directory has one record for each first name, so two machines never own the same one. A
 * machine uses the record with its ID. Without one, it takes over a record whose first and last
 * names are both its own: it is then a reinstalled system, or a container with a new ID at each
 * start. A last name alone proves nothing, because DHCP passes names on. Otherwise, its present
 * name becomes its first name.
 *
 * Concurrent runs compute the same record, so they need no lock. If there is no machine ID, or no
 * record can be read, the present name counts.
 */
import * as v from "valibot";
import { sha256 } from "../platform/hash.ts";
import { hostName } from "../platform/host.ts";
import { machineId } from "../platform/machine_id.ts";
import { nodeFs, orNull } from "../platform/system.ts";
import { homeOf, stateDirectory } from "../settings/file.ts";
import type { HostProcess } from "../app/context.ts";
import { readStateFile, writeStateFile } from "../app/state/files.ts";

export interface Machine {
  readonly name: string;
  readonly id: string | null;
}

export interface KnownHost {
  /** The present host name, which texts show. */
  readonly name: string;
  /** The name under which the files of its jobs lie. */
  readonly firstName: string;
  /** Whether the present name is the first name of another machine, and so are the jobs under it. */
  readonly isNameTaken: boolean;
}

interface HostRecord {
  readonly machine: string;
  readonly firstName: string;
  readonly lastName: string;
}

function thisMachine(): Machine {
  return { name: hostName(), id: machineId() };
}

/** Writes nothing, so a command that only reads can call it. */
export function findHost(process: HostProcess, machine: Machine = thisMachine()): KnownHost {
  return hostAmong(readRecords(process, machine), machine);
}

/** Like `findHost`, but also stores the record. It ignores an error in writing it. */
export function rememberHost(process: HostProcess, machine: Machine = thisMachine()): KnownHost {
  const records = readRecords(process, machine);
  const host = hostAmong(records, machine);

  const stored = records.find(({ firstName }) => firstName === host.firstName);
  const isCurrent = stored?.machine === machine.id && stored.lastName === machine.name;
  if (machine.id === null || isCurrent) return host;

  const record = { machine: machine.id, firstName: host.firstName, lastName: machine.name };
  const path = `${hostsDirectory(process)}/${sha256(host.firstName).slice(0, 16)}.json`;
  orNull(() => writeStateFile(path, record satisfies HostRecord, process));
  return host;
}

/** The host that `--host` names. */
export function hostNamed(name: string): KnownHost {
  return { name, firstName: name, isNameTaken: false };
}

function hostAmong(records: readonly HostRecord[], { name, id }: Machine): KnownHost {
  if (id === null) return hostNamed(name);

  const own =
    records.find(({ machine }) => machine === id) ??
    records.find(({ firstName, lastName }) => firstName === name && lastName === name);
  const isNameTaken = records.some((each) => each !== own && each.firstName === name);
  const freeName = isNameTaken ? `${name}-${id.slice(0, 8)}` : name;
  return { name, firstName: own?.firstName ?? freeName, isNameTaken };
}

function hostsDirectory({ env }: HostProcess): string {
  return `${stateDirectory(homeOf(env), env)}/hosts`;
}

/** Skips damaged records. The order is the same in every run. */
function readRecords(process: HostProcess, { id }: Machine): readonly HostRecord[] {
  if (id === null) return [];

  const directory = hostsDirectory(process);
  const files = orNull(() => nodeFs().readdirSync(directory)) ?? [];
  const schema = v.object({ machine: v.string(), firstName: v.string(), lastName: v.string() });
  return files
    .filter((file) => file.endsWith(".json"))
    .toSorted()
    .map((file) => readStateFile(`${directory}/${file}`, schema))
    .filter((record) => typeof record !== "string");
}
