/**
 * Two pieces of code say what messages wait for. One SQL statement counts all messages, and a
 * function explains a single one. Here both must agree on the same databases.
 */
import { expect, test } from "bun:test";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { noCommand } from "../../src/diagnostics/causes.ts";
import type { ExplainContext, Explainable } from "../../src/diagnostics/explain_context.ts";
import { causeOf } from "../../src/diagnostics/waiting_cause.ts";
import { hostClock, hostEntropy } from "../../src/platform/host.ts";
import { openStore } from "../../src/store/open.ts";
import type { Store } from "../../src/store/store.ts";
import { Past } from "../cli/past.ts";

const NOW = 1_797_492_397;
const FAULTY = "k2";

/** Returns pseudorandom numbers (mulberry32), the same for each seed. */
function dice(seed: number): (sides: number) => number {
  let state = seed;
  return (sides) => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) % sides;
  };
}

async function crowd(path: string, seed: number): Promise<void> {
  using past = await Past.at(path, NOW);
  const roll = dice(seed);
  for (let seq = 1; seq <= 120; seq += 1) {
    const reported = {
      to: `d${roll(5)}`,
      kind: `k${roll(3)}`,
      ago: "2h",
      ...(roll(3) === 0 ? { key: `key-${roll(4)}` } : {}),
      ...(roll(4) === 0 ? { dueIn: "1h" } : {}),
      ...(roll(12) === 0 ? { expiresIn: "1h1m" } : {}),
    };
    past.message(seq, reported);
    const failures = roll(4) === 0 ? 1 + roll(7) : 0;
    const againIn = roll(2) === 0 ? { againIn: "5m" } : {};
    if (failures > 0) past.fails(seq, { ago: "1h", exit: 1, ...againIn }, failures);
    if (roll(10) === 0) past.claim(seq, "3s", "desk 4711 8839201");
  }
  past.hold("d1", "1h").cutOff("d2", "1h", roll(2) === 0 ? "10m" : "0");
}

async function open(path: string): Promise<Store> {
  const options = {
    path,
    missing: "refuse",
    createDirectory: false,
    checkFileSystem: false,
    allowNetworkFs: true,
    allowSharedDir: true,
    lockTimeoutMs: 1_000,
    uid: process.getuid?.() ?? 0,
  } as const;
  return openStore(options, { clock: { ...hostClock, now: () => NOW }, entropy: hostEntropy });
}

async function explainContextOf(
  store: Store,
  rows: readonly Explainable[],
): Promise<ExplainContext> {
  const { holds, firsts, destinations } = await store.blockers(rows);
  const view = {
    now: NOW,
    zone: { utcOffsetS: () => 0 },
    naming: { source: null, flags: "" },
    configFlag: "",
    personOf: (actor: string) => actor,
    shown: (deliverTo: string) => deliverTo,
    service: "systemd",
  } as const;
  const fault = noCommand({ is: "missing", reason: "no command", looked: null }, view);
  return {
    ...view,
    deliverer: { is: "none", last: null, path: null },
    canSend: true,
    isBusy: false,
    standingOf: () => "unknown",
    faultOf: (kind) => (kind === FAULTY ? fault : null),
    holds: new Map(holds.map((hold) => [hold.id, hold])),
    firsts: new Map(firsts.map((row) => [row.seq, row])),
    destinations: new Map(destinations.map((each) => [each.deliver_to, each])),
  };
}

const SHARED = ["running", "no command", "held", "destination", "no runner"];

/**
 * Counts what each message waits for, one by one. A message behind another of its key gets the
 * reason of the first, if SHARED has that reason and the first is not waiting for a retry.
 */
async function countedOneByOne(store: Store): Promise<Readonly<Record<string, number>>> {
  const selection = { status: ["pending", "delivering"] } as const;
  const rows = await store.list({ selection, limit: 0, oldestFirst: true, after: null });
  const explainContext = await explainContextOf(store, rows);
  const names = rows.map((row) => {
    const own = causeOf(row, explainContext);
    const first = own.is === "key" ? explainContext.firsts.get(row.waits_for ?? 0) : undefined;
    const its = first === undefined ? own : causeOf(first, explainContext);
    const isRetry = its.is === "no runner" && first?.attempt !== 0;
    return nameOf(SHARED.includes(its.is) && !isRetry ? its : own);
  });
  return Object.fromEntries([...Map.groupBy(names, (name) => name)].map(([k, v]) => [k, v.length]));
}

const nameOf = ({
  is,
  whyForSeveral,
}: {
  readonly is: string;
  readonly whyForSeveral: string;
}): string => (["key", "destination", "held", "no command"].includes(is) ? whyForSeveral : is);

test.each([1, 2, 3, 4, 5, 6, 7, 8])(
  "all are counted under the same reasons, seed %d",
  async (seed) => {
    const directory = mkdtempSync(join(tmpdir(), "outbox-blockers-"));
    const path = join(directory, "o.db");
    try {
      await crowd(path, seed);
      const store = await open(path);
      const groups = await store.waitingGroups({
        faultyKinds: [FAULTY],
        soundKinds: [],
        isDefaultRouteFaulty: false,
      });
      const explainContext = await explainContextOf(
        store,
        groups.map(({ first }) => first),
      );
      const counted: Record<string, number> = {};
      for (const { first, count } of groups) {
        const name = nameOf(causeOf(first, explainContext));
        counted[name] = (counted[name] ?? 0) + count;
      }
      expect(counted).toEqual(await countedOneByOne(store));
      await store.close();
    } finally {
      rmSync(directory, { recursive: true });
    }
  },
);
