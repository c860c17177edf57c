/** Turns what `node:http` has received into a `Reply`. */
import type { IncomingMessage } from "node:http";
import type { Reply } from "./network.ts";

export function replyOf(response: IncomingMessage): Reply {
  const { statusCode: status = 0, headers } = response;
  const chunks: AsyncIterator<Uint8Array, undefined> = response[Symbol.asyncIterator]();
  // A connection is reused only after its response was read, even if that has no body.
  const first = [chunks.next()];
  first[0]?.catch(() => {});
  return {
    ok: status >= 200 && status < 300,
    status,
    headers: { get: (name) => headers[name]?.toString() ?? null },
    body: { getReader: () => ({ read: () => first.pop() ?? chunks.next() }) },
  };
}

/**
 * Reads the head of a response that Node has refused. Its status still decides the outcome.
 * @returns null if it has no final status
 */
export function malformedReply(received: string): Reply | null {
  const heads = received.trimStart().split(/\r?\n\r?\n/);
  const head = heads.find((each) => !/^HTTP\/1\.[01] 1\d\d\b/.test(each)) ?? "";
  const status = Number(/^HTTP\/1\.[01] ([2-5]\d\d)(?:\s|$)/.exec(head)?.[1]);
  if (Number.isNaN(status)) return null;

  const lines = head.split("\n");
  const get = (name: string): string | null => {
    const line = lines.find((each) => each.toLowerCase().startsWith(`${name}:`));
    return line?.slice(name.length + 1).trim() ?? null;
  };
  return { ok: status < 300, status, headers: { get }, body: null };
}
