/** A fast checksum. It differs between runtimes, so it must never be stored in a database. */
export function checksum(text: string): string {
  if (typeof Bun !== "undefined") return String(Bun.hash(text));
  return process.getBuiltinModule("node:crypto").hash("sha256", text);
}
