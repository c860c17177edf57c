/** The library as a package of a project that has settings of its own. */
import { expect, test } from "bun:test";
import { Reader } from "./docs/reader.ts";

/** Calls the methods of a client, and knows what each gives. */
const PROGRAM = `
import { Database } from "bun:sqlite";
import { type AckOutcome, type Admin, type Answer, type AsyncTransaction, type Begun, type Changed, type ChangeMessages, type Dispatch, type EnqueueRequest, type ErrorKind, type Filter, type Id, type InboxClaim, type Listed, type ListFilter, type MessageFilter, type OperatorOptions, type OperatorOutcome, OutboxClient, OutboxError, type OutboxRetryOptions, type RevivalOptions, type Status, type TenantMessages, type Trouble, typed, type Worker } from "outbox";

export type All = [AckOutcome, Answer, EnqueueRequest, Filter, Id, Listed, ListFilter, OperatorOptions, OperatorOutcome, RevivalOptions];
export const kinds = (kind: Trouble, other: ErrorKind): [ErrorKind, Trouble] => [kind, other];
const db = new Database("shop.db", { strict: true });
const outbox = new OutboxClient(db);
await outbox.install();
const answer = outbox.enqueue(db, "k", { n: 1 });
const { id, status }: { id: string; status: Status } = answer;
const { delivered } = await outbox.deliver(answer, { k: ({ dispatch, signal }) => fetch(dispatch.deliver_to, { signal }) });
const seqs: number[] = (await outbox.list({ status: ["pending", "dead_letter"] })).map((row) => row.seq);
const answers: string[] = outbox.revive(db, ["seat-1"], { reset_epoch: 0 }).map(({ outcome }) => outcome);
const acked: boolean = (await outbox.ack(id, "token")) === "acked";
const dead: Dispatch | null = await outbox.get(1);
const filter: MessageFilter = { kind: "k", reason: ["max_attempts"] };
const many: Changed[] = await Promise.all([outbox.retry(filter, { expires_at: 5e9 }), outbox.cancel({ all: true }), outbox.purge({ status: "delivered" })]);
console.log(many.map(({ changed, refused }) => changed + refused));
const begun: Begun = await outbox.inbox.begin("billing", id);
if (begun.outcome === "begun") {
  const kept: InboxClaim = begun.claim;
  const ended: "completed" | "abandoned" | "lost" = await (Math.random() < 0.5 ? outbox.inbox.complete(kept) : outbox.inbox.abandon(kept));
  console.log(ended);
}
for (const { outcome } of [await outbox.retry(1, { actor: "me" }), await outbox.cancel(1), await outbox.purge(1, { force: true })]) console.log(outcome);
try {
  outbox.enqueue(db, "", {});
} catch (error) {
  if (error instanceof OutboxError) console.log(error.kind, error.hint);
}
declare const tx: AsyncTransaction;
const shop = new OutboxClient(db, { kinds: { paid: { body: typed<{ order: number; by?: "card" | "cash" }>() }, note: {} } });
for (const entry of await shop.schedules()) {
  const { name, ...rest } = entry;
  for (const stored of [shop.schedule(db, name, entry), shop.schedule(db, name, { ...entry, paused: true }), shop.schedule(db, "copy", { ...rest, text: "hi", user_id: undefined }), outbox.schedule(db, name, { ...entry, cron: null, every: "1h" })]) console.log(stored.outcome);
  void shop.schedule(tx, name, { ...entry, paused: true }).then(({ outcome }) => outcome);
  // @ts-expect-error: the option is misspelt
  shop.schedule(db, name, { ...entry, pasued: true });
}
shop.schedule(db, "s", { kind: "paid", body: { order: 7, by: "card" }, cron: "@daily", every: null, missed: null });
shop.schedule(db, "s", { kind: "note", body: null, cron: "@daily" });
// @ts-expect-error: the body has no such field
shop.schedule(db, "s", { kind: "paid", body: { order: 7, bye: "card" }, cron: "@daily" });
// @ts-expect-error: the kind needs a body
shop.schedule(db, "s", { kind: "paid", body: null, cron: "@daily" });
// @ts-expect-error: the kind is not declared
shop.schedule(db, "s", { kind: "typo", body: {}, cron: "@daily" });
export const parts: [Admin, TenantMessages, Worker, ChangeMessages<OutboxRetryOptions>] = [outbox, outbox.forTenant("acme"), outbox.work({ k() {} }), outbox.retry];
console.log(status, delivered, seqs, answers, acked, dead);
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
  reader.write("~/shop.ts", 'import { OutboxClient } from "outbox";\nnew OutboxClient(5);\n');
  expect(reader.typeCheck("~/shop.ts", { skipLibCheck: true })).toMatchObject({
    code: 2,
    text: expect.stringContaining("error TS2345"),
  });
});

test("an OutboxClient is a typed Outbox that can be spread and extended, but not forged", () => {
  using reader = new Reader();
  reader.write(
    "~/shop.ts",
    `import { Database } from "bun:sqlite";
    import { type Answer, type Handlers, type Kinds, type Outbox, OutboxClient, typed } from "outbox";

    const db = new Database("shop.db");
    const kinds = { paid: { body: typed<{ order: number }>() } };
    const outbox = new OutboxClient(db, { kinds });
    const handlers: Handlers<typeof outbox> = { paid: ({ body }) => body.order.toFixed() };
    const answer: Answer = outbox.enqueue(db, "paid", { order: 7 });
    await outbox.deliver(answer, handlers, { grace: "1s" });
    // @ts-expect-error
    await outbox.deliver([answer], { typo() {} });
    // @ts-expect-error
    outbox.enqueue(db, "paid", { order: "7" });
    // @ts-expect-error
    outbox.work({ typo() {} });
    // @ts-expect-error
    await outbox.count({ limit: 1 });

    export const copies: Outbox<typeof kinds>[] = [outbox, { ...outbox }];
    export const use = (copy: Outbox<typeof kinds>): Answer => copy.enqueue(db, "paid", { order: 7 });
    export const runs = <K extends Kinds>(client: OutboxClient<K>, all: Handlers<typeof client>) => client.work(all);
    export const wide: [OutboxClient, Outbox] = [outbox, outbox];
    export const generic = <K extends Kinds>(client: OutboxClient<K>): Outbox<K> => client;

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

