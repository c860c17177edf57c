/** Commands whose server is silent, or is named in a way that leads to none. */
import { expect, test } from "bun:test";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { Relay } from "../fixtures/postgres/relay.ts";
import { DISPATCH, Workstation } from "../support/workstation.ts";

test.concurrent.each([
  ["enqueue --kind a --to seat-7 --now", "seat-7", 75, "interrupted while waiting"],
  ["run", "walked_to", 0, "error database postgres://"],
])("Ctrl-C ends the wait for a silent server: %s", async (line, request, code, text) => {
  await using server = await freshSchema();
  using relay = await Relay.to(server.address);
  using host = new Workstation().settings({ database: relay.address, dispatch: DISPATCH });
  const frozen = relay.at(request, "freeze answer");
  const command = host.background(...line.split(" "));
  await frozen;
  command.kill("SIGINT");
  expect(await command.exited).toBe(code);
  expect(command.readStderr()).toContain(text);
});

test.each(["dbname=app", "user=me dbname=app", "host=/run/postgresql dbname=app"])(
  "keywords for psql are not taken for the name of a file: %s",
  async (OUTBOX_DB) => {
    using host = new Workstation();
    const text = await host.runLine("enqueue --kind a --to me", { code: 2, env: { OUTBOX_DB } });
    expect(text).toContain("must start with postgres://");
  },
);
