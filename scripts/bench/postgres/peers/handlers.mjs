/** The handlers of one round: they wait as the workload says, and count the jobs that they see. */
import { setTimeout as sleep } from "node:timers/promises";

const STALL_MS = 60_000;
/** Its multiples spread evenly between 0 and 1, so every round waits equally long in total. */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

export class Handlers {
  #ids = new Set();
  #started = 0;
  #finished = 0;
  #gate = Promise.withResolvers();
  #onProgress = () => {};

  /**
   * @param meanMs each handler waits between half and one and a half times this
   * @param allowed how many handlers may run before the others wait for `allow`
   */
  constructor(total, meanMs, allowed = Infinity) {
    Object.assign(this, { total, meanMs, allowed });
  }

  async run(id) {
    this.#ids.add(id);
    const number = (this.#started += 1);
    this.#onProgress();
    while (number > this.allowed) await this.#gate.promise;
    if (this.meanMs > 0) await sleep(this.meanMs * (0.5 + ((number * GOLDEN_RATIO) % 1)));
    this.#finished += 1;
    this.#onProgress();
  }

  /** Lets more handlers run. Returns the time at which `waiting` later ones had started. */
  allow(count, waiting) {
    this.allowed += count;
    this.#gate.resolve();
    this.#gate = Promise.withResolvers();
    return this.#until(() => this.#started >= this.allowed + waiting);
  }

  /** Returns the time at which so many handlers had returned. */
  untilFinished(count) {
    return this.#until(() => this.#finished >= count);
  }

  /** Throws unless every job was handled exactly once. */
  check() {
    if (this.#ids.size !== this.total || this.#started !== this.total) throw this.#failure();
  }

  #until(isReached) {
    return new Promise((resolve, reject) => {
      const stall = setTimeout(() => reject(this.#failure()), STALL_MS);
      this.#onProgress = () => {
        stall.refresh();
        if (!isReached()) return;
        clearTimeout(stall);
        this.#onProgress = () => {};
        resolve(performance.now());
      };
      this.#onProgress();
    });
  }

  #failure() {
    const handled = `${this.#ids.size} of ${this.total} jobs were handled`;
    return new Error(`${handled}, in ${this.#started} calls`);
  }
}
