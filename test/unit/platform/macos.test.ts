/** Only what can be asked on any machine: what the system answers is written out by hand. */
import { expect, test } from "bun:test";
import { networkNameIn } from "../../../src/platform/macos.ts";

/** As `struct statfs` has it. */
function statfs(flags: number, type: string): Uint8Array {
  const answer = new Uint8Array(2_168);
  new DataView(answer.buffer).setUint32(64, flags, true);
  answer.set(Buffer.from(type), 72);
  return answer;
}

test("a file system counts as remote unless macOS calls it local", () => {
  expect(networkNameIn(statfs(0x0400_5000, "apfs"))).toBeNull();
  expect(networkNameIn(statfs(0x0400_0000, "smbfs"))).toBe("smbfs");
});
