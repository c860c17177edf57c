/** The views on both engines, and over several sources. */
import { describe, expect, test } from "bun:test";
import { Database } from "bun:sqlite";
import { OutboxClient, typed } from "../../src/index.ts";
import { hostClock } from "../../src/platform/host.ts";
import { DISPATCH, sh, until, Workstation } from "../support/workstation.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { Looking } from "./looking.ts";

function enqueue(host: Workstation, source: string, count: number, request = {}): Promise<string> {
  const stdin = `${JSON.stringify({ kind: "ping", deliver_to: "me", ...request })}\n`.repeat(count);
  return host.runLine(`enqueue --source ${source} --batch -`, { stdin });
}

const refusal = (view: Promise<unknown>): Promise<string> => view.then(() => "none", String);

describe.each(["SQLite", "PostgreSQL"])("with a second source in %s", (engine) => {
  async function open(dispatch: object = DISPATCH, more = {}) {
    const opened = new AsyncDisposableStack();
    const host = opened.use(new Workstation());
    const shop =
      engine === "SQLite" ? host.file("shop.db") : opened.use(await freshSchema()).address;
    host.settings({ sources: { shop }, dispatch, ...more });
    return Object.assign(opened, { host, page: new Looking(host) });
  }

  test("pages have the messages of ls, and new ones wait above them", async () => {
    await using world = await open();
    const { host, page } = world;
    await enqueue(host, "shop", 30, { ordering_key: "k" });
    await enqueue(host, "default", 40, { kind: "mail" });
    await enqueue(host, "shop", 35, { deliver_to: "-you" });
    await enqueue(host, "default", 1, { dedup_key: "d" });
    await host.runLine("cancel shop:40");
    const filters = "since=1h before=1h source=shop kind=mail to=-you ordering-key=k dedup-key=d";
    for (const filter of [
      ...filters.split(" "),
      "reason=cancelled",
      "status=cancelled&status=pending",
    ]) {
      const listed = await host.runLine(`ls --limit 0 --${filter.replace("&", " --")}`);
      const refs = Array.from(listed.matchAll(/^ *((?:shop:)?\d+) /gm), ([, ref = ""]) => ref);
      const { rows, total, next } = await page.messages(filter);
      const rest = next === null ? [] : await page.rows(`${filter}&after=${next}`);
      expect([...rows, ...rest].map(({ ref }) => ref)).toEqual(refs);
      expect(total.count).toBe(refs.length);
    }
    expect((await page.messages("to=-you&status=expired")).counts).toMatchObject({
      all: { count: 35 },
      pending: { count: 34 },
      expired: { count: 1 },
    });
    const { top } = await page.messages();
    await enqueue(host, "shop", 2);
    await enqueue(host, "default", 1);
    const { rows, newer } = await page.messages({ upto: top });
    expect([top, rows[0]?.ref, newer.count]).toEqual(["41,shop:65", "41", 3]);
  });

  test("links and fixes keep to their source, and metrics add up", async () => {
    await using world = await open();
    const { host, page } = world;
    await enqueue(host, "default", 2, { deliver_to: "bad" });
    const id = await enqueue(host, "shop", 1, { deliver_to: "bad" });
    await enqueue(host, "shop", 1);
    await host.runLine("run --once");
    const { troubles: problems, figures: metrics, dead } = await page.overview();
    expect(problems).toMatchObject(
      ["default", "shop"].map((source) => ({
        look: { source, status: "dead_letter" },
        remedies: ["retry", "seen"].map((verb) => ({ verb, terms: { source } })),
      })),
    );
    expect(metrics?.totals).toEqual({ waiting: 0, delivered: 1, failed: 3, died: 3, expired: 0 });
    expect(dead).toMatchObject([
      { count: 3, why: expect.stringContaining("rejected"), example: "bad: exit 9" },
    ]);
    await host.runLine("retry shop:1");
    expect(await page.message(id)).toMatchObject({
      ref: "shop:1",
      attempts: [{ result: "exit 9", tone: "blocked" }],
      audit: [{ action: "dispatch.retry" }],
    });
    expect((await page.message("2")).to).toBe("bad");
    const confined = new Looking(host, {}, ["--source", "default"]);
    for (const text of ["shop:1", id])
      expect(await refusal(confined.message(text))).toContain("not found");
    expect(await refusal(confined.messages("source=shop"))).toContain("unknown source");
  });

  test("no view has a token or a password, even if the command prints them", async () => {
    const script = `[ "$OUTBOX_DELIVER_TO" != quiet ] || exit 0
      printf '%180s%s\\n' "" "$OUTBOX_ACK_TOKEN" | tr ' ' x >&2
      echo "$0 postgres://me:sesame@db/app PGPASSWORD=sesame" >&2
      [ "$OUTBOX_DELIVER_TO" != bad ] || exit 9; exit 1`;
    const notify_template = [...sh(script).slice(0, 3), "{payload}"];
    await using world = await open({ ...DISPATCH, notify_template }, { alerts: { to: "quiet" } });
    const { host, page } = world;
    await enqueue(host, "shop", 2, { ack_required: true, ordering_key: "k" });
    for (const to of ["bad", "quiet"])
      await enqueue(host, "shop", 1, { ack_required: true, deliver_to: to });
    await host.runLine("run --once");
    const list = await page.messages();
    expect(list.rows[0]?.kind).toBe("dead_letter");
    const messages = await Promise.all(list.rows.map(({ ref }) => page.message(ref)));
    const all = JSON.stringify([await page.overview(), list, messages]);
    const shown = await host.runLine("show shop:1 shop:2 shop:3 shop:4");
    const tokens = shown.match(/(?<=ack token +)\w{12}/g) ?? [];
    expect(tokens).toHaveLength(4);
    for (const secret of [...tokens, "sesame"]) expect(all).not.toContain(secret);
    expect(messages.at(-1)?.attempts[0]?.head).toContain('"ack_token":"[hidden]"');
  });

  test("hidden text is written out, and filters keep it exact", async () => {
    await using world = await open({ notify_template: sh('echo "$OUTBOX_KIND" >&2; exit 1') });
    const { host, page } = world;
    const odd = "gnp\u202e.exe";
    await enqueue(host, "shop", 2, {
      kind: odd,
      deliver_to: odd,
      ordering_key: odd,
      body: { odd },
    });
    await host.runLine("run --once");
    await host.runLine(`hold --source shop --to ${odd} --note ${odd}`);
    const overview = await page.overview();
    const list = await page.messages(overview.troubles[0]?.look ?? { to: "nobody" });
    expect(list.rows).toHaveLength(2);
    expect(list.kinds).toEqual([{ label: "gnp\\u{202e}.exe", value: odd }]);
    const views = [overview, list.rows, await page.message("shop:1")];
    const text = JSON.stringify(views, (key, value: unknown) =>
      /^(look|terms)$/.test(key) ? 0 : value,
    );
    expect(text).not.toContain("\u202e");
    expect(overview.troubles[0]?.remedies).toMatchObject([
      { isCopyable: false, terms: { to: odd } },
    ]);
  });
});

