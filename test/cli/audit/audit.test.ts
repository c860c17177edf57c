/** `outbox audit` says who changed what, even after the message is gone. */
import { describe, expect } from "bun:test";
import { personOf } from "../../../src/app/status/surroundings.ts";
import { ENGINES, Shop, suggested } from "../two_sources.ts";
import { ordinaryIf } from "../../support/matrix.ts";

const ME = personOf(`uid ${process.getuid?.()}`);

describe.each(ENGINES)("%s", (engine) => {
  const test = ordinaryIf(engine === "sqlite");

  test("it lists all sources, and finds a purged or moved message", async () => {
    await using shop = await Shop.on(engine);
    await shop.add([{ kind: 'k,"seq":2,' }, {}, { deliver_to: "erp" }, {}]);
    await shop.add([{}], "--source default");
    expect(await shop.runLine("audit")).toBe("outbox: no audit entries yet");
    const [first] = await shop.listField("id");
    await shop.runLine("cancel shop:1");
    expect(await shop.runLine("show shop:1")).toMatch(
      /Audit\n.*\n.* cancelled the message \(pending\)/,
    );
    for (const line of [
      "purge shop:1",
      "hold --to erp --note repairs --source default",
      "purge --status pending --to erp --source shop",
      "move shop:4 --into default",
    ])
      await shop.runLine(line);
    const texts = async (flags: string): Promise<unknown[]> =>
      (await shop.jsonInProcess(`audit ${flags}`.trim().split(" "))).map(({ text }) => text);
    const ofFirst = [
      'purged message shop:1 (k,"seq":2,, expired)',
      "cancelled message shop:1 (pending)",
    ];
    const moved = expect.stringMatching(/^moved message shop:4 to .*outbox\.db/);
    const imported = expect.stringMatching(/^imported message 2 from /);
    const all = [
      moved,
      imported,
      "purged 1 message (--status pending --to erp)",
      "put erp on hold: repairs",
      ...ofFirst,
    ];
    expect(await texts("")).toEqual(all);
    expect(await texts("--since 1h --limit 3")).toEqual(all.slice(0, 3));
    for (const id of ["shop:1", "1 --source shop", String(first)])
      expect(await texts(id)).toEqual(ofFirst);
    expect(await texts("shop:4")).toEqual([moved]);
    expect(await texts("2")).toEqual([imported]);
    expect(await shop.runLine("audit --since 2100-01-01")).toBe("outbox: no audit entries match");
    expect(await shop.runLine("audit --limit 1")).toMatch(
      new RegExp(`^TIME +SOURCE +ACTOR +ACTION\n20\\S+ \\S+ \\S+  shop +${ME} +moved [^\n]*$`),
    );
    expect(await shop.runLine("audit shop:2")).toContain("no entry names this message");
    const [list = ""] = suggested(await shop.runLine("audit shop:3", { code: 1 }));
    expect(await shop.paste(list)).toContain("purged 1 message (--status pending --to erp)");
    for (const id of ["shop:1", String(first)])
      expect(await shop.runLine(`show ${id}`, { code: 1 })).toMatch(
        new RegExp(`not found: ${ME} purged message shop:1 .* at 20\\d\\d-`),
      );
    const [audit = ""] = suggested(await shop.runLine("ls shop:3", { code: 1 }));
    expect(await shop.paste(audit)).toContain("purged 1 message");
    expect(await shop.runLine("ls 9", { code: 1 })).toBe("outbox: message 9 not found");
    expect(await shop.runLine("audit erp", { code: 2 })).toContain("not a valid message ID");
  });
});
