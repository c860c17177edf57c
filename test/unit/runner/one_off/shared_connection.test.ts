/** What the calls of `outbox.deliver` get if their statements are merged. */
import { expect, test } from "bun:test";
import type { Dispatch } from "../../../../src/core/dispatch.ts";
import { OutboxError } from "../../../../src/core/errors.ts";
import { hostClock } from "../../../../src/platform/host.ts";
import { SharedConnection } from "../../../../src/runner/one_off/shared_connection.ts";
import type { SettleAndClaimOptions } from "../../../../src/store/delivery.ts";
import type { Untried } from "../../../../src/store/given.ts";
import type { Store } from "../../../../src/store/store.ts";

const CIRCUIT = { failures: 0, cooldownS: 60 };
const OPTIONS = { holder: "h", circuit: CIRCUIT, kinds: new Map([["k", 15]]), perDestination: 1 };
const RUNNING = new AbortController().signal;
const message = (seq: number) => ({ id: `id ${seq}`, seq }) as Untried;

/** Its store claims every message, and refuses a transaction with the outcome of `refusedSeq`. */
function shared(refusedSeq?: number) {
  const transactions: number[][] = [];
  const store = {
    async claimGiven(messages: Untried[]) {
      transactions.push(messages.map(({ seq }) => seq));
      return messages;
    },
    async settleAndClaim({ settle, renew }: SettleAndClaimOptions) {
      const seqs = settle.map(({ claim }) => claim.seq);
      transactions.push(seqs);
      if (seqs.some((seq) => seq === refusedSeq)) throw new OutboxError("data", "refused");
      return { settled: seqs, renewed: renew.map(({ seq }) => seq), failingSeries: seqs };
    },
    close: async () => {},
  };
  const connection = new SharedConnection(hostClock, async () => store as unknown as Store);
  const write = (seq: number, circuit = CIRCUIT) => {
    const [settle, renew] = [[{ claim: { seq } as Dispatch }], [{ seq: -seq }]] as never[];
    return connection.write({ holder: "h", circuit, settle, renew }).catch(String);
  };
  return { connection, transactions, write };
}

test("writes with the same circuit options share a transaction, and get their own results", async () => {
  const { transactions, write } = shared();
  const results = await Promise.all([write(1), write(2, { ...CIRCUIT, failures: 5 }), write(3)]);
  expect(results).toMatchObject([1, 2, 3].map((seq) => ({ settled: [seq], renewed: [-seq] })));
  expect(results.map(({ failingSeries }) => failingSeries)).toEqual([[1, 3], [2], []]);
  expect(transactions).toEqual([[1, 3], [2]]);
});

test("a refused outcome fails only its own write", async () => {
  const { write } = shared(2);
  expect(await Promise.all([1, 2, 3, 4].map((seq) => write(seq)))).toMatchObject([
    { settled: [1] },
    expect.stringContaining("refused"),
    { settled: [3] },
    { settled: [4] },
  ]);
});

test("of two calls that name one message, only the first gets the claim", async () => {
  const { connection } = shared();
  const claim = () => connection.claim([message(1)], OPTIONS, RUNNING);
  expect(await Promise.all([...claim(), ...claim()])).toEqual([message(1), "taken"]);
});

test("claims share a transaction only if their limits are equal, and a stopped call claims nothing", async () => {
  const { connection, transactions } = shared();
  await Promise.all([
    ...connection.claim([message(1)], OPTIONS, RUNNING),
    ...connection.claim([message(2)], { ...OPTIONS, kinds: new Map([["k", 1]]) }, RUNNING),
    ...connection.claim([message(3)], { ...OPTIONS }, RUNNING),
    ...connection.claim([message(4)], OPTIONS, AbortSignal.abort()),
  ]);
  expect(transactions).toEqual([[1, 3], [2]]);
});

test("work that is still queued does not reopen a closed connection", async () => {
  const { connection, transactions, write } = shared();
  const queued = write(1);
  await connection.close();
  expect([await queued, transactions]).toEqual([expect.stringContaining("closed"), []]);
});
