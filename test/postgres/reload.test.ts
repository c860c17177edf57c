/** Settings that change while a claim is under way. A lock on the server makes that moment last. */
import { expect, test } from "bun:test";
import { sh, until, Workstation } from "../support/workstation.ts";
import { Session } from "../fixtures/postgres/database.ts";
import { reusedSchema } from "../fixtures/postgres/reuse.ts";
import { callEnqueue } from "../fixtures/postgres/program.ts";

test.each(["run", "run --once"])(
  "%s uses a command that was corrected during the claim, at no cost in attempts",
  async (line) => {
    await using schema = await reusedSchema();
    const writes = (word: string) => ({
      database: schema.address,
      dispatch: { notify_template: sh(`echo ${word} $2 >> "$HOME/log"`) },
    });
    using host = new Workstation().settings(writes("old"));
    await callEnqueue(schema.db);
    await using other = new Session(schema.address);
    await other.run("BEGIN; LOCK outbox.dispatch_outbox IN SHARE MODE");
    host.background(...line.split(" "));
    await until(() => other.isAwaited());
    host.settings(writes("new"));
    await other.run("COMMIT");
    await until(() => host.lines("log").length > 0);
    expect(host.lines("log")).toEqual(["new 1"]);
  },
);
