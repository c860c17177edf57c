/**
 * Writes a whole file or nothing, and explains errors in words. The text goes through the
 * descriptor that created the file, because other users may rename files in their directories.
 */
import {
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  fsyncSync,
  openSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { isDenied, OutboxError, refusedCode } from "../core/errors.ts";
import { copyAcl } from "./libc.ts";
import { fileError } from "./files.ts";

/** Creates a file. Never overwrites an existing one. */
export function writeNewFile(path: string, text: string | Uint8Array, mode = 0o600): void {
  const fill = (descriptor: number): void => {
    writeFileSync(descriptor, text);
    fsyncSync(descriptor);
  };
  explainingRefusal(path, () => makeFile(path, mode, fill));
}

/**
 * Replaces a file in one step, so that a reader finds either the old text or the new one, also
 * after a power cut. An existing file keeps its group, mode and access control list, and gains no
 * reader at any time. A new one has mode 0644, without what the umask forbids.
 * @param suffix makes the name of the temporary file unique
 */
export function replaceFile(path: string, text: string | Uint8Array, suffix: string): void {
  explainingRefusal(path, () => {
    const before = statSync(path, { throwIfNoEntry: false });
    if (before !== undefined && !before.isFile())
      throw new OutboxError("io", `cannot replace ${path}: not a regular file`, "specify a file");

    const fresh = `${path}.${suffix}`;
    makeFile(fresh, before === undefined ? 0o644 : 0o600, (descriptor) => {
      writeFileSync(descriptor, text);
      if (before !== undefined) {
        const isKept = keepGroup(descriptor, before.gid) && copyAcl(path, descriptor);
        // If the group or ACL was not kept, the group bits apply to different users, so they may
        // grant no more than the bits for others.
        fchmodSync(descriptor, before.mode & (isKept ? 0o777 : 0o707 | ((before.mode & 0o7) << 3)));
      }
      fsyncSync(descriptor);
      renameSync(fresh, path);
    });
  });
}

/**
 * Gives the file to `group`. Returns false if that is denied: only root and the group's members may
 * do it.
 */
function keepGroup(descriptor: number, group: number): boolean {
  const { uid, gid } = fstatSync(descriptor);
  try {
    if (gid !== group) fchownSync(descriptor, uid, group);
    return true;
  } catch (error) {
    if (!isDenied(error)) throw error;
    return false;
  }
}

/**
 * Creates and fills a file, and removes it if that fails. `wx` follows no link and opens no
 * existing file.
 */
function makeFile(path: string, mode: number, fill: (descriptor: number) => void): void {
  const descriptor = openSync(path, "wx", mode);
  try {
    fill(descriptor);
  } catch (error) {
    rmSync(path, { force: true });
    throw error;
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Calls `write`, which writes at this path.
 * @throws OutboxError with the reason why the path cannot be written
 */
export function explainingRefusal(path: string, write: () => void): void {
  try {
    write();
  } catch (error) {
    throw error instanceof OutboxError ? error : refusal(path, error);
  }
}

function refusal(path: string, error: unknown): OutboxError {
  const code = refusedCode(error);
  if (code === "EEXIST")
    return new OutboxError("no", `${path} already exists`, "edit it, or choose another path");
  if (code === "ENOENT" || code === "ENOTDIR")
    return new OutboxError(
      "io",
      `cannot write ${path}: its directory does not exist`,
      "create it first",
    );
  const hint = isDenied(error) ? "choose a writable directory" : "";
  return fileError(`cannot write ${path}`, error, hint);
}
