/** The library as a package of a project that has settings of its own. */
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Reader } from "./docs/reader.ts";

/** Takes every public name, and knows what each gives. */
const PROGRAM = `
import { Database } from "bun:sqlite";
import { ack, type AckOutcome, type Answer, type Begun, cancel, type Changed, type ChangeFilter, type Claim, type ClaimedAnswer, type ClaimOptions, countPending, deliver, type DeliverOptions, type Delivery, type Dispatch, enqueue, type EnqueueRequest, type Filter, get, type Handler, type HandlerInput, type Id, inbox, type InboxClaim, install, list, type Listed, type ListFilter, type OperatorOptions, type OperatorOutcome, OutboxError, purge, type PurgeOptions, retry, type RetryOptions, type RevivalOptions, revive, type Status, type Trouble, type ErrorKind } from "outbox";

export type All = [
  AckOutcome, Answer, Begun, Changed, ChangeFilter, Claim, ClaimedAnswer, ClaimOptions, DeliverOptions, Delivery, Dispatch, EnqueueRequest, Filter, Handler, HandlerInput, Id,
  InboxClaim, Listed, ListFilter, OperatorOptions, OperatorOutcome, PurgeOptions, RetryOptions, RevivalOptions, Status, Trouble,
];
export const kinds = (kind: Trouble, other: ErrorKind): [ErrorKind, Trouble] => [kind, other];
const db = new Database("shop.db", { strict: true });
install(db);
const { id, status }: { id: string; status: Status } = enqueue(db, { kind: "k", deliver_to: "d", body: { n: 1 } });
const { claim, refusal } = enqueue(db, { kind: "k", deliver_to: "d" }, { claim: true });
if (claim !== null) {
  const delivery = await deliver(db, claim, ({ dispatch, signal }) => fetch(dispatch.deliver_to, { signal }));
  if (delivery.outcome === "failed") console.log(delivery.error);
}
const seqs: number[] = list(db, { status: ["pending", "dead_letter"] }).map((row) => row.seq);
const answers: string[] = revive(db, ["seat-1"], { reset_epoch: 0 }).map((answer) => answer.outcome);
const acked: boolean = ack(db, id, "token") === "acked";
const dead: Dispatch | null = get(db, 1);
const filter: ChangeFilter = { kind: "k", reason: ["max_attempts"] };
const many: Changed[] = [retry(db, filter, { expires_at: 5e9 }), cancel(db, { all: true }), purge(db, { status: "delivered" })];
console.log(many.map(({ changed, refused }) => changed + refused));
const begun: Begun = inbox.begin(db, "billing", id);
if (begun.outcome === "begun") {
  const kept: InboxClaim = begun.claim;
  const ended: "completed" | "abandoned" | "lost" = Math.random() < 0.5 ? inbox.complete(db, kept) : inbox.abandon(db, kept);
  console.log(ended);
}
console.log(countPending(db).toFixed());
for (const { outcome } of [retry(db, 1, { actor: "me" }), cancel(db, 1), purge(db, 1, { force: true })]) console.log(outcome);
try {
  enqueue(db, { kind: "", deliver_to: "d" });
} catch (error) {
  if (error instanceof OutboxError) console.log(error.kind, error.hint);
}
console.log(status, refusal, seqs, answers, acked, dead);
`;

const EVERY_CHECK = {
  exactOptionalPropertyTypes: true,
  noUncheckedIndexedAccess: true,
  isolatedModules: true,
};

test.each([
  ["a bundler's resolution and every check there is", { ...EVERY_CHECK, lib: ["ESNext", "DOM"] }],
  ["Node's resolution", { module: "NodeNext", moduleResolution: "NodeNext" }],
])("a strict program type-checks against the package, with %s", (_, otherwise) => {
  using reader = new Reader();
  reader.write("~/package.json", '{ "type": "module" }');
  reader.write("~/shop.ts", PROGRAM);
  expect(reader.typeCheck("~/shop.ts", otherwise)).toEqual({ code: 0, text: "" });
});

test("its mistakes are found", () => {
  using reader = new Reader();
  reader.write("~/shop.ts", 'import { enqueue } from "outbox";\nenqueue(5, { kind: "k" });\n');
  expect(reader.typeCheck("~/shop.ts", { skipLibCheck: true })).toMatchObject({
    code: 1,
    text: expect.stringContaining("error TS2345"),
  });
});

const DOUBLE = readFileSync(join(import.meta.dir, "compatibility/double.ts"), "utf8");

test("a double of Outbox that was written against 0.3.0 compiles", () => {
  using reader = new Reader();
  reader.write("~/double.ts", DOUBLE);
  expect(
    reader.typeCheck("~/double.ts", EVERY_CHECK),
    "A new member of an exported type must be optional; see CONTRIBUTING.md",
  ).toEqual({ code: 0, text: "" });
});

