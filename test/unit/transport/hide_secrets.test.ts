/** No cut leaves a part of a secret, and rules that fail leave no text. */
import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { buildLibrary } from "../../../scripts/build/library.ts";
import { createCapture } from "../../../src/transport/command/capture.ts";
import { hideInOutput, loadHider } from "../../../src/transport/hide_secrets.ts";
import { storedText } from "../../../src/transport/http/response.ts";
import { describeThrown } from "../../../src/transport/thrown.ts";
import { scratch } from "../../support/basics.ts";
import { rareTest, test, testMatrix } from "../../support/matrix.ts";
import { sample } from "../../support/long.ts";

/** Only the secrets have a Z or a Q. */
const SECRET_PART = /[ZQ]/;
const WRITER = { env: { API_TOKEN: "ZQZ1QQZ2ZZQ3" }, cwd: "." };
const LEAKS = [
  "got ZQZ1QQZ2ZZQ3 back",
  "at https://app:QQZZ4QQZZ@crm.example/",
  'with {"api_key": "QZ5QZ QZQZ"}',
  "with password=QZ6QZQZQZ and",
  "Authorization: Bearer QZ7QZQZQZ",
];

/** Returns a text for each place within the leak at which a cut at `cutAt` can fall. */
function acrossCut(leak: string, cutAt: number, restLength: number): string[] {
  return Array.from(
    { length: leak.length + 1 },
    (_, kept) =>
      `${".".repeat(cutAt - kept - 1)}\n${leak}\n${".".repeat(restLength - leak.length + kept - 1)}`,
  );
}

async function captured(text: string, limit: number): Promise<string> {
  const capture = createCapture(limit);
  capture.stderr(Buffer.from(text));
  const { head, tail, stderr } = capture.captured(await hideInOutput(capture.excerpts(), WRITER));
  return head + tail + stderr;
}

testMatrix(2, LEAKS)(
  "no cut of a command's output or a response leaves a part of: %s",
  async (leak) => {
    for (const text of [...acrossCut(leak, 100, 300), ...acrossCut(leak, 300, 100)]) {
      expect(await captured(text, 200)).not.toMatch(SECRET_PART);
      const body = { bytes: Buffer.from(text), isPartial: false };
      expect(await storedText(body, 100, [], WRITER.env)).not.toMatch(SECRET_PART);
    }
  },
);

rareTest.each(sample(2, LEAKS))(
  "no cut of long stderr or of an error leaves a part of: %s",
  async (leak) => {
    const hide = await loadHider(WRITER);
    for (const text of [...acrossCut(leak, 8_000, 20_000), ...acrossCut(leak, 20_000, 8_000)])
      expect(await captured(text, 0)).not.toMatch(SECRET_PART);
    for (const cutAt of [2_000, 4_000, 8_192])
      for (const text of acrossCut(leak, cutAt, 20_000))
        expect(JSON.stringify(describeThrown(text, hide))).not.toMatch(SECRET_PART);
  },
);

rareTest.each(sample(2, LEAKS))(
  "output that is searched in slices keeps no part of: %s",
  async (leak) => {
    for (const text of acrossCut(leak, 65_536, 1_000)) {
      const [hidden = ""] = await hideInOutput([{ text }], WRITER);
      expect(hidden).not.toMatch(SECRET_PART);
      expect(hidden.length).toBeGreaterThan(text.length - 2 * leak.length);
    }
  },
);

rareTest.each(['{"token":"%"}', "token=%", "https://app:%@crm.example/", "got % back"])(
  "a secret as long as a large JWT leaves no part of: %s",
  async (form) => {
    const secret = Array.from({ length: 700 }, (_, n) => `Z${n}Q`).join("");
    const hide = await loadHider({
      env: form.startsWith("got") ? { A_KEY: secret } : {},
      cwd: ".",
    });
    const text = `${".".repeat(1_900)} ${form.replace("%", secret)} ${".".repeat(20_000)}`;
    const error = new Error(text, { cause: new Error(text, { cause: new Error(text) }) });
    expect(JSON.stringify(describeThrown(error, hide))).not.toMatch(SECRET_PART);
  },
);

test("if the rules fail, the text is left out", async () => {
  const env = Object.defineProperty({}, "A_KEY", { enumerable: true, get: () => JSON.parse("") });
  const texts = await hideInOutput([{ text: "token=QZ1QZQZQZ" }, { text: "" }], { env, cwd: "." });
  expect(texts).toEqual([expect.stringContaining("left out"), ""]);
});

rareTest(
  "the library for Node has the rules, and needs no import() that Jest would refuse",
  async () => {
    using directory = scratch();
    const code = readFileSync(await buildLibrary(directory.file("lib")), "utf8");
    expect(code).toContain("function withSecretsHidden(");
    expect(code.match(/\bimport\(.*/g)).toBeNull();
  },
);
