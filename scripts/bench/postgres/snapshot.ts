/** Measures what an open transaction costs by holding vacuum back (goal 14). */
import { connectTo } from "../../../test/fixtures/postgres/server.ts";
import { MESSAGES, start } from "../cpu_cost.ts";
import type { Line } from "../report.ts";
import { median, ratio } from "../rounds.ts";
import { execute, inTurns, startLab } from "./lab.ts";
import { QUIET } from "./workers.ts";

export async function openTransaction(rounds: number): Promise<readonly Line[]> {
  await using lab = await startLab(QUIET);
  await using held = await start(await lab.database(), {});
  await using free = await start(await lab.database(), {});
  const sides = [held, free];
  const compare = async (when: string): Promise<Line> => {
    for (const { path } of sides) await execute(path, "VACUUM ANALYZE");
    const costs = await inTurns(sides, rounds, (side) => side.cost(), 0);
    const { median: value, spread } = ratio(costs(held), costs(free));
    const both = sides.map((side) => median(costs(side)).toFixed(2)).join(" against ");
    const note = `${both} ms, rounds ${spread}`;
    return { goal: 14, what: `open transaction, CPU ${when}`, value, unit: "x", note };
  };
  // A transaction that writes nothing holds vacuum back only in its own database.
  await using reader = connectTo(held.path);
  const lines: Line[] = [];
  await reader.begin("ISOLATION LEVEL REPEATABLE READ", async (tx) => {
    await tx`SELECT 1`;
    let done = 0;
    for (const count of [5_000, 50_000]) {
      for (; done < count; done += MESSAGES) await Promise.all(sides.map((side) => side.cost()));
      lines.push(await compare(`after ${count} messages`));
      done += rounds * MESSAGES;
    }
  });
  return [...lines, await compare("after its end")];
}
