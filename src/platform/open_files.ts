/** Finds the other processes that have a file open. Those of other users may be hidden. */
import { spawnSync } from "node:child_process";
import { readdirSync, readlinkSync } from "node:fs";
import { basename } from "node:path";
import { tryStats } from "./files.ts";
import { hasOwnProc } from "./linux.ts";
import { orNull, readText } from "./system.ts";

/**
 * @param real a path without links
 * @returns the name of each process by its ID
 */
export function processesUsing(real: string): Map<string, string> {
  const found = new Map(hasOwnProc() ? fromProc(real) : fromLsof(real));
  found.delete(String(process.pid));
  return found;
}

function fromProc(real: string): [string, string][] {
  const file = tryStats(real);
  const isOfFile = (descriptor: string): boolean => {
    const target = orNull(() => readlinkSync(descriptor)) ?? "";
    if (target === `${real} (deleted)`) return true;
    // A container has the file in another directory. Other files may be on a disk that hangs.
    const open = basename(target) === basename(real) ? tryStats(descriptor) : null;
    return open !== null && open.ino === file?.ino && open.dev === file.dev;
  };
  const namesIn = (directory: string): string[] => orNull(() => readdirSync(directory)) ?? [];
  return namesIn("/proc")
    .filter((name) => /^\d+$/.test(name))
    .filter((pid) => namesIn(`/proc/${pid}/fd`).some((fd) => isOfFile(`/proc/${pid}/fd/${fd}`)))
    .map((pid) => [pid, readText(`/proc/${pid}/comm`)?.trim() ?? "unknown"]);
}

function fromLsof(real: string): [string, string][] {
  const options = { env: { PATH: "/usr/sbin:/usr/bin" }, timeout: 10_000 };
  const fields = orNull(() => spawnSync("lsof", ["-Fpc", "--", real], options).stdout.toString());
  const processes = (fields ?? "").matchAll(/^p(\d+)\nc(.*)$/gm);
  return Array.from(processes, ([, pid = "", name = ""]) => [pid, name]);
}
