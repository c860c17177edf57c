import { describe, expect } from "bun:test";
import { errorText, jsonLine, relative } from "../../../../src/core/format.ts";
import { warn } from "../../../../src/cli/terminal/output.ts";
import { cut, table } from "../../../../src/cli/screens/text_table.ts";
import { copyable, escapeControls, quoted } from "../../../../src/core/text.ts";
import { OutboxError } from "../../../../src/core/errors.ts";
import { rareTest, test } from "../../../support/matrix.ts";

describe("escapeControls()", () => {
  test.each([
    ["plain, Grüße, 日本, 👩‍👩‍👧 and ~", "plain, Grüße, 日本, 👩‍👩‍👧 and ~"],
    ["a\u001b[2Jb", "a\\x1b[2Jb"],
    ["a\nb\tc\rd\0", "a\\x0ab\\x09c\\x0dd\\x00"],
    ["\u007f\u0080\u009b31m", "\\x7f\\x80\\x9b31m"],
    ["\u202eevil\u2066x\u2069", "\\u{202e}evil\\u{2066}x\\u{2069}"],
    ["a\u2028b\u2029c", "a\\u{2028}b\\u{2029}c"],
    ["\ud800x\udfff", "\\u{d800}x\\u{dfff}"],
    ["bu\u200bild", "bu\\u{200b}ild"],
    ["b\u00adu\u034fi\u3164l\u2800d\ufff9", "b\\xadu\\u{34f}i\\u{3164}l\\u{2800}d\\u{fff9}"],
    ["pay\u{e0070}\u{e0061}\u{e0079}", "pay\\u{e0070}\\u{e0061}\\u{e0079}"],
    ["a\ufe0f 👩\u200da ❤️\ufe0f \ufe0f❤", "a\\u{fe0f} 👩\\u{200d}a ❤️\\u{fe0f} \\u{fe0f}❤"],
    ["❤️ 1️⃣ ☎️ 🏳️‍🌈 👍🏽 🇩🇪 🏴󠁧󠁢󠁳󠁣󠁴󠁿", "❤️ 1️⃣ ☎️ 🏳️‍🌈 👍🏽 🇩🇪 🏴󠁧󠁢󠁳󠁣󠁴󠁿"],
  ])("of %j", (text, escaped) => {
    expect(escapeControls(text)).toBe(escaped);
  });

  test("leaves nothing that could move a cursor, for every code unit", () => {
    for (let code = 0; code < 0x10000; code++) {
      const escaped = escapeControls(String.fromCharCode(code));
      expect(
        escaped.isWellFormed() &&
          !/[\u0000-\u001f\u007f-\u009f\u2028\u2029\u202a-\u202e\u2066-\u2069]/.test(escaped),
      ).toBeTrue();
    }
  });
});

test("a command that is copied from the screen has the same words, whatever is in them", () => {
  const words = ["a\n\u001b[2Jb", "it's\t`id` $HOME", "\u202eevil", "-x", "a\\x1b"];
  const line = copyable(`printf '%s\\0' ${words.map(quoted).join(" ")}`);
  expect(escapeControls(line)).toBe(line);
  const { stdout } = Bun.spawnSync(["bash", "-c", line]);
  expect(stdout.toString().split("\0").slice(0, -1)).toEqual(words);
});

describe("jsonLine()", () => {
  test("is one line that reads back as it was", () => {
    const value = { text: "a\nb\u009b\u2028\u202e\u001b\ud800\u200b\u{e0061}" };
    const line = jsonLine(value);
    expect(line.slice(0, -1)).toMatch(/^[ -~]*$/);
    expect(JSON.parse(line)).toEqual(value);
  });
});

/** The line that a command prints for an error. */
function errorLine(error: unknown): string {
  const lines: string[] = [];
  warn({ err: (line) => lines.push(line) }, errorText(error));
  expect(lines).toHaveLength(1);
  return lines[0] ?? "";
}

