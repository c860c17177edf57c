/** Measures webhooks to many customers, with and without outages among them (goal 15). */
import type { Line } from "../report.ts";
import { startLab } from "./lab.ts";
import { peerCommand } from "./others.ts";

const goal = 15;
const ANSWER_MS = 20;
const RUN_TIMEOUT_MS = 900_000;

/** Of each 100 customers, the first hangs and the next five fail: 60 of 1,000. */
const BROKEN = 60;

interface Run {
  /** Deliveries a second: without outages, until their breakers open, and after all have opened. */
  readonly healthy: number;
  readonly early: number;
  readonly late: number;
  readonly samples: readonly Record<"heapMiB" | "rssMiB", number>[];
}

async function run(name: string): Promise<Run> {
  await using lab = await startLab();
  using receiver = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      const hasOutages = request.url.includes("/outages/");
      const place = hasOutages ? Number(request.url.replace(/.*\//, "")) % 100 : 99;
      await request.text();
      if (place === 0)
        await new Promise((closed) => request.signal.addEventListener("abort", closed));
      else await Bun.sleep(ANSWER_MS);
      return new Response("ok", { status: place <= 5 ? 500 : 200 });
    },
  });
  const { node, script, library } = await peerCommand("webhooks.mjs", name);
  const args = [name, await lab.database(), receiver.url.origin, String(BROKEN)];
  await using child = Bun.spawn([node, "--expose-gc", script, ...args, ...library], {
    env: { NODE_NO_WARNINGS: "1" },
    stderr: "inherit",
    timeout: RUN_TIMEOUT_MS,
  });
  const output = await child.stdout.text();
  if ((await child.exited) !== 0) throw new Error(`${name} did not finish`);
  return JSON.parse(output) as Run;
}

function compare(what: string, one: number, other: number, unit = "a second"): Line {
  const note = `${one.toFixed(0)} against ${other.toFixed(0)} ${unit}, one run`;
  return { goal, what: `webhooks, ${what}`, value: one / other, unit: "x", note };
}

export async function webhooks(): Promise<readonly Line[]> {
  const lines: Line[] = [];
  for (const name of ["outbox", "graphile-worker"]) {
    const { healthy, early, late, samples } = await run(name);
    lines.push(compare(`${name}: outages begin`, early, healthy), {
      ...compare(`${name}: outages last`, late, healthy),
      ...(name === "outbox" && { atLeast: 0.8 }),
    });
    const [first, last] = samples;
    if (first === undefined || last === undefined) continue;
    const memory = (what: string, key: keyof typeof first): Line => ({
      ...compare(`${what} after 100,000 and 20,000`, last[key], first[key], "MiB"),
      atMost: 1.15,
    });
    lines.push(memory("heap", "heapMiB"), memory("RSS", "rssMiB"));
  }
  return lines;
}
