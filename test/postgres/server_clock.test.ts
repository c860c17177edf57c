/**
 * Commands on a host whose clock is an hour wrong. The clock of the server stands still, so that
 * every duration on a screen is known.
 */
import { expect, test } from "bun:test";
import { hostClock } from "../../src/platform/host.ts";
import { freshSchema } from "../fixtures/postgres/database.ts";
import { DISPATCH, Workstation, TERMINAL } from "../support/workstation.ts";

/** A screen may be drawn a little after the server was asked. */
const TEN_MINUTES = String.raw`(10m|9m\d+s)`;

test.each([3_600, -3_600])(
  "durations count from the server's time, host ahead by %d s",
  async (aheadS) => {
    await using server = await freshSchema();
    const start = Math.round(hostClock.now());
    const setClock = (epochS: number): Promise<unknown> =>
      server.db.run(`CREATE OR REPLACE FUNCTION outbox.clock() RETURNS float8 RETURN ${epochS}`);
    await setClock(start);
    using host = new Workstation().settings({
      database: server.address,
      sources: { own: "own.db" },
      dispatch: DISPATCH,
    });
    host.aheadS = aheadS;
    const shows = async (line: string, text: string, code = 0): Promise<void> =>
      expect(await host.runLine(line, { code, terminal: TERMINAL })).toMatch(
        new RegExp(text.replaceAll("10m", TEN_MINUTES)),
      );
    await host.runLine("run --once");

    expect(
      await host.runLine("enqueue --kind a --to me --delay 20m --expires-in 50m"),
    ).toHaveLength(32);
    expect(
      await host.runLine(
        `enqueue --kind a --to me --not-before ${start + 1_500} --expires-at ${start + 3_000}`,
      ),
    ).toHaveLength(32);
    await host.runLine("revive seat-1 --reset-epoch 0 --delay 30m");
    expect(await host.listField("next_attempt_at")).toEqual([
      start + 1_200,
      start + 1_500,
      start + 1_800,
    ]);
    expect(await host.listField("expires_at", "--to me")).toEqual([start + 3_000, start + 3_000]);
    await host.runLine("enqueue --kind a --to bad --dedup-key k --now");
    await shows("hold --to you --for 20m --dry-run --json", `"ends_at":${start + 1_200},`);
    await host.runLine("hold --to you --for 20m");
    await server.db.run(
      `INSERT INTO outbox.dispatch_inbox (consumer, dispatch_id, begun_at, holder, token)
     SELECT 'c', id, outbox.clock(), 'alder 7 1', id FROM outbox.dispatch_outbox WHERE seq = 1`,
    );

    await setClock(start + 600);
    await shows("hold", "10m ago +in 10m");
    await shows("ls --oldest", "1 +pending .*in 10m .* 10m");
    await shows("show 1", "in 10m");
    await shows("status --source default", "(ran|message) 10m ago[^]*NEWEST\n.* 10m ago", 1);
    await shows("enqueue --kind a --to bad --dedup-key k", "dead-lettered 10m ago");
    await shows("inbox run 1 --consumer c -- true", "started 10m ago", 75);
    await shows("run --once", "due in 10m");
    expect(await host.listField("seq", "--since 15m --before 5m")).toEqual([1, 2, 3, 4]);
    expect(await host.listField("seq", `--since ${start} --before ${start + 1}`)).toEqual([
      1, 2, 3, 4,
    ]);
    await shows("move --since 15m --before 5m --into own --dry-run", "^3 messages");
    await shows("purge --status dead_letter --since 15m --before 5m", "^1 message");
    await host.runLine("resume --all --force");
    await host.runLine("run --once");
    await shows("status --source default", "due in 10m");

    await host.runLine("cancel 1 2");
    await shows("retry --status cancelled --rate 6/h", String.raw`\(in 10m\)`);
    expect(await host.listField("next_attempt_at", "--to me")).toEqual([
      start + 600,
      start + 1_200,
    ]);
    await host.runLine("enqueue --kind a --to me --source own");
    expect(await host.listField("ref")).toEqual(["1", "2", "3", "own:1"]);
  },
);
