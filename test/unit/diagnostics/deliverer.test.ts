import { expect, test } from "bun:test";
import type { Standing } from "../../../src/core/clock.ts";
import { delivererOf } from "../../../src/diagnostics/deliverer.ts";

test.each<[string, readonly (readonly [number, Standing])[], number]>([
  [
    "the first that is known to live",
    [
      [1, "unknown"],
      [2, "alive"],
      [3, "alive"],
      [4, "unknown"],
    ],
    2,
  ],
  [
    "else the last that may live",
    [
      [1, "unknown"],
      [2, "unknown"],
      [3, "gone"],
    ],
    2,
  ],
])("of several runners, %s is the active one", (_, all, since) => {
  const running = all.map(([at, standing]) => ({ holder: standing, since: at, path: `/${at}` }));
  const processes = {
    standingOf: (holder: string) => holder as Standing,
    parseHolder: () => ({ host: "desk" }),
  };
  expect(delivererOf({ running, ended: null, once: null }, 9, processes)).toEqual({
    is: "running",
    host: "desk",
    since,
    path: `/${since}`,
    evidence: expect.objectContaining({ since, isFresh: true }),
  });
});
