/** Every input refuses UTF-16, which would otherwise be stored or used garbled. */
import { describe, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { Workstation } from "../../support/workstation.ts";

const ADVICE = /UTF-8.*iconv/;
const ENQUEUE = "enqueue --kind k --to d";

const littleEndian = (text: string): Buffer => Buffer.from(text, "utf16le");

const ENCODINGS: Readonly<Record<string, (text: string) => Buffer>> = {
  "UTF-16LE with a mark": (text) => littleEndian(`\ufeff${text}`),
  "UTF-16BE with a mark": (text) => littleEndian(`\ufeff${text}`).swap16(),
  "UTF-16LE without a mark": littleEndian,
  "UTF-16BE without a mark": (text) => littleEndian(text).swap16(),
};

/** Each line gets its text both on stdin and in the file `input`. */
const INPUTS: readonly (readonly [line: string, text: string])[] = [
  [`${ENQUEUE} --text-file input`, "disk full"],
  [`${ENQUEUE} --text-file -`, "Диск заполнен"],
  [`${ENQUEUE} --text-file -`, "磁盘已满\n"],
  [`${ENQUEUE} --body-file input`, '{"text":"café"}'],
  [`${ENQUEUE} --body-file -`, '\r\n{"text":"café"}'],
  [`${ENQUEUE} --batch input`, "{}\r\n{}\r\n"],
  [`${ENQUEUE} --batch -`, "[{}]"],
  ["revive seat --reset-epoch -", "Your limit resets in 5 minutes"],
  ["config route ntfy", "https://ntfy.invalid/builds\n"],
];

describe.each(Object.entries(ENCODINGS))("%s", (_, encode) => {
  test.each(INPUTS)("is refused by outbox %s (%#)", async (line, text) => {
    using place = new Workstation();
    const stdin = encode(text);
    writeFileSync(place.file("input"), stdin);

    await place.runInProcess(line.split(" "), { code: 65, stderr: ADVICE }, { stdin });
    expect([place.database, place.settingsFile].filter((file) => existsSync(file))).toEqual([]);
  });

  test("is refused as a settings file", async () => {
    using place = new Workstation().settings({});
    writeFileSync(place.settingsFile, encode("run: {}\n"));
    await place.runInProcess(["run", "--once"], { code: 78, stderr: ADVICE });
  });
});

test("the mark alone reveals a UTF-16 text that has no zero byte", async () => {
  using place = new Workstation();
  const args = `${ENQUEUE} --text-file -`.split(" ");
  const stdin = littleEndian("\ufeff你好");
  await place.runInProcess(args, { code: 65, stderr: ADVICE }, { stdin });
});
