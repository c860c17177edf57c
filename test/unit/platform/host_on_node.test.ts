import { expect, test } from "bun:test";
import { hostClock } from "../../../src/platform/host.ts";
import { scratch } from "../../support/basics.ts";

test("Node generates version 7 IDs and reads the same lease clock as Bun", async () => {
  using dir = scratch();
  const entrypoints = [`${import.meta.dir}/../../../src/platform/host.ts`];
  await Bun.build({ entrypoints, target: "node", outdir: dir.path, naming: "host.mjs" });
  const script = `import { hostClock, hostEntropy } from "./host.mjs";
    console.log([hostEntropy.id(), hostEntropy.token(), hostClock.machine()?.s].join())`;
  const before = { ms: Date.now(), s: hostClock.machine()?.s ?? NaN };
  const { stdout } = Bun.spawnSync(["node", "--input-type=module", "-e", script], {
    cwd: dir.path,
  });
  const [id = "", token, seconds] = stdout.toString().split(",");
  expect(id).toMatch(/^[\da-f]{12}7[\da-f]{3}[89ab][\da-f]{15}$/);
  expect(Number.parseInt(id.slice(0, 12), 16)).toBeWithin(before.ms, Date.now() + 1);
  expect(token).toMatch(/^[\da-f]{32}$/);
  expect(Number(seconds)).toBeWithin(before.s, hostClock.machine()?.s ?? NaN);
});
