/** Changes by filter, between whose batches the other processes work, and their check. */
import type { Selection } from "../../../src/store/view.ts";
import type { Action } from "./actions.ts";
import type { SimulatedHost } from "./host.ts";
import type { Row } from "./journal.ts";

/** The pause of the real command, and the time after which a batch ends. */
const PAUSE_MS = 25;
const BATCH_MS = 30;

/** Changes one message in each batch. None that is to be withdrawn may start because of that. */
export async function changeMany(
  host: SimulatedHost,
  { verb, to, failing = false }: Extract<Action, { do: "change many" }>,
): Promise<void> {
  const { rows, claims, fail } = host.checker.state;
  const process = host.spawn();
  let ms = 0;
  const clock = { ...process.clock, monotonicMs: () => (ms += BATCH_MS) };
  const deps = { clock, entropy: host.entropy };
  const store = host.production.createStore(host.handle(process), ":memory:", deps);
  const selection: Selection = {
    ...(to !== null && { to: [to] }),
    ...(failing && { failing, status: ["pending"] }),
  };
  const change = verb === "retry" ? { verb, gapS: 0, expiresInS: null } : { verb, force: false };
  const batches = store.changeMany({ selection, change, actor: "anna", dryRun: false });
  /** The selected messages that have waited since the start, as they were then. */
  let waiting = [...rows.values()].filter(
    (row) =>
      verb === "cancel" &&
      !failing &&
      row.status === "pending" &&
      (to ?? row.deliver_to) === row.deliver_to,
  );
  const withdrawn: Row[] = [];
  const isUnblocked = ({ seq, ordering_key: key }: Row): boolean =>
    key !== null && withdrawn.some((older) => older.ordering_key === key && older.seq < seq);
  while (!(await batches.next()).done) {
    withdrawn.push(
      ...waiting.filter(({ seq }) => rows.get(seq)?.reason_code.endsWith("cancelled")),
    );
    waiting = waiting.filter(({ seq }) => rows.get(seq)?.status === "pending");
    const claimed = claims.size;
    await clock.sleep(PAUSE_MS);
    for (const { is } of claims.values().drop(claimed))
      if (isUnblocked(is) && waiting.some(({ seq }) => seq === is.seq))
        fail("withdrawal", `row ${is.seq} was sent because its own cancel had unblocked it`);
    waiting = waiting.filter(({ seq }) => rows.get(seq)?.status === "pending");
  }
  process.end();
}
