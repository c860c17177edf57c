import { expect, test } from "bun:test";
import { gunzipSync } from "node:zlib";
import { ar, gzip, tar } from "../../../../scripts/release/archive.ts";

test("tar reads what is packed, with the modes and the time that it was given", () => {
  const packed = tar(
    [
      { name: "bin/", content: "" },
      { name: "bin/a", content: "x".repeat(600), executable: true },
      { name: "b", content: "" },
    ],
    1_767_225_600,
  );
  const run = Bun.spawnSync(["tar", "-tvf", "-"], {
    stdin: packed,
    env: { TZ: "UTC", LC_ALL: "C" },
  });
  const lines = run.stdout.toString().trim().split("\n");
  const seen = lines.map((line) => line.split(/\s+/));
  expect(seen.map(([mode, owner, size, , , name]) => [mode, owner, size, name])).toEqual([
    ["drwxr-xr-x", "root/root", "0", "./bin/"],
    ["-rwxr-xr-x", "root/root", "600", "./bin/a"],
    ["-rw-r--r--", "root/root", "0", "./b"],
  ]);
  expect(lines[0]).toContain("2026-01-01");
});

test("an ar archive begins each member at an even offset", () => {
  const text = Buffer.from(
    ar(
      [
        { name: "a", content: "odd" },
        { name: "b", content: "" },
      ],
      7,
    ),
  ).toString();
  expect(text).toBe(
    `!<arch>\na               7           0     0     100644  3         \`\nodd\n` +
      `b               7           0     0     100644  0         \`\n`,
  );
});

test("what is packed is the same on every machine", () => {
  const packed = gzip(Buffer.from("outbox"));
  expect(gunzipSync(packed).toString()).toBe("outbox");
  // No time and no system in its head.
  expect([...packed.subarray(4, 10)]).toEqual([0, 0, 0, 0, 0, 255]);
});
