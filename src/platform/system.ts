/**
 * Helpers for system calls. Built-in modules are loaded on first use, because they are slow to load
 * or missing in Node.
 */

type Ffi = typeof import("bun:ffi");

/** @throws on a runtime other than Bun */
export function ffi(): Ffi {
  const loaded = process.getBuiltinModule("bun:ffi");
  if (loaded === undefined) throw new Error("this runtime cannot call C functions");
  return loaded as Ffi;
}

/** @throws TypeError for a NUL, which would cut the text short. Callers check for it first. */
export function cText(text: string): Uint8Array {
  if (text.includes("\0")) throw new TypeError("path contains a NUL character");
  return new TextEncoder().encode(`${text}\0`);
}

export function nodeFs(): typeof import("node:fs") {
  return process.getBuiltinModule("node:fs");
}

/** Returns null if the call throws, for whatever reason. */
export function orNull<T>(call: () => T): T | null {
  try {
    return call();
  } catch {
    return null;
  }
}

/** Reads a whole small file; null if it cannot be read. */
export function readText(path: string): string | null {
  return orNull(() => nodeFs().readFileSync(path, "utf8"));
}
