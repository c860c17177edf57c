/**
 * The link to the standby freezes, the primary dies, and the standby is promoted. Without the
 * frozen link even an asynchronous standby would lose nothing, and the test would prove nothing.
 */
import { expect, test } from "bun:test";
import { evidenceOf, HAS_CONFIRMED, verdict } from "./checker.ts";
import { Network, until } from "./network.ts";
import { Server } from "./server.ts";
import { drained, Team } from "./team.ts";
import { Traffic } from "./traffic.ts";
import { sample } from "../support/long.ts";

/** How long the primary lives on without its standby. */
const FROZEN_MS = 1_000;

async function failOver(
  mode: "sync" | "async",
  failure: "crashes" | "vanishes",
  isContended = false,
) {
  await using network = new Network();
  const primary = await Server.on(await network.add("primary"));
  const standby = await Server.on(await network.add("standby"), primary);
  if (mode === "sync") await primary.set("synchronous_standby_names", "*");
  await until("the standby follows", () =>
    primary.is(`EXISTS (SELECT FROM pg_stat_replication WHERE sync_state = '${mode}')`),
  );
  const team = new Team([primary, standby]);
  await team.install();
  const members = [await team.add("one"), await team.add("two")];
  await primary.all(
    "SELECT outbox.enqueue('plain', 'seat-' || n % 3) FROM generate_series(1, 90) n",
  );
  for (const member of members) member.start();
  await using traffic = new Traffic();
  for (let count = 0; count < 4; count += 1) traffic.produce(primary, ["plain"], 60);
  if (isContended) traffic.contend(primary);
  await team.sends(40);
  if (isContended) await until("passes skip the sync", () => primary.is(HAS_CONFIRMED));

  await primary.host.sh(`ip route add blackhole ${standby.host.ip}`);
  await Bun.sleep(FROZEN_MS);
  if (failure === "vanishes") await network.freeze(primary.host);
  await primary.stop("SIGQUIT");
  const diedMs = performance.now();
  await standby.all("SELECT pg_promote()");
  for (const member of members) {
    const { code, out, err } = await member.outbox("enqueue", "--kind", "plain", "--to", "desk");
    expect({ code, err }).toMatchObject({ code: 0 });
    traffic.ids.push(out.trim());
  }
  await team.sends(2);
  const pauseS = ((performance.now() - diedMs) / 1_000).toFixed(1);
  await traffic.stop();
  await drained(standby);
  for (const member of members) await member.stop("SIGTERM");

  const wrong = verdict(await evidenceOf(standby, team.notes, traffic));
  const lost = new Set(wrong.filter((sentence) => sentence.startsWith("lost"))).size;
  const sent = team.notes.filter(({ what }) => what === "start").map(({ id }) => id);
  const twice = sent.length - new Set(sent).size;
  console.log(`${sent.length} sent, ${lost} lost, ${twice} twice, a pause of ${pauseS} s`);
  return { wrong, lost, twice };
}

test.each(sample(2, ["crashes", "vanishes", "crashes"] as const))(
  "with a synchronous standby nothing is lost or sent twice when the primary %s",
  async (failure) => {
    expect(await failOver("sync", failure)).toEqual({ wrong: [], lost: 0, twice: 0 });
  },
);

test("runners whose passes skip the sync neither lose nor repeat a message", async () => {
  expect(await failOver("sync", "crashes", true)).toEqual({ wrong: [], lost: 0, twice: 0 });
});

test("with an asynchronous standby, messages are lost and others are sent twice", async () => {
  const { lost, twice } = await failOver("async", "crashes");
  expect(lost).toBePositive();
  expect(twice).toBePositive();
});