describe("the line for an error", () => {
  test("has the problem and the fix", () => {
    expect(errorLine(new OutboxError("no", "no database at x", "check --db"))).toBe(
      "outbox: no database at x; check --db",
    );
    expect(errorLine(new OutboxError("no", "no database at x"))).toBe("outbox: no database at x");
  });

  test("is one line without escapes, even for a bug", () => {
    expect(errorLine(new TypeError("x is\nnot \u001b[1ma function"))).toMatch(
      /internal error: x is\\x0anot \\x1b\[1ma function; .*report/,
    );
  });
});

describe("table()", () => {
  const columns = [
    { title: "SEQ", right: true },
    { title: "TO", elastic: true },
    { title: "WHY", elastic: true },
  ] as const;
  const wide = [
    ["7", "日本日本日本日本日本", "because of everything"],
    ["1234", "me", "ok"],
  ];

  test("aligns numbers right and counts wide characters as two", () => {
    expect(table(columns, wide, { columns: null, color: false })).toBe(
      [
        " SEQ  TO                    WHY",
        "   7  日本日本日本日本日本  because of everything",
        "1234  me                    ok",
        "",
      ].join("\n"),
    );
  });

  test("fits a terminal by cutting the widest elastic columns", () => {
    const lines = table(columns, wide, { columns: 30, color: false }).trimEnd().split("\n");
    for (const line of lines) expect(Bun.stringWidth(line)).toBeLessThanOrEqual(30);
    expect(lines[1]).toContain("…");
    expect(lines[2]).toBe("1234  me           ok");
  });

  test("is never truncated outside a terminal", () => {
    expect(
      table(columns, [["1", "x".repeat(5_000), "y"]], { columns: null, color: false }),
    ).toContain("x".repeat(5_000));
  });

  test("fits a cell of any length in the same number of steps", () => {
    const fitted = (length: number): object => {
      let steps = 0;
      const counted = {
        title: "TO",
        elastic: true,
        get least() {
          steps += 1;
          return 8;
        },
      } as const;
      const both = [counted, { title: "KEY", elastic: true }] as const;
      const rows = [["x".repeat(length), "y".repeat(90)]];
      return { text: table(both, rows, { columns: 60, color: false }), steps };
    };
    expect(fitted(1_000_000)).toEqual(fitted(1_000));
  });

  rareTest("has room for a million rows", () => {
    const rows = Array.from({ length: 1_000_000 }, () => ["1"]);
    const text = table([{ title: "SEQ" }], rows, { columns: null, color: false });
    expect(text).toHaveLength(2_000_004);
  });

  test("takes no more room than its text and some blanks, however wide one cell is", () => {
    const rows = Array.from({ length: 1_000 }, (_, at) => [String(at), "x", "y"]);
    const all = [["1", "x".repeat(100_000), "y"], ...rows];
    const text = table(columns, all, { columns: null, color: false });
    expect(text.length).toBeLessThan(100_000 + 1_001 * 250);
  });

  test("escapes its cells", () => {
    expect(
      table(columns, [["1", "a\nb", "\u001b[2J"]], { columns: null, color: false }).split("\n"),
    ).toHaveLength(3);
  });

  test("has a dim header only in colour", () => {
    expect(table(columns, [], { columns: 80, color: true })).toStartWith("\u001b[2mSEQ");
  });
});

test("cut() never cuts through a character", () => {
  expect(cut("👩‍👩‍👧👩‍👩‍👧👩‍👩‍👧", 4)).toBe("👩‍👩‍👧…");
  expect(cut("abcdef", 4)).toBe("abc…");
  expect(cut("abcd", 4)).toBe("abcd");
});

test("relative() says how far away an instant is", () => {
  expect(relative(190, 100)).toBe("in 1m30s");
  expect(relative(10, 100)).toBe("1m30s ago");
  expect(relative(100.2, 100)).toBe("now");
});