test("deliver is typed by the kinds, and a double of an inferred outbox needs none", () => {
  using reader = new Reader();
  reader.write("~/double.ts", DOUBLE);
  reader.write(
    "~/shop.ts",
    `import { Database } from "bun:sqlite";
    import { createOutbox, type Handlers, type OutboxWithDeliver, typed, withDeliver } from "outbox";
    import { outbox as double } from "./double.ts";

    const db = new Database("shop.db");
    const kinds = { paid: { body: typed<{ order: number }>() } };
    const outbox = withDeliver(createOutbox(db, { kinds }));
    const answer = outbox.enqueue(db, "paid", { order: 7 });
    await outbox.deliver(answer, { paid: ({ body }) => body.order.toFixed() }, { grace: "1s" });
    // @ts-expect-error
    await outbox.deliver([answer], { typo() {} });
    export const named: OutboxWithDeliver<typeof kinds> = outbox;

    export const handlers: Handlers<typeof outbox> = { paid: ({ body }) => body.order.toFixed() };

    const plain = createOutbox(db);
    await plain.deliver?.(answer, { paid() {} });
    export const doubles: [typeof plain, typeof createOutbox] = [double, () => double as never];`,
  );
  expect(reader.typeCheck("~/shop.ts", EVERY_CHECK)).toEqual({ code: 0, text: "" });
});

test("an OutboxClient is a typed Outbox that can be spread and extended, but not forged", () => {
  using reader = new Reader();
  reader.write(
    "~/shop.ts",
    `import { Database } from "bun:sqlite";
    import { type Answer, cancelByKey, circuits, forTenant, type Handlers, type Kinds, type Outbox, OutboxClient, prometheusMetrics, typed, withDeliver, workerHealth } from "outbox";

    const db = new Database("shop.db");
    const kinds = { paid: { body: typed<{ order: number }>() } };
    const outbox = new OutboxClient(db, { kinds });
    const handlers: Handlers<typeof outbox> = { paid: ({ body }) => body.order.toFixed() };
    const answer: Answer = outbox.enqueue(db, "paid", { order: 7 });
    await outbox.deliver(answer, handlers);
    // @ts-expect-error
    outbox.enqueue(db, "paid", { order: "7" });
    // @ts-expect-error
    outbox.work({ typo() {} });
    // @ts-expect-error
    await outbox.count({ limit: 1 });

    export const older: Outbox<typeof kinds>[] = [outbox, { ...outbox }, withDeliver(outbox)];
    export const generic = <K extends Kinds>(client: OutboxClient<K>): Outbox<K> => client;
    export const results = [cancelByKey(outbox, db, "k"), circuits(outbox), prometheusMetrics(outbox)];
    await forTenant(outbox, "acme").list();
    await workerHealth(outbox.work(handlers));

    const { work, ...rest } = outbox;
    export const isOk: boolean = (await { ...work(handlers) }.health()).ok;
    export const due: number | undefined = (await rest.forTenant("acme").count())[0]?.due;
    export const double: Pick<typeof outbox, "count"> = { count: async () => [] };
    // @ts-expect-error
    export const forged: typeof outbox = { ...outbox };

    export class Audited extends OutboxClient<typeof kinds> {
      override holds() { return super.holds(); }
    }`,
  );
  expect(reader.typeCheck("~/shop.ts", EVERY_CHECK)).toEqual({ code: 0, text: "" });
});

/** The interfaces that a double implements or returns, by the file that declares them. */
const IMPLEMENTED = {
  "library/api": [
    "Outbox",
    "Admin",
    "OutboxInbox",
    "Worker",
    "ChangeMessages",
    "StoredMessage",
    "Message",
  ],
  "library/filter": ["Changed"],
  "core/dispatch": ["Dispatch", "Transition", "Answer"],
  "store/view": ["Hold", "Metrics", "Lag"],
  "store/operations": ["Resumed"],
  "store/inbox": ["InboxClaim"],
};

test("the double stops compiling if one of its interfaces gains a required member", () => {
  const additions = Object.entries(IMPLEMENTED).map(([file, names]) => {
    const members = names.map((name) => `interface ${name} { addedTo${name}: true }`);
    return `declare module "${join(import.meta.dir, "../types", file)}.js" { ${members.join("\n")} }`;
  });
  using reader = new Reader();
  reader.write("~/double.ts", DOUBLE + additions.join("\n"));
  const { text } = reader.typeCheck("~/double.ts");
  const missed = Object.values(IMPLEMENTED)
    .flat()
    .filter((name) => !new RegExp(`addedTo${name}\\b`).test(text));
  expect(missed, text).toEqual([]);
});
