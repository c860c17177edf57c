import { expect } from "bun:test";
import * as fc from "fast-check";
import { formEncoded } from "../../../../src/core/http_text.ts";
import { redactor } from "../../../../src/transport/secrets/redact.ts";
import { storedText } from "../../../../src/transport/http/response.ts";
import { rareTest, test } from "../../../support/matrix.ts";

const NAMES: Record<string, string> = {
  "&": "amp",
  '"': "quot",
  "+": "plus",
  "/": "sol",
  "\\": "bsol",
  "%": "percnt",
  "\n": "NewLine",
  é: "eacute",
};

const hex = (code: number, digits = 0): string => code.toString(16).padStart(digits, "0");
const json = (text: string): string => JSON.stringify(text).slice(1, -1);
const latin1 = (text: string): string => Buffer.from(text).toString("latin1");
const units = (text: string, pattern = /[^]/g): string =>
  text.replace(pattern, (unit) => `\\u${hex(unit.charCodeAt(0), 4)}`);

function formsOf(char: string): string[] {
  const code = char.codePointAt(0) ?? 0;
  const percent = Buffer.from(char).toString("hex").replace(/../g, "%$&");
  return [
    char,
    json(char).replace("/", "\\/"),
    units(char),
    units(char).toUpperCase().replaceAll("U", "u"),
    `&#${code};`,
    `&#00${code};`,
    `&#x${hex(code)};`,
    `&#X${hex(code, 4).toUpperCase()};`,
    char in NAMES ? `&${NAMES[char]};` : char,
    percent,
    percent.toUpperCase(),
    formEncoded(char),
  ];
}

/** Pieces that look like escapes, or that complete one, in the secret and around it. */
const PIECES = [...Array.from(' +"\\/%&;#\n\té日😀nu41'), "%41", "%2", "\\u0041", "&amp;", "&#4"];
const noise = fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 6 });
const secrets = fc.tuple(noise, noise, noise).map(([a, b, c]) => `${a}QQQQ${b}ZZZZ${c}`);
const echoes = secrets.chain((secret) => {
  const forms = Array.from(secret, (char) => fc.constantFrom(...formsOf(char)));
  return fc.tuple(fc.constant(secret), fc.tuple(...forms));
});

test("a secret is hidden, whichever form each of its characters has", async () => {
  await fc.assert(
    fc.property(echoes, noise, noise, ([secret, forms], before, after) => {
      const [redact, echo] = [redactor([secret]), forms.join("")];
      // Only a backslash that escapes the first character may remain.
      expect(redact(`<${echo}>`)).toMatch(/^<\\?\[hidden\]>$/);
      expect(redact(before + echo + after)).toMatch(/^[^QZ]*\[hidden\][^QZ]*$/);
    }),
    { numRuns: 300 },
  );
});

test("no start of a secret remains where a response is cut", async () => {
  await fc.assert(
    fc.property(echoes, fc.nat(), ([secret, forms], at) => {
      const bytes = Buffer.from(forms.join(""));
      const cut = bytes.subarray(0, at % bytes.length).toString();
      const shown = redactor([secret])(`<${cut}`, true);
      // An unfinished first character is not recognized.
      expect(`<${forms[0]}`).toStartWith(shown.replace(/\[hidden\]$|\ufffd$/, ""));
    }),
    { numRuns: 300 },
  );
});

test.each<[string, (text: string) => string]>([
  ["JSON in JSON", (text) => json(json(text))],
  ["ASCII JSON in JSON", (text) => json(units(json(text), /[^ -~]|\+/g))],
  ["a URL in a URL", (text) => encodeURIComponent(encodeURIComponent(text))],
  ["JSON in a form", (text) => formEncoded(json(text))],
  ["JSON in HTML", (text) => Bun.escapeHTML(json(text))],
  ["HTML in HTML", (text) => Bun.escapeHTML(Bun.escapeHTML(text))],
  ["HTML in Go's JSON", (text) => units(json(Bun.escapeHTML(text)), /&/g)],
  ["Latin-1", latin1],
  ["Latin-1 in JSON", (text) => units(json(latin1(text)), /[^ -~]/g)],
])("a secret is hidden in %s", async (_, encode) => {
  await fc.assert(
    fc.property(secrets, (secret) => {
      expect(redactor([secret])(`<${encode(secret)}>`)).toMatch(/^<(?:\\|%5C)*\[hidden\]>$/);
    }),
  );
});

test.each([
  [["a%2Fb%20c"], "a/b c, a%2fb+c", "[hidden], [hidden]"],
  [["pass"], "pass, passed, bypass, p%61ssed", "[hidden], passed, bypass, [hidden]ed"],
  [["abc", "true"], "abc true", "abc true"],
  [["QQQQ-one", "one-ZZZZ"], "QQQQ-one-ZZZZ.", "[hidden]."],
  [["QQQQ+key"], "QQQQ%2Ckey QQQQ\\u002Bke", "QQQQ%2Ckey QQQQ\\u002Bke"],
  [["QQQQ+key"], "%zz %e9 &#1114112; &x \\U002B \\N \\", "%zz %e9 &#1114112; &x \\U002B \\N \\"],
  [["x".repeat(100)], `bad key ${"x".repeat(100)}.`, "bad key [hidden]."],
])("the secrets %j in %s leave %s", (list, text, shown) => {
  expect(redactor(list)(text)).toBe(shown);
});

rareTest.each(["a", "\\"])(
  "a response with too many overlapping matches of %s is hidden",
  (char) => {
    expect(redactor([`${char.repeat(1_000)}b`])(`error ${char.repeat(20_000)}`)).toBe("[hidden]");
  },
);

test("other work goes on while a long response is masked", async () => {
  const near = "s3cr3t-toke ".repeat(10_000);
  const head = { bytes: Buffer.from(`${near}s3cr3t-token`), isPartial: false };
  const masking = storedText(head, 2 ** 20, ["s3cr3t-token"]);
  const other = new Promise((resolve) => void setImmediate(resolve, "other work"));
  expect(await Promise.race([masking, other])).toBe("other work");
  expect(await masking).toBe(`${near}[hidden]`);
});
