/** Loads Bun's foreign function interface on first use, so that Node can import its callers. */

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