test("a result has the type of its schema's output as JSON, and older programs still compile", () => {
  using reader = new Reader();
  reader.write(
    "~/shop.ts",
    `import { Database } from "bun:sqlite";
    import { type Answer, type BodySchema, type Handlers, type Kinds, type Outbox, OutboxClient, typed } from "outbox";
    type Tree = string | Tree[] | { [key: string]: Tree };
    type Same<A, B> = [A, B] extends [B, A] ? (unknown extends A ? unknown extends B ? true : false : true) : false;
    declare const parsed: BodySchema<string, { at: Date; pair: [number, Date]; note?: string }>;
    const db = new Database();
    const outbox = new OutboxClient(db, { kinds: {
      sum: { result: typed<number>() }, parse: { result: parsed }, tree: { result: typed<Tree>() },
      plain: {}, loose: { body: typed() }, fail: { result: typed<[Failure, Post]>() } } });
    declare class Failure extends Error { toJSON(): { token: string } }
    interface Post { name: string; message: string; id: number }

    const sum = await outbox.wait(outbox.enqueue(db, "sum", {}), { timeout: "1s" });
    const parse = await outbox.wait(outbox.enqueue(db, "parse", {}));
    const tree: Tree | undefined = (await outbox.wait(outbox.enqueue(db, "tree", {}))).result;
    const many = await Promise.all(outbox.enqueueMany(db, [{ kind: "sum", body: {} }]).map((each) => outbox.wait(each)));
    const byId = await outbox.wait(sum.id);
    const fail = await outbox.forTenant("acme").wait(outbox.enqueue(db, "fail", {}));
    export const checks: [
      Same<typeof sum.result, number | undefined>,
      Same<typeof parse.result, { at: string; pair: [number, string]; note?: string } | undefined>,
      Same<(typeof many)[number]["result"], number | undefined>,
      Same<typeof byId.result, unknown>,
      Same<typeof fail.result, [{ name: string; message: string }, Post] | undefined>,
    ] = [true, true, true, true, true];

    export const handlers: Handlers<typeof outbox> = {
      sum: async () => 1, parse: () => "text", plain: () => new Response(), loose: ({ body }) => Object.keys(body) };
    // @ts-expect-error the handler returns the input of the schema
    outbox.work({ sum: async () => "1" });

    declare const answer: Answer;
    const answers = [outbox.enqueue(db, "plain", {})];
    answers.push(outbox.enqueue(db, "loose", {}), answer);
    export const double: Pick<typeof outbox, "enqueue"> = { enqueue: (): any => answer };
    export const same: ReturnType<typeof outbox.enqueue> = Promise.resolve(answer);
    export const anyKinds: Outbox = outbox;
    export const generic = <K extends Kinds>(client: OutboxClient<K>, own: Handlers<Outbox<K>>) => client.work(own);
    console.log(tree);`,
  );
  reader.write("~/package.json", '{ "type": "module" }');
  const options = { ...EVERY_CHECK, skipLibCheck: true };
  expect(reader.typeCheck("~/shop.ts", options)).toEqual({ code: 0, text: "" });
});
