/** An empty search says whether retention has deleted messages. */
import { expect, test } from "bun:test";
import { application, ENGINES } from "../../fixtures/library.ts";

test.each([...ENGINES])(
  "an empty search mentions retention once it has deleted: %s",
  async (engine) => {
    await using app = await application(engine);
    const outbox = app.outbox();
    const table = `${app.schema ?? "main"}.dispatch_outbox`;
    const search = (...flags: string[]) => app.cli("ls", "--search", "coffee", ...flags);
    const drain = (delivered: string) => outbox.drain({ k() {} }, { retention: { delivered } });

    await outbox.enqueue(app.db, "purged", {});
    await outbox.purge({ kind: "purged", status: "pending" });
    await outbox.enqueue(app.db, "k", { text: "tea" });
    await drain("0s");
    await app.sql(`UPDATE ${table} SET updated_at = updated_at - 10 * 86400`);
    await drain("0s");
    expect((await search()).stderr).not.toContain("retention");

    await drain("7d");
    expect(await search("--json")).toMatchObject({
      code: 0,
      stdout: "",
      stderr: expect.stringMatching(/retention has deleted older messages.*: outbox audit --db /),
    });
    expect((await app.cli("audit")).stdout).toContain("retention deleted 1 message");
    for (const flag of ["--scheduled", "--status=pending"])
      expect((await search(flag)).stderr).not.toContain("retention");

    const notesOf = async (...flags: string[]) => (await app.cli("ls", ...flags)).stderr;
    expect(await notesOf("--since", "30d")).toContain("retention has deleted");
    expect(await notesOf("--dedup-key", "tea")).toContain("retention has deleted");
    expect(await notesOf("--since", "30d", "--failing")).not.toContain("retention");

    // A table is incomplete too, unless an older message shows that retention has not come so far.
    await outbox.enqueue(app.db, "k", { text: "milk" });
    await drain("7d");
    expect(await notesOf("--since", "30d")).toContain("retention has deleted");
    expect(await notesOf("--since", "30d", "--json")).toBe("");
    await app.sql(`UPDATE ${table} SET updated_at = updated_at - 2 * 86400`);
    await outbox.enqueue(app.db, "k", { text: "water" });
    expect(await notesOf("--since", "1d")).toBe("");
  },
);
