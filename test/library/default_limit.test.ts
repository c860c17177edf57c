/** A message whose producer chose no limit gets that of the kind that delivers it. */
import { describe, expect } from "bun:test";
import { type Message, webhook } from "../../src/index.ts";
import { application, ENGINES, until } from "../fixtures/library.ts";
import { output } from "../fixtures/output.ts";
import { onceOnPostgres } from "../support/long.ts";

const THREE_DAYS = { max_attempts: 149, retry_limit: "time" };
const EIGHT = { max_attempts: 8, retry_limit: "count" };
const down = (): Promise<never> => Promise.reject(new Error("down"));

describe.each(ENGINES)("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test.each([
    ["retry_for", { retry_for: "3d" }, down, {}, THREE_DAYS],
    ["a webhook", {}, webhook(down), {}, THREE_DAYS],
    ["more attempts", { max_attempts: 9 }, down, {}, { max_attempts: 9, retry_limit: "count" }],
    ["fewer attempts", { max_attempts: 7 }, down, {}, EIGHT],
    ["a short retry_for", { retry_for: "1m" }, down, {}, EIGHT],
    ["no limit", {}, down, {}, EIGHT],
    ["retry_for, and a message with 8", { retry_for: "3d" }, down, { max_attempts: 8 }, EIGHT],
    ["a webhook with 8", { max_attempts: 8 }, webhook(down), {}, EIGHT],
    ["a webhook, and a message with 8", {}, webhook(down), { max_attempts: 8 }, EIGHT],
    ["a webhook without a backoff", { backoff: { base: "0" } }, webhook(down), {}, EIGHT],
  ])("the limit after the first claim by a kind with %s", async (name, kind, job, own, limit) => {
    await using app = await application(engine);
    using _ = output();
    const { id } = await app
      .outbox({ job: {} })
      .enqueue(app.db, "job", {}, { deliver_to: "d", ...own });

    const outbox = app.outbox({ job: kind, other: { max_attempts: 500 } });
    await outbox.drain({ job, other() {} });
    const row = await outbox.get(id);
    expect(row).toMatchObject({ attempt: 1, ...limit });
    expect(row?.reason_summary).toStartWith(`attempt 1 of ${limit.max_attempts} failed`);
  });

  const hook = webhook(down);
  const wrapped = (message: Message) => hook(message);
  const rethrowing = (message: Message) => hook(message).catch(down);
  const withOwnSignal = (message: Message) => hook({ ...message, signal: AbortSignal.abort() });
  const withOwnBug = (message: Message) => down().then(() => hook(message));

  test.each([
    ["its webhook fails", {}, wrapped, {}, THREE_DAYS],
    ["it throws another error for its webhook's", {}, rethrowing, {}, THREE_DAYS],
    ["it gives its webhook another signal", {}, withOwnSignal, {}, THREE_DAYS],
    ["it fails before its webhook", {}, withOwnBug, {}, EIGHT],
    ["its kind has chosen 8", { max_attempts: 8 }, wrapped, {}, EIGHT],
    ["its message has chosen 8", {}, wrapped, { max_attempts: 8 }, EIGHT],
  ])("the limit of a handler that wraps a webhook, if %s", async (_name, kind, job, own, limit) => {
    await using app = await application(engine);
    using _ = output();
    const { id } = await app
      .outbox({ job: {} })
      .enqueue(app.db, "job", {}, { deliver_to: "d", ...own });

    const outbox = app.outbox({ job: kind });
    await outbox.drain({ job });
    const row = await outbox.get(id);
    expect(row).toMatchObject({ attempt: 1, ...limit });
    expect(row?.reason_summary).toStartWith(`attempt 1 of ${limit.max_attempts} failed`);
  });

  test("deliver and a worker with prefetch raise the limit too", async () => {
    await using app = await application(engine);
    const messages = Array.from({ length: 5 }, () => ({ kind: "job" as const, body: {} }));
    const answers = await app.outbox({ job: {} }).enqueueMany(app.db, messages);

    const seen: string[] = [];
    const job = ({ dispatch }: Message) => seen.push(dispatch.reason_summary);
    const outbox = app.outbox({ job: { retry_for: "3d" } });
    await outbox.deliver(answers.slice(0, 1), { job });
    const worker = outbox.work({ job }, { concurrency: 1, prefetch: 4 });
    await until(() => seen.length === 5);
    await worker.stop();
    expect(seen).toEqual(messages.map(() => "attempt 1 of 149"));
  });

  test("a message keeps its limit after its first attempt, or without the record", async () => {
    await using app = await application(engine);
    using _ = output();
    const before = app.outbox({ job: { backoff: { base: "0" } } });
    const table = app.schema === undefined ? "dispatch_outbox" : `${app.schema}.dispatch_outbox`;
    await before.enqueue(app.db, "job", {});
    await before.drain({ job: down });
    await before.enqueue(app.db, "job", {});
    await app.sql(`UPDATE ${table} SET limit_is_default = NULL WHERE attempt = 0`);

    const limits: number[] = [];
    const job = ({ dispatch }: Message) => limits.push(dispatch.max_attempts);
    await app.outbox({ job: { retry_for: "3d" } }).drain({ job });
    expect(limits).toEqual([8, 8]);
  });
});