test("the views follow the settings, from no database to a file that cannot be read", async () => {
  using host = new Workstation();
  const page = new Looking(host, {}, ["--read-only"]);
  expect(await page.overview()).toMatchObject({ state: "fresh", isReadOnly: true });
  expect(await page.messages()).toMatchObject({ rows: [], troubles: [] });
  host.settings({ sources: { shop: host.file("shop.db") } });
  await enqueue(host, "shop", 1);
  expect(await page.messages()).toMatchObject({ rows: [{ ref: "shop:1" }], troubles: [] });
  host.settingsText("database: [");
  for (const { troubles: problems } of [await page.overview(), await page.messages()])
    expect(problems[0]?.why).toStartWith("Invalid settings");
});

test.each([
  ["status=lost", '"lost"'],
  ["since=soon", "soon"],
  ["after=x", "cursor"],
  ["to=%00", "NUL"],
])("the list refuses %s", async (query, why) => {
  using host = new Workstation();
  expect(await refusal(new Looking(host).messages(query))).toContain(why);
});

test("a silent server is a problem, is waited for only once, and comes back", async () => {
  await using fresh = await freshSchema();
  using relay = await Relay.to(fresh.address);
  using host = new Workstation().settings({
    sources: { shop: relay.address.replace("@", ":sesame@") },
  });
  for (const source of ["default", "shop"]) await enqueue(host, source, 1);
  // By this clock, every failure has taken long.
  let ms = 0;
  const page = new Looking(host, { clock: { ...hostClock, monotonicMs: () => (ms += 1_000) } });
  void relay.at("dispatch_schema", "cut request");
  const overview = await page.overview();
  const away = overview.troubles.filter(({ why }) => why.startsWith("Source shop is unavailable"));
  expect(away).toHaveLength(1);
  expect(JSON.stringify(overview)).not.toContain("sesame");
  // The server is back, so a view that waited for it would have its message.
  expect(await page.messages()).toMatchObject({ rows: [{ ref: "1" }], troubles: away });
  await until(async () => (await page.messages()).rows.length === 2);
});

test("hashes are shown, and so are all digits of a message without a token", async () => {
  const [commit, trace] = ["c0".repeat(20), "7e".repeat(16)];
  // With its halves swapped, the token is stored, as an earlier release has stored any token.
  const token = `$(echo "$OUTBOX_ACK_TOKEN" | sed -E 's/(.{16})(.{16})/\\2\\1/')`;
  const script = `echo "${commit} ${trace} $OUTBOX_ID${token}" >&2; exit 1`;
  using host = new Workstation().settings({ dispatch: { notify_template: sh(script) } });
  for (const ack_required of [true, false]) await enqueue(host, "default", 1, { ack_required });
  await host.runLine("run --once");
  const page = new Looking(host);
  expect((await page.message("1")).attempts[0]?.head).toBe(`${commit} [hidden] [hidden]\n`);
  expect((await page.message("2")).attempts[0]?.head).toStartWith(`${commit} ${trace} `);
});

test("a message shows its progress and result without its token, or why it has none", async () => {
  using host = new Workstation();
  host.settings({ database: host.file("app.db"), dispatch: DISPATCH });
  using db = new Database(host.file("app.db"));
  const outbox = new OutboxClient(db, { kinds: { job: { result: typed() } } });
  await outbox.install();
  outbox.enqueue(db, "job", {}, { ack_required: true });
  outbox.enqueue(db, "job", {});
  await outbox.drain({
    job: ({ dispatch: { ack_token }, progress }) => (
      progress([ack_token]),
      ack_token ? [ack_token] : 1n
    ),
  });

  const page = new Looking(host);
  const first = await page.message("1");
  expect(first.result).toBe('[\n  "[hidden]"\n]');
  expect(first.fields.filter(({ label }) => label.startsWith("progress"))).toMatchObject([
    { label: "progress", value: '["[hidden]"]' },
    { label: "progress at", isTime: true },
  ]);
  const { result, fields } = await page.message("2");
  expect(result).toBeNull();
  expect(fields.find(({ label }) => label === "no result")?.value).toContain("BigInt");
});
