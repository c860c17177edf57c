/** Measures real runners: how soon one starts a command, and takes over (goals 7 and 8). */
import { once } from "node:events";
import { watch, writeFileSync } from "node:fs";
import type { Place } from "../place.ts";
import type { Line } from "../report.ts";
import { median, quantile } from "../rounds.ts";
import { type Lab, startLab } from "./lab.ts";
import { Ours } from "./ours.ts";

const WAKES = 100;
const LEASE_MS = 15_000;
const TIMEOUT_MS = 60_000;

/** The time counts from before the enqueue until the command has written to a file. */
export async function idleToStart(place: Place): Promise<readonly Line[]> {
  await using lab = await startLab();
  const { ours, startRunner, untilStart } = await prepare(lab, place, "true");
  startRunner();
  await untilStart(() => ours.enqueue(1));
  const times: number[] = [];
  while (times.length < WAKES) {
    await Bun.sleep(60 + Math.random() * 60);
    times.push(await untilStart(() => ours.enqueue(1)));
  }
  const [p95, longest] = [0.95, 1].map((share) => quantile(times, share).toFixed(1));
  const note = `p95 ${p95}, longest ${longest} ms of ${WAKES}`;
  const what = "call of enqueue to the command of an idle run: median";
  return [{ goal: 7, what, value: median(times), unit: "ms", atMost: 10, note }];
}

/** Kills a runner one second into a command. A second runner is idle meanwhile. */
export async function takeover(place: Place): Promise<readonly Line[]> {
  await using lab = await startLab();
  const { ours, startRunner, untilStart } = await prepare(lab, place, "sleep 2");
  const first = startRunner();
  await untilStart(() => ours.enqueue(1));
  startRunner();
  await Bun.sleep(1_000);
  const value = await untilStart(async () => first.kill("SIGKILL"));
  const what = "kill -9 to the command of another run";
  const note = "killed 1 s into a lease of 15 s";
  return [{ goal: 8, what, value, unit: "ms", atMost: LEASE_MS, note }];
}

async function prepare(lab: Lab, place: Place, work: string) {
  const ours = await Ours.start(lab);
  const [settings, starts] = [place.file("server.yaml"), place.file("starts")];
  const dispatch = { notify_template: ["/bin/sh", "-c", `echo >>"$0"; ${work}`, starts] };
  writeFileSync(settings, JSON.stringify({ dispatch, log: { level: "error" } }), { mode: 0o600 });
  writeFileSync(starts, "");
  const { argv, env } = place.outbox("run", "--db", ours.store.path, "--config", settings);
  return {
    ours,
    startRunner: () =>
      lab.keep(Bun.spawn([...argv], { env, stdio: ["ignore", "ignore", "inherit"] })),
    /** Returns the milliseconds from a cause to the next start of a command. */
    untilStart: async (cause: () => Promise<unknown>): Promise<number> => {
      const watcher = watch(starts);
      try {
        const began = performance.now();
        const signal = AbortSignal.timeout(TIMEOUT_MS);
        await Promise.all([once(watcher, "change", { signal }), cause()]);
        return performance.now() - began;
      } finally {
        watcher.close();
      }
    },
  };
}
