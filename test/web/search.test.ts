/** `ls` and the dashboard find the same messages, on both engines. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { hostClock } from "../../src/platform/host.ts";
import { shortUrls } from "../../src/web/page/short_urls.ts";
import { inProcess } from "../support/in_process.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";
import { Looking } from "./looking.ts";
import { Serving } from "./serving.ts";

const QUOTED_TOKEN = "feedfacefeedfacefeedfacefeedface";
const MESSAGES = [
  ["--text=Order 305 shipped\nto Zürich", "--correlation-id=checkout-9", "--tenant-id=acme"],
  ['--body={"order": 305, "n": 9007199254740993}', "--dedup-key=Invoice/77", "--tenant-id=acme2"],
  [String.raw`--text=100% of a_b, it's "done" in C:\new (.*)`, "--ordering-key=lane-4"],
  [String.raw`--body={"a":"Z\u00DCRICH \ud83d\ude00 x\/y \u0051uux \u0000"}`, "--ack"],
  ["--text=ΟΔΟΣ 注文 cafe\u0301 1000 axb"],
  [`--body={"quoted":{"ack_token":"${QUOTED_TOKEN}"}}`],
];

describe.each(["SQLite", "PostgreSQL"])("%s", (engine) => {
  const stack = new AsyncDisposableStack();
  afterAll(() => stack.disposeAsync());
  const open = async (): Promise<{ host: Workstation; db: string }> => {
    const host = stack.use(new Workstation().settings({ dispatch: DISPATCH }));
    const path =
      engine === "SQLite" ? host.file("outbox.db") : stack.use(await freshSchema()).address;
    return { host, db: `--db=${path}` };
  };
  let host: Workstation;
  let db: string;
  let dashboard: Looking;
  beforeAll(async () => {
    ({ host, db } = await open());
    for (const flags of MESSAGES)
      await host.runInProcess(["enqueue", "--kind=k", "--to=bad", db, ...flags], { stdout: /./ });
    dashboard = new Looking(host, {}, [db]);
  });

  test.each<[string, number[]]>([
    ["305", [2, 1]],
    ["ORDER 305", [1]],
    ['"order":305', [2]],
    ['"order": 305', [2]],
    ["9007199254740993", [2]],
    ["CHECKOUT", [1]],
    ["invoice/77", [2]],
    ["lane-4", [3]],
    ["acme", [2, 1]],
    ["%", [3]],
    ["100%", [3]],
    ["a_b", [3]],
    [`it's "done"`, [3]],
    ["\\", [3]],
    ["\\n", [3]],
    [".*", [3]],
    ["shipped\nto", [1]],
    ["zürich", [4, 1]],
    ["😀", [4]],
    ["x/y", [4]],
    ["quux", [4]],
    ["οδοσ", [5]],
    ["注文", [5]],
    ["CAFÉ", [5]],
    ["u00dc", []],
    ["nto", []],
    ["lionagi", []],
    ["body", []],
    ["text", []],
    ["feedface", []],
  ])("searching for %j finds %j", async (search, seqs) => {
    const { stdout, code } = await inProcess(["ls", db, "--json", `--search=${search}`], {
      cwd: host.home,
      env: host.env(),
    });
    expect(code).toBe(0);
    expect((stdout.match(/(?<="seq":)\d+/g) ?? []).map(Number)).toEqual(seqs);
    expect((await dashboard.rows({ search })).map(({ ref }) => Number(ref))).toEqual(seqs);
  });

  test.each([
    ["--tenant-id acme", [1]],
    ["--tenant-id acme --tenant-id acme2", [1, 2]],
    ["--correlation-id checkout", []],
    ["--correlation-id checkout-9 --search 305", [1]],
    ["--search 305 --limit 1", [1]],
    ["--search 305 --after 1", [2]],
    ["--search 305 --status delivered", []],
  ])("ls %s", async (flags, seqs) => {
    expect(await host.listField("seq", `${db} ${flags}`)).toEqual(seqs);
  });

  test("search text over the limit is a usage error", async () => {
    expect(await host.runLine(`ls ${db} --search ${"x".repeat(1_001)}`, { code: 2 })).toContain(
      "1000",
    );
  });

  test("tokens are neither searched nor previewed", async () => {
    const [token = ""] = /(?<=ack token +)\w{32}/.exec(await host.runLine(`show 4 ${db}`)) ?? [];
    expect(await dashboard.rows({ search: token })).toEqual([]);
    const shown = JSON.stringify([await dashboard.rows(), await dashboard.rows({ search: "qu" })]);
    for (const secret of [token, QUOTED_TOKEN]) expect(shown).not.toContain(secret);
  });

  test("previews keep line breaks and show the match", async () => {
    const text = "Order 305 shipped\nto Zürich";
    expect((await dashboard.rows()).at(-1)?.preview).toBe(text);
    expect((await dashboard.message("1")).texts).toEqual([{ path: "text", text }]);
    expect(await host.runLine(`ls ${db} --search checkout`)).toContain("checkout-9");
  });

  test("a search counts the matches that arrived after it", async () => {
    expect(await dashboard.messages("search=305&upto=1")).toMatchObject({
      rows: [{ ref: "1" }],
      newer: { count: 1 },
    });
  });

  test("a request that runs out of time says so, and the next ones find the rest", async () => {
    const { host, db } = await open();
    const stdin = Array.from({ length: 24 }, (_, at) =>
      JSON.stringify({
        kind: "k",
        deliver_to: "me",
        body: { text: "x".repeat(60_000) + (at < 2 ? "needle" : "") },
      }),
    ).join("\n");
    await host.runLine(`enqueue --batch - ${db}`, { stdin });
    let nowMs = 0;
    const slow = new Looking(host, { clock: { ...hostClock, monotonicMs: () => (nowMs += 100) } }, [
      db,
    ]);
    expect(await slow.messages("search=needle")).toMatchObject({
      rows: [],
      total: { isMore: true },
      next: expect.any(String),
    });
    expect((await slow.rows("search=needle")).map(({ preview }) => preview.slice(-6))).toEqual([
      "needle",
      "needle",
    ]);
    expect(await slow.rows("search=x")).toHaveLength(24);
    expect(await host.listField("seq", `${db} --search x`)).toHaveLength(24);
    expect((await slow.rows())[0]?.preview).toMatch(/^.{0,10}x{190,200}…$/);
  });

  test("a destination that rejected its messages has a state", async () => {
    await host.runUnchecked(["run", "--once", db]);
    expect((await dashboard.overview()).destinations).toMatchObject([
      { state: "6 rejected", tone: "lost" },
    ]);
  });
});

test("a change by IDs spans sources and leaves other messages alone", async () => {
  await using schema = await freshSchema();
  using host = new Workstation().settings({
    dispatch: DISPATCH,
    sources: { shop: schema.address },
  });
  for (const source of ["default", "default", "default", "shop", "shop"])
    await host.runLine(`enqueue --kind k --to me --source ${source}`);
  await host.runLine("cancel 3");
  await using server = await Serving.start(host);
  for (const name of ["search", "correlation-id", "tenant-id"])
    expect((await server.preview(`verb=cancel&status=pending&${name}=x`)).count).toBe(0);
  const preview = await server.preview("verb=cancel&id=99&id=1&id=1&id=3&id=shop:2");
  expect(preview).toMatchObject({
    count: 2,
    refused: 2,
    command: "outbox cancel 1\noutbox cancel shop:2",
  });
  expect(await server.change(preview)).toMatchObject({ isDone: true });
  expect(await host.listField("seq", "--status pending --source default")).toEqual([2]);
  expect(await host.listField("seq", "--status pending --source shop")).toEqual([1]);
});

test("shortened URLs differ, and leave out credentials", () => {
  const base = "https://hooks.example.com/services/v2/customers";
  const urls = [
    ...[
      "acme/orders/events",
      "globex/orders/events",
      "acme/refunds/events",
      "T1/0123456789abcdefSECRET",
    ].map((path) => `${base}/${path}`),
    ...["http://", "https://", "https://me:SECRET@"].map((start) => `${start}example.com/a`),
    ...["id=1", "id=2", "token=SECRET1", "token=SECRET2"].map((query) => `${base}?${query}`),
  ];
  const labels = [...shortUrls([...urls, "seat-1"]).values()];
  expect(new Set(labels).size).toBe(urls.length);
  expect(labels.filter((label) => label.length > 50 || label.includes("SEC"))).toEqual([]);
  for (const part of ["acme", "globex", "refunds", "id=2"]) expect(labels.join()).toContain(part);
});
