/** `--allow-network-fs`. The file system of the test's home is reported as NFS. */
import { afterAll, expect, spyOn } from "bun:test";
import * as fs from "node:fs";
import * as macos from "../../../src/platform/macos.ts";
import { inProcess } from "../../support/in_process.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";

const FLAG = "--allow-network-fs";
const NFS = 0x6969;
const mounts: string[] = [];
const isOnNfs = (path: string) => mounts.some((mount) => path.startsWith(mount));
const { statfsSync } = fs;
const statfs = spyOn(fs, "statfsSync").mockImplementation(((path: string) => {
  const real = statfsSync(path);
  return isOnNfs(path) ? Object.assign(real, { type: NFS }) : real;
}) as typeof statfsSync);
const onMacos = spyOn(macos, "networkFileSystem").mockImplementation((path) =>
  isOnNfs(path) ? "NFS" : null,
);
afterAll(() => {
  statfs.mockRestore();
  onMacos.mockRestore();
});

function onNfs(place: Workstation) {
  mounts.push(place.home);
  place.settings({
    dispatch: { notify_template: ["true"] },
    schedules: { daily: { every: "1d", kind: "ping", to: "me" } },
  });
  return (line: string) => inProcess(line.split(" "), { cwd: place.home, env: place.env() });
}

test.each([
  "enqueue --kind ping --to me",
  "enqueue --kind ping --to me --now",
  "revive seat --reset-in 1h",
  "schedules run daily",
  "run --once",
])("%s creates a database on NFS only with the flag", async (line) => {
  using place = new Workstation();
  const outbox = onNfs(place);
  const refused = await outbox(line);
  expect(refused.code).not.toBe(0);
  expect(refused.stderr).toContain(FLAG);
  expect(Bun.file(place.database).size).toBe(0);
  expect(await outbox(`${line} ${FLAG}`)).toMatchObject({ code: 0 });
  expect(place.sql("SELECT count(*) FROM dispatch_outbox")).toHaveLength(1);
});

rareTest.each(["run --once", "run --dry-run", "status", "status --check"])(
  "%s objects to an existing database on NFS unless it has the flag",
  async (line) => {
    using place = new Workstation();
    const outbox = onNfs(place);
    await outbox(`enqueue --kind ping --to me ${FLAG}`);
    const [plain, allowed] = [await outbox(line), await outbox(`${line} ${FLAG}`)];
    expect(plain.stdout + plain.stderr).toMatch(/network/);
    expect(allowed.stdout + allowed.stderr).not.toMatch(/network/);
    expect(await outbox("ls")).toMatchObject({ code: 0 });
  },
);

test("a service passes the flag on to its runner", async () => {
  using place = new Workstation();
  const outbox = onNfs(place);
  expect((await outbox(`service cron ${FLAG}`)).stdout).toContain(FLAG);
  expect((await outbox("service cron")).stdout).not.toContain(FLAG);
});
