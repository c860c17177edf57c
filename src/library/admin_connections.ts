/** The connections of the operator's calls. A read never waits behind a change. */
import { whenUnlocked } from "../app/operator/operations.ts";
import { isConnectionUrl } from "../core/text.ts";
import type { Store } from "../store/store.ts";
import { type Backend, onDemand, type Use } from "./backend.ts";
import { HERE } from "./handle.ts";

type Purpose = "read" | "write";

interface Slot {
  readonly use: Use<Store>;
  /** How many calls are using it. They all have the same purpose. */
  calls: number;
  purpose: Purpose;
}

/**
 * On PostgreSQL, a change that waits for a lock occupies its connection, so a second one is opened
 * while reads and changes overlap. On SQLite, one connection is enough, because a change waits
 * between its statements.
 */
export function adminConnections(backend: Backend): Record<Purpose, Use<Store>> {
  const connection = (): Use<Store> => onDemand(() => backend.open("admin"), backend.idleMs);
  if (!isConnectionUrl(backend.path)) {
    const shared = connection();
    const use: Use<Store> = (work) => whenUnlocked(HERE, () => shared(work));
    return { read: use, write: use };
  }

  const first: Slot = { use: connection(), calls: 0, purpose: "read" };
  const second: Slot = { ...first, use: connection() };
  const useFor =
    (purpose: Purpose): Use<Store> =>
    (work) => {
      const slot =
        [first, second].find((each) => each.calls > 0 && each.purpose === purpose) ??
        (first.calls === 0 ? first : second);
      slot.purpose = purpose;
      slot.calls += 1;
      return slot.use(work).finally(() => (slot.calls -= 1));
    };
  return { read: useFor("read"), write: useFor("write") };
}
