import { afterAll, describe, expect, test } from "bun:test";
import { chmodSync, chownSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readTrusted } from "../../../src/settings/trust.ts";
import { directory, removeAll, problem, UID, write } from "./scratch.ts";

afterAll(removeAll);

const MOVE_OR_CLOSE = (path: string): string =>
  `move the file to a directory that only you can write, or chmod go-w ${path}`;
/** Nobody is advised to take away what is another user's. */
const AS_OTHERS =
  UID === 0
    ? "run it as that user: sudo -u '#12345' outbox"
    : "pass a settings file that you own with --config";

/** Gives a path to somebody else, and answers as whom it must then be looked at. */
function giveAway(path: string): number {
  if (UID !== 0) return UID + 1;
  chownSync(path, 12_345, -1);
  return 0;
}

describe("a settings file", () => {
  test("reads a file that only its owner can write", () => {
    const file = write(join(directory(), "s.yaml"), "run: {}\n");
    expect(readTrusted(file, UID)).toEqual({ file, text: "run: {}\n" });
    chmodSync(file, 0o444);
    expect(readTrusted(file, UID).text).toBe("run: {}\n");
  });

  test("is read by its real name, links followed", () => {
    const [real, other] = [directory(), directory()];
    const file = write(join(real, "s.yaml"), "");
    symlinkSync(file, join(other, "link"));
    symlinkSync("link", join(other, "link-to-link"));
    expect(readTrusted(join(other, "link-to-link"), UID).file).toBe(file);
  });

  test("is refused behind a symlink that other users could change", async () => {
    const [real, open] = [directory(), directory()];
    symlinkSync(write(join(real, "s.yaml"), ""), join(open, "link"));
    chmodSync(open, 0o777);
    const refused = await problem(() => readTrusted(join(open, "link"), UID));
    expect(refused).toMatchObject({
      kind: "permission",
      hint: expect.stringMatching(/read-only.*--config/),
    });
    // Where nobody can take it away, nobody can turn it.
    chmodSync(open, 0o1777);
    expect(readTrusted(join(open, "link"), UID).text).toBe("");
  });

  test.each([0o602, 0o666])("refuses a file of mode %o and says the chmod", async (mode) => {
    const file = write(join(directory(), "s.yaml"), "");
    chmodSync(file, mode);
    expect(await problem(() => readTrusted(file, UID))).toMatchObject({
      kind: "permission",
      message: `the settings file is writable by other users, who could make outbox run their commands: ${file}`,
      hint: `chmod go-w ${file}`,
    });
  });

  test.each([0o777, 0o707])(
    "refuses a file in a directory of mode %o, which may be meant for others too",
    async (mode) => {
      const path = directory();
      const file = write(join(path, "s.yaml"), "");
      chmodSync(path, mode);
      expect(await problem(() => readTrusted(file, UID))).toMatchObject({
        kind: "permission",
        hint: MOVE_OR_CLOSE(path),
      });
    },
  );

  test("refuses a file whose parent directories other users could replace", async () => {
    const path = directory();
    mkdirSync(join(path, "above/own"), { recursive: true, mode: 0o700 });
    const file = write(join(path, "above/own/s.yaml"), "");
    chmodSync(join(path, "above"), 0o777);
    expect(await problem(() => readTrusted(file, UID))).toMatchObject({
      kind: "permission",
      message: `a directory above the settings file is writable by other users, who could make outbox run their commands: ${join(path, "above")}`,
      hint: MOVE_OR_CLOSE(join(path, "above")),
    });
    chmodSync(join(path, "above"), 0o1777);
    expect(readTrusted(file, UID)).toMatchObject({ file });
  });

  test("reads the caller's own file in a sticky directory, where nobody else can replace it", () => {
    const path = directory();
    const file = write(join(path, "s.yaml"), "run: {}");
    chmodSync(path, 0o1777);
    expect(readTrusted(file, UID)).toMatchObject({ file });
  });

  test("never advises locking others out of a sticky directory", async () => {
    const path = directory();
    const file = write(join(path, "s.yaml"), "");
    chmodSync(path, 0o1777);
    const uid = giveAway(file);
    const refused = await problem(() => readTrusted(file, uid));
    expect(refused).toMatchObject({
      kind: "permission",
      hint: expect.not.stringContaining("chmod"),
    });
  });

  test("looks at the directory of the real file, not at that of the link", async () => {
    const [real, ours] = [directory(), directory()];
    symlinkSync(write(join(real, "s.yaml"), ""), join(ours, "s.yaml"));
    chmodSync(real, 0o777);
    expect(await problem(() => readTrusted(join(ours, "s.yaml"), UID))).toMatchObject({
      kind: "permission",
      hint: MOVE_OR_CLOSE(real),
    });
  });

  test("refuses the file of another user, also when root asks", async () => {
    const file = write(join(directory(), "s.yaml"), "");
    const uid = giveAway(file);
    const refused = await problem(() => readTrusted(file, uid));
    expect(refused).toMatchObject({ kind: "permission", hint: AS_OTHERS });
    expect(refused.message).toContain("owned by another user");
  });

  test("refuses a file in the directory of another user, also when root asks", async () => {
    const path = directory();
    const file = write(join(path, "s.yaml"), "");
    const uid = giveAway(path);
    expect(await problem(() => readTrusted(file, uid))).toMatchObject({
      kind: "permission",
      hint: AS_OTHERS,
    });
  });

  test("quotes a name in the hint so that a shell reads it back", async () => {
    const file = write(join(directory(), "it's mine.yaml"), "");
    chmodSync(file, 0o666);
    expect((await problem(() => readTrusted(file, UID))).hint).toBe(
      `chmod go-w '${file.replace("'", "'\\''")}'`,
    );
  });

  test("refuses what is no regular file without opening it", async () => {
    const path = directory();
    mkdirSync(join(path, "directory"));
    // Opening it for reading would wait for a writer for ever.
    Bun.spawnSync(["mkfifo", "-m", "600", join(path, "pipe")]);
    symlinkSync("/dev/zero", join(path, "zero"));
    for (const [name, what] of [
      ["directory", "a directory"],
      ["pipe", "a pipe"],
      ["zero", "a device"],
    ] as const) {
      const refused = await problem(() => readTrusted(join(path, name), UID));
      expect(refused.kind).toBe("settings");
      expect(refused.message).toEndWith(`is ${what}`);
    }
  });

  test("refuses dangling and circular symlinks", async () => {
    const path = directory();
    symlinkSync(join(path, "gone"), join(path, "dangling"));
    symlinkSync(join(path, "round"), join(path, "round"));
    expect(await problem(() => readTrusted(join(path, "dangling"), UID))).toMatchObject({
      kind: "settings",
    });
    expect(await problem(() => readTrusted(join(path, "round"), UID))).toMatchObject({
      kind: "settings",
    });
  });

  test("reads 256 KiB and refuses a byte more", async () => {
    const file = join(directory(), "s.yaml");
    write(file, "#".repeat(262_144));
    expect(readTrusted(file, UID).text).toHaveLength(262_144);
    write(file, "#".repeat(262_145));
    const refused = await problem(() => readTrusted(file, UID));
    expect(refused).toMatchObject({
      kind: "settings",
      message: `the settings file ${file} is larger than 256 KiB`,
    });
  });

  test("drops a byte order mark and ends lines with a line feed", () => {
    const file = join(directory(), "s.yaml");
    writeFileSync(file, "\ufeffrun: {}\r\nlog: {}\n", { mode: 0o600 });
    expect(readTrusted(file, UID).text).toBe("run: {}\nlog: {}\n");
  });

  test.each([
    ["invalid UTF-8", new Uint8Array([0x61, 0x0a, 0x62, 0xff]), "2:2: invalid UTF-8"],
    ["UTF-16", new Uint8Array([0xff, 0xfe, 0x61, 0x00]), "1:1: invalid UTF-8"],
    ["a NUL", "a: b\nc: \0", "2:4: unexpected control character (U+0000)"],
    ["an escape sequence", "a: \u001b[2J", "1:4: unexpected control character (U+001B)"],
    ["a carriage return within a line", "a: b\rc: d", "1:5: unexpected control character (U+000D)"],
  ])("refuses %s with its position", async (_, content, reported) => {
    const file = write(join(directory(), "s.yaml"), content);
    expect(await problem(() => readTrusted(file, UID))).toMatchObject({
      kind: "settings",
      message: `${file}:${reported}`,
    });
  });
});
