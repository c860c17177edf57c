/** A second hold with the same scope keeps the later end. */
import { describe, expect, test } from "bun:test";
import { reusedSchema } from "../../fixtures/postgres/reuse.ts";
import { Workstation } from "../../support/workstation.ts";
import { Serving } from "../../web/serving.ts";

const QUIET = ["hold", "--to", "me", "--until", "07:00", "--note", "quiet"];
const INCIDENT = { note: "incident", ends_at: null };

describe.each(["SQLite", "PostgreSQL"])("on %s", (engine) => {
  async function workstation() {
    await using opened = new AsyncDisposableStack();
    const host = opened.use(new Workstation());
    const database =
      engine === "SQLite" ? host.file("own.db") : opened.use(await reusedSchema()).address;
    await host.settings({ database }).runLine("enqueue --kind k --to me");
    const all = opened.move();
    return { host, [Symbol.asyncDispose]: () => all.disposeAsync() };
  }

  test("quiet hours keep an incident's hold and say so, and --force shortens it", async () => {
    await using place = await workstation();
    const { host } = place;
    const [incident] = await host.jsonInProcess(["hold", "--to", "me", "--note", "incident"]);

    await host.runInProcess(QUIET, {
      stdout: "messages to me are on hold until resumed\n",
      stderr: /not shorten the hold by \S+ \(incident\), which has no end.*--note quiet --force\n$/,
    });
    const kept = await host.jsonInProcess([...QUIET, "--dry-run"], { stderr: /has no end\n$/ });
    expect(kept).toEqual([{ ...incident, kept: true }]);
    expect(await host.jsonInProcess(["hold"])).toEqual([incident]);
    expect(await host.jsonInProcess(["audit"])).toHaveLength(1);

    for (const flags of [["--dry-run"], []])
      await host.runInProcess([...QUIET, "--force", ...flags], { stdout: /until .* 07:00/ });
    expect(await host.jsonInProcess(["hold"])).toMatchObject([{ note: "quiet" }]);
    expect(await host.jsonInProcess(["audit"])).toHaveLength(2);

    await host.runLine("hold --to me --note incident");
    expect(await host.jsonInProcess(["hold"])).toMatchObject([INCIDENT]);
  });

  test("the dashboard shortens no hold that was placed after its preview", async () => {
    await using place = await workstation();
    const { host } = place;
    await using web = await Serving.start(host);
    const unaware = await web.preview("verb=hold&to=me&for=1h");
    await host.runLine("hold --to me --for 2h");
    const outdated = await web.preview("verb=hold&to=me&for=1h");
    expect(outdated.notes).toEqual([expect.stringMatching(/^This shortens .* lasts until \d/)]);
    await host.runLine("hold --to me --note incident");

    for (const [preview, reason] of [
      [unaware, "does not shorten"],
      [outdated, "out of date"],
    ] as const) {
      const { isDone, says } = await web.change(preview);
      expect([isDone, says.join()]).toEqual([false, expect.stringContaining(reason)]);
    }
    expect(await host.jsonInProcess(["hold"])).toMatchObject([INCIDENT]);
  });
});
