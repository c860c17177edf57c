/**
 * Real pipes, from the C library. Those of `Bun.spawn` are sockets, which a command cannot open as
 * /dev/stdout or /dev/stderr.
 */
import { fromLoaded, POLLIN, POLLOUT } from "./libc.ts";

export interface Pipe {
  readonly readEnd: number;
  readonly writeEnd: number;
}

export interface AwaitedDescriptor {
  readonly descriptor: number;
  readonly until: "readable" | "writable";
}

export interface Pipes {
  /** @throws if this process may open no more descriptors */
  create(): Pipe;
  /**
   * Blocks this thread until a descriptor is ready or broken, a signal arrives, or the time is up.
   * @returns for each descriptor whether it is ready or broken; null after a signal
   */
  poll(awaited: readonly AwaitedDescriptor[], timeoutMs: number): readonly boolean[] | null;
}

/** @throws if the C library cannot be called */
export function openPipes(): Pipes {
  const c = fromLoaded({
    pipe: { args: ["ptr"], returns: "i32" },
    poll: { args: ["ptr", "usize", "i32"], returns: "i32" },
  });
  if (c === null) throw new Error("the C library cannot be loaded");

  return {
    create() {
      const ends = new Int32Array(2);
      if (c.pipe(ends) !== 0) throw new Error("too many open files");
      const [readEnd = -1, writeEnd = -1] = ends;
      return { readEnd, writeEnd };
    },
    poll(awaited, timeoutMs) {
      // struct pollfd: the descriptor, then 16 bits for the requested events and 16 for the result.
      const structs = new Int32Array(2 * awaited.length);
      for (const [at, { descriptor, until }] of awaited.entries()) {
        structs[2 * at] = descriptor;
        structs[2 * at + 1] = until === "readable" ? POLLIN : POLLOUT;
      }

      if (c.poll(structs, awaited.length, timeoutMs) < 0) return null;
      return awaited.map((_, at) => (structs[2 * at + 1] ?? 0) >>> 16 !== 0);
    },
  };
}
