/** The facts are written out from the documents that the comments name. None was recorded on a Mac. */
import { expect, test } from "bun:test";
import { linuxMachineId, macMachineId } from "../../../src/platform/machine_id.ts";

const ID = "0123456789abcdef0123456789abcdef";

const onLinux = (id: string | null, hostname: string | null = null) =>
  linuxMachineId((path) => (path === "/etc/machine-id" ? id : hostname));

test("the hash of a machine ID stays the same in every release", () => {
  expect(onLinux(`${ID}\n`, "desk\n")).toBe("c067999aec02e66889c5e741b50663c1");
});

// machine-id(5): 32 hex digits that are not all zeros. Before the first boot, the file can be
// missing, empty or "uninitialized".
test.each([null, "", "uninitialized\n", `${"0".repeat(32)}\n`])("%j is no machine ID", (text) => {
  expect(onLinux(text, "desk\n")).toBeNull();
});

test("machines of one image differ by their static host names", () => {
  expect(new Set([onLinux(ID), onLinux(ID, "a\n"), onLinux(ID, "b\n")]).size).toBe(3);
});

// XNU: `gethostuuid` fills 16 bytes and returns 0, or fails with EWOULDBLOCK after the wait.
// `IOBSDGetPlatformUUID` sets no limit if both fields of the timespec are 0.
test("macOS is asked with a limited wait, and a failure means no ID", () => {
  let asked: bigint[] = [];
  const found = macMachineId((id, wait) => {
    asked = [...wait];
    id.set(Buffer.from(ID, "hex"));
    return 0;
  });
  expect([found, asked]).toEqual([onLinux(ID), [1n, 0n]]);
  expect([macMachineId(() => -1), macMachineId(undefined)]).toEqual([null, null]);
});
