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

/** Returns the HMAC-SHA256 of a prefix and a body, in base64. */
export function hmac(key: Uint8Array, prefix: string, body: Uint8Array): string {
  const hasher =
    typeof Bun === "undefined"
      ? process.getBuiltinModule("node:crypto").createHmac("sha256", key)
      : new Bun.CryptoHasher("sha256", key);
  hasher.update(prefix);
  hasher.update(body);
  return hasher.digest().toString("base64");
}
