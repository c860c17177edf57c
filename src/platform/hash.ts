/**
 * Returns a value for comparing long texts: a fast hash on Bun, and the text itself elsewhere. It
 * differs between runtimes, so it must never be stored in a database.
 */
export function checksum(text: string): string {
  return typeof Bun === "undefined" ? text : String(Bun.hash(text));
}

/** Returns a hash that is safe to store, in hex. */
export function sha256(text: string): string {
  if (typeof Bun === "undefined")
    return process.getBuiltinModule("node:crypto").createHash("sha256").update(text).digest("hex");
  return Bun.CryptoHasher.hash("sha256", text, "hex");
}
