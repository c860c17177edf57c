/** `ls` shows the kind and the text of each message, at every width. */
import { describe, expect, test } from "bun:test";
import { asUser } from "../../fixtures/postgres/connecting.ts";
import { freshRole } from "../../fixtures/postgres/database.ts";
import { inProcess } from "../../support/in_process.ts";
import { ENGINES, Shop } from "../two_sources.ts";
import { onceOnPostgres } from "../../support/long.ts";

const BAD_DAY = [
  { kind: "cjk", body: { text: "注文が確定しました。".repeat(20) } },
  { kind: "emoji", body: { text: "👨‍👩‍👧 family 🎉".repeat(20) } },
  { kind: "controls", body: { text: "one\r\ntwo\t\u001b[2J\u2028three" } },
  { kind: "json", body: { order: 305, items: ["a"] } },
  { kind: "large", body: { text: 'big "x"\n'.repeat(90_000) } },
  { kind: "hook", deliver_to: `https://erp.example.com/${"path/".repeat(200)}` },
  { kind: "rejected", deliver_to: "bad", body: { text: "no good" } },
  { kind: "failing", deliver_to: "down", body: { text: "try later" } },
];

describe.each(ENGINES)("%s", (engine) => {
  const test = onceOnPostgres(engine);

  test("kind, text, destination and reason are readable, and no line wraps", async () => {
    await using shop = await Shop.on(engine);
    await shop.add(BAD_DAY);
    await shop.add([{ kind: "local", body: { text: "default" } }], "--source default");
    await shop.runLine("run --once", { code: 0 });
    for (const columns of [60, 70, 80, 100, 120, 200]) {
      const text = await shop.runLine("ls", { terminal: { stdout: true, columns } });
      expect(text.split("\n").filter((line) => Bun.stringWidth(line) > columns)).toEqual([]);
      for (const row of [
        /shop:1 +delivered .* me +cjk .*注文が確/,
        /emoji .*👨‍👩‍👧 family/,
        /controls .*one two \\x/,
        /json .*\{"order": 3/,
        /large .* big "x" big/,
        /erp\.example.* hook/,
        /dead_letter .* bad +rejected .*no good/,
        /permanently rejected/,
        /pending .* down +failing .*try later/,
        /attempt 1\/8 failed; retrying in \w+(: |.*\n +)refused/,
        /local .*default/,
      ])
        expect(text, `${columns} columns`).toMatch(row);
      expect(text).not.toContain("\u001b");
    }
    for (const [flags, rows] of [
      ["", 9],
      [" --search two", 1],
    ] as const) {
      const [head = "", ...lines] = (await shop.runLine(`ls${flags}`)).split("\n");
      expect(head.trim().split(/ +/).join(" ")).toBe(
        "ID STATUS DETAILS DESTINATION KIND ATTEMPT AGE TEXT",
      );
      expect(lines).toHaveLength(rows);
      expect(lines.find((line) => line.includes("controls"))).toEndWith(
        "two \\x1b[2J\\u{2028}three",
      );
      expect(Math.max(...lines.map(({ length }) => length))).toBeLessThan(1_200);
    }
  });

  test("a title stands before the text, or alone", async () => {
    await using shop = await Shop.on(engine);
    await shop.runLine("enqueue --source shop --kind k --to me --title Alone");
    await shop.add([
      { body: { title: "Backup\n\u001b1", text: "disk full" } },
      { body: { title: " ", text: "untitled" } },
      { body: { title: "job failed", text: "job failed on nas" } },
      { body: { title: "Dune", pages: 412 } },
    ]);
    const lines = (await shop.runLine("ls --oldest --source shop")).split("\n").slice(1);
    expect(lines.map((line) => line.split("  ").at(-1))).toEqual([
      "[Alone]",
      "[Backup 1] disk full",
      "untitled",
      "job failed on nas",
      '{"title": "Dune", "pages": 412}',
    ]);
  });

  test("IDs select messages of any source, also in a watch", async () => {
    await using shop = await Shop.on(engine);
    await shop.add([{}, { body: { text: "second" } }, {}]);
    await shop.add([{}], "--source default");
    const [, , third] = await shop.listField("id", "--source shop");
    expect(await shop.listField("ref", `1 shop:1 ${String(third)} shop:1`)).toEqual([
      "shop:1",
      "shop:3",
      "1",
    ]);
    expect(await shop.runLine("ls shop:2 shop:9", { code: 1 })).toMatch(
      /second\n.*shop:9 not found$/,
    );
    expect(await shop.runLine("ls 1 --to me", { code: 2 })).toContain("cannot be combined");
    const stop = new AbortController();
    const { stdout } = await inProcess(["ls", "shop:2", "--watch"], {
      cwd: shop.home,
      env: shop.env(),
      terminal: { stdout: true, columns: 80, rows: 24 },
      stop: stop.signal,
      onOut: () => stop.abort("SIGINT"),
    });
    expect(stdout.match(/shop:\d.*/g)).toEqual([expect.stringMatching(/^shop:2 .* k .*second/)]);
  });
});

test("a role that may not read bodies gets its list without texts", async () => {
  await using shop = await Shop.on("PostgreSQL");
  await shop.add([{ kind: "invoice", body: { text: "secret" } }]);
  const role = await freshRole();
  await shop.runLine(`migrate --source shop --grant ${role} look`);
  const ls = `ls --db ${asUser(role, shop.address)}`;
  expect(await shop.runLine(ls)).toMatch(/invoice.*secret/);
  const columns = await shop.schema?.db.value<string>(
    `SELECT string_agg(attname, ', ') FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped
       AND attrelid = 'outbox.dispatch_outbox'::regclass AND attname <> 'payload'`,
  );
  await shop.schema?.db.run(`REVOKE SELECT ON outbox.dispatch_outbox FROM ${role};
    GRANT SELECT (${columns}) ON outbox.dispatch_outbox TO ${role}`);
  expect(await shop.runLine(ls)).toMatch(/invoice +0\/8 +\S+$/);
  await shop.runLine(`${ls} --export`, { code: 77 });
});
