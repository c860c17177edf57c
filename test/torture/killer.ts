/** Kills the program at a random moment of its life, however long that is on this machine. */
import { hostClock } from "../../src/platform/host.ts";
import { BINARY, type Site } from "./site.ts";

/** The moments reach a little past the expected end, so that the last calls are hit too. */
const REACH = 1.1;

export class Killer {
  readonly #site: Site;
  readonly #random: () => number;
  /** How long each command is expected to take. It follows the load, which other suites change. */
  readonly #lifeMs = new Map<string | undefined, number>();

  constructor(site: Site, random: () => number) {
    this.#site = site;
    this.#random = random;
  }

  /** The first run of each command is only timed. Later ones may also end before their moment. */
  async run(args: readonly string[]): Promise<{ killed: boolean; stdout: string }> {
    const [command] = args;
    const lifeMs = this.#lifeMs.get(command);
    const startedMs = performance.now();
    const child = Bun.spawn([BINARY, ...args], {
      cwd: this.#site.home,
      env: this.#site.env(),
      stdio: ["ignore", "pipe", "ignore"],
    });
    const stdout = child.stdout.text();

    if (lifeMs !== undefined) {
      await Promise.race([hostClock.sleep(this.#random() * lifeMs * REACH), child.exited]);
      child.kill("SIGKILL");
    }
    await child.exited;

    // A kill hides how long the run would have taken, so the estimate grows until a run ends first.
    const killed = child.signalCode === "SIGKILL";
    const tookMs = performance.now() - startedMs;
    this.#lifeMs.set(command, killed ? (lifeMs ?? tookMs) * REACH : tookMs);
    return { killed, stdout: await stdout };
  }
}
