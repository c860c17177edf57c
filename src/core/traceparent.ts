/** Validates W3C trace context. Both engines apply the same rule to SQL callers. */

/** Returns undefined unless the value is a traceparent. Drops fields that later versions add. */
export function validTraceparent(value: unknown): string | undefined {
  if (typeof value !== "string" || (value.startsWith("00") && value.length > 55)) return undefined;
  const fields = /^(?!ff)[\da-f]{2}-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2}(?=-|$)/;
  return fields.exec(value)?.[0];
}
