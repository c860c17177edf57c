import { type Background, until, type Workstation } from "../support/workstation.ts";

interface Listening extends Background {
  readonly url: URL;
  readonly get: (path: string, init?: RequestInit) => Promise<Response>;
  readonly untilHealth: (status: number) => Promise<void>;
}

/** Starts `run --listen` on a free port. */
export async function startListening(place: Workstation, address = "0"): Promise<Listening> {
  const runner = place.background("run", "--listen", address);
  const logged = (): string | undefined => /http:\/\/[\d.]+:\d+/.exec(runner.readStderr())?.[0];
  await until(() => logged() !== undefined || runner.hasExited());
  if (runner.hasExited()) throw new Error(runner.readStderr());
  const url = new URL(logged() ?? "");
  const get: Listening["get"] = (path, init) => fetch(new URL(path, url), init);
  const untilHealth: Listening["untilHealth"] = (status) =>
    until(async () => (await get("/healthz")).status === status);
  return { ...runner, url, get, untilHealth };
}
