/** Deduplicates per destination when one message is enqueued for several. */
import { OutboxError } from "../../core/errors.ts";
import type { CheckedRequest } from "../../core/request.ts";
import { sha256 } from "../../platform/hash.ts";
import type { EnqueueStore } from "../../store/entry.ts";
import { SCOPE } from "../../store/fanout.ts";

export interface AddressedRequest extends CheckedRequest {
  /** How many destinations `--to` named. Absent if the request has its own. */
  readonly fanout?: number;
}

/** Leaves room for the longest scope within the 1,024 bytes of a dedup key. */
const MAX_KEY_BYTES = 980;

/** Any destination other than a short name is hashed, because a URL can be long or secret. */
function scopedKey({ dedup_key: key, deliver_to: to }: CheckedRequest): string {
  return `${key}${SCOPE}${/^[\w.@+#-]{1,40}$/.test(to) ? to : `~${sha256(to).slice(0, 32)}`}`;
}

/**
 * Scopes the dedup keys of a fan-out to their destinations. If a destination already has a message
 * with the plain or the scoped key, that form is used again. A repeat is thus recognized even when
 * `--to` grows from one destination to several, or shrinks to one.
 * @throws OutboxError `data`
 */
export async function withScopedKeys(
  entry: EnqueueStore,
  requests: readonly AddressedRequest[],
): Promise<readonly CheckedRequest[]> {
  const keys = requests.flatMap((request) =>
    request.dedup_key === null || request.fanout === undefined
      ? []
      : [request.dedup_key, scopedKey(request)],
  );
  if (keys.length === 0) return requests;

  const holders = await entry.keyHolders(keys);
  const held = new Map(holders.map(({ dedup_key, deliver_to }) => [dedup_key, deliver_to]));
  return requests.map((request) => {
    const { dedup_key: key, deliver_to: to, fanout } = request;
    if (key === null || fanout === undefined) return request;
    if (fanout > 1 && Buffer.byteLength(key) > MAX_KEY_BYTES)
      throw new OutboxError(
        "data",
        "the dedup key is too long for several destinations; nothing was stored",
        `use at most ${MAX_KEY_BYTES} bytes`,
      );

    const scoped = scopedKey(request);
    const isScoped = held.get(scoped) === to || (fanout > 1 && held.get(key) !== to);
    return isScoped ? { ...request, dedup_key: scoped } : request;
  });
}
