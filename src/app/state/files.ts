/** Reads and writes the small JSON files of the state directory. */
import * as v from "valibot";
import { OutboxError, refusedCode } from "../../core/errors.ts";
import { fileError, tryStats } from "../../platform/files.ts";
import { nodeFs, orNull } from "../../platform/system.ts";
import type { HostProcess } from "../context.ts";

export function readStateFile<T extends object>(
  path: string,
  schema: v.GenericSchema<T>,
): T | "missing" | "unreadable" {
  try {
    // Reading a pipe would never end.
    if (!nodeFs().statSync(path).isFile()) return "unreadable";
    return v.parse(schema, JSON.parse(nodeFs().readFileSync(path, "utf8")));
  } catch (error) {
    return refusedCode(error) === "ENOENT" ? "missing" : "unreadable";
  }
}

/**
 * Replaces a private file in one step, and creates its directory.
 * @param hint what the error adds if the file cannot be written
 * @throws OutboxError
 */
export function writeStateFile(
  path: string,
  content: object,
  { uid, entropy }: HostProcess,
  hint = "",
): void {
  const directory = path.slice(0, path.lastIndexOf("/"));
  if (isOthersDirectory(directory, uid))
    throw new OutboxError("permission", `${directory} belongs to another user`, "use sudo -H");

  const { mkdirSync, renameSync, unlinkSync, writeFileSync } = nodeFs();
  const fresh = `${path}.${entropy.token()}`;
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeFileSync(fresh, `${JSON.stringify(content)}\n`, { flag: "wx", mode: 0o600 });
    renameSync(fresh, path);
  } catch (error) {
    orNull(() => unlinkSync(fresh));
    throw fileError(`cannot write ${path}`, error, hint);
  }
}

/** Under `sudo -E`, a private directory of root would lock the user out of their own state. */
export function isOthersDirectory(directory: string, uid: number): boolean {
  return uid === 0 && ownerOf(directory) !== 0;
}

/** Returns the owner of a directory, or of its nearest parent that exists. */
export function ownerOf(directory: string): number {
  if (directory === "") return 0;
  return tryStats(directory)?.uid ?? ownerOf(directory.slice(0, directory.lastIndexOf("/")));
}
