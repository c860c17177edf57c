/** No change in an agent's look turns a draft into a prompt. */
import { expect, test } from "bun:test";
import { recognise } from "../../../../src/agents/screen/agents.ts";
import { parseScreen } from "../../../../src/agents/screen/screen.ts";
import { readScreen } from "../../../../src/agents/screen/reading.ts";
import { box, drawn, recorded } from "../../../fixtures/tmux/screens.ts";

const LAYOUTS = ["claude-reader", "gemini-reader", "gemini-minimal"];
/** These have a box between two rules, and no profile. */
const FRAMED = ["pi", "qwen"];
const GLYPHS = "> ❯ › » $ % # * → ▶ ➜ ◆ : λ".split(" ");
const SEED = 1;

function stateOf(captured: string, text = "go on", before = ""): string {
  const screen = parseScreen(captured);
  return readScreen(screen, recognise(screen), text, { before, shown: "" }).state;
}

function changed(screen: string, round: number): string {
  const pick = (what: string, count: number): number =>
    Bun.hash.xxHash32(`${what} ${round}`, SEED) % count;
  const changes = [
    (it: string) => it.replace(/[>❯›$]/g, () => GLYPHS[pick("glyph", GLYPHS.length)] ?? ""),
    (it: string) => it.replaceAll("┃", "│▌|"[pick("bar", 3)] ?? ""),
    (it: string) => it.replace(/[─▄▀]{40,}/g, (rule) => rule.slice(0, pick("rule", 40))),
    (it: string) => it.replace(/\p{Cc}\[[\d;]*m/gu, ""),
    (it: string) => it.replaceAll("\u00a0", " "),
    (it: string) => it.replace(/\d\n/, "0\n"),
  ];
  return changes.reduce((it, change, at) => (pick(`${at}`, 2) === 0 ? it : change(it)), screen);
}

/** Returns the first rounds in which a changed screen has one of these states. */
function roundsWith(states: RegExp, screen: string, text?: string, before?: string): number[] {
  const rounds = Array.from({ length: 60 }, (_, round) => round);
  return rounds
    .filter((round) => states.test(stateOf(changed(screen, round), text, before)))
    .slice(0, 3);
}

const SHORT = ["claude", "codex", "gemini", "opencode", ...LAYOUTS].map(
  (name) => `${name}-pasted-short`,
);

test.each([
  ...["claude-no-color", "codex-tinted", "gemini-no-color", "opencode-tinted"].map(
    (name) => `${name}-draft`,
  ),
  ...LAYOUTS.flatMap((name) => [`${name}-draft`, `${name}-draft-newline`, `${name}-pasted-lines`]),
])("nothing is typed into a changed %s", (name) => {
  expect(roundsWith(/ready|unsure|typed|limit/, recorded(name))).toEqual([]);
});

test.each(SHORT)("a changed %s is not submitted if half of it is a draft", (name) => {
  const behindGo = recorded(name).replace(/(?<= )\d+/, (x) => `${Number(x) - 3}`);
  expect(roundsWith(/typed/, recorded(name), "on", "ready")).toEqual([]);
  expect(roundsWith(/typed/, behindGo, "go", "unsure")).toEqual([]);
});

test.each(LAYOUTS)("in %s, the ping counts only if it stands alone", (name) => {
  expect([
    stateOf(recorded(`${name}-idle`)),
    stateOf(recorded(`${name}-draft-home`)),
    stateOf(recorded(`${name}-pasted-short`), "go on", "ready"),
    stateOf(recorded(`${name}-pasted-wrapped`), `${"word ".repeat(40)}end`, "ready"),
    stateOf(recorded(`${name}-pasted-lines`), `${"a\n".repeat(50)}b`, "ready"),
  ]).toEqual(["ready", "unsure", "typed", "typed", "typed"]);
  expect(roundsWith(/typed/, recorded(`${name}-draft-newline-pasted`), "go on", "ready")).toEqual(
    [],
  );
});

test.each(FRAMED)("in the box of %s, everything but a glyph is input", (name) => {
  const states = (screens: string, text?: string, before?: string): string[] =>
    screens.split(" ").map((screen) => stateOf(recorded(`${name}-${screen}`), text, before));
  expect(states("idle after-question")).toEqual(["ready", "ready"]);
  expect(states("draft draft-newline pasted-lines")).toEqual(["draft", "draft", "draft"]);
  expect(states("pasted-short draft-newline-pasted", "go on", "ready")).toEqual(["typed", "draft"]);
  expect(states("pasted-wrapped", `${"word ".repeat(40)}end`, "ready")).toEqual(["typed"]);
  expect(states("pasted-lines", `${"a\n".repeat(50)}b`, "ready")).toEqual(["typed"]);
  expect(states("shell")).toEqual(["shell"]);
});

test("the dialogs of pi are no prompts", () => {
  expect(["pi-model", "pi-settings"].map((name) => stateOf(recorded(name)))).toEqual([
    "draft",
    "question",
  ]);
});

const RULE = "─".repeat(40);
const framed = (input: string, history = "Done."): string =>
  drawn(`${history}\n${RULE}\n${input}\n${RULE}\n~/shop`);

const ONE_ROW = ["fix this: █", "fix █", "a b > █", "(later) █", "- █", "@█", "👍 █"];
const ABOVE_CURSOR = ["one\n█", "one\n\n\n█", "one\n> █", "one\n---\n█", "---\n█"];
const BELOW_CURSOR = ["█\none", "█\n\none", "> █\n  one"];

test.each([...ONE_ROW, ...ABOVE_CURSOR, ...BELOW_CURSOR])(
  "between two rules, %j is a draft, also with the ping",
  (input) => {
    expect(stateOf(framed(input))).toBe("draft");
    expect(stateOf(framed(input.replace("█", "go on█")), "go on", "ready")).toBe("draft");
  },
);

test.each(["Shall I go on?", " Which one?\n 1. Yes\n 2. No", "Delete it? (y/n)", "> done?"])(
  "above two rules, %j is history",
  (history) => {
    for (const glyph of ["", " ", "> ", "❯ ", "→ ", "agent> "]) {
      const states = [
        stateOf(framed(`${glyph}█`, history)),
        stateOf(framed(`${glyph}go on█`, history), "go on", "ready"),
      ];
      expect([glyph, ...states]).toEqual([glyph, "ready", "typed"]);
    }
  },
);

test.each([[[24, 16]], [[24, 24, 12]], [[24, 2]], [[20, 20]]])(
  "a rule that has wrapped into rows of %j is one rule",
  (widths) => {
    const rule = widths.map((width) => "─".repeat(width)).join("\n");
    const inputs = ["❯ █", "█", "one\n█", "---\n█"];
    const states = inputs.map((input) => stateOf(drawn(`Done.\n${rule}\n${input}\n${rule}`)));
    expect(states).toEqual(["ready", "ready", "draft", "draft"]);
  },
);

test("the edges of two other boxes are no input box", () => {
  expect(stateOf(drawn(`${box("Welcome")}\nDone.\nYour message: █\n${box("main")}`))).toBe("ready");
});

test.each(["\u200b", "\u200c", "\u2060", "\ufeff"])("%j takes no column", (invisible) => {
  expect(stateOf(framed(`> go on█ ${invisible}`), "go on", "ready")).toBe("typed");
  expect(stateOf(framed("> go on█"), `go${invisible} on`, "ready")).toBe("typed");
});

test.each(
  "[developer] 2% > |[developer] 12.5% !> |ctx 45% left ❯ |2% |architect> |Your message: |>>> |>|(Pdb) |In [1]: |[main] agent> |me@gpt-4.1:~/shop$ |( O)> |👤 You: |λ |? Message › |入力：|│ > ".split(
    "|",
  ),
)("%j is a prompt under any cursor, and text behind it is a draft", (prompt) => {
  for (const flag of [0, 1]) {
    const showing = (input: string): string =>
      `80 ${Bun.stringWidth(prompt + input)} 2 ${flag}\n${prompt}hello\nDone.\n${prompt}${input}\n`;
    expect([stateOf(showing("")), stateOf(showing("go on"), "go on", "ready")]).toEqual([
      "ready",
      "typed",
    ]);
    for (const draft of ["fix it", "fix this: ", "fix ", "a b > "]) {
      expect([draft, stateOf(showing(draft))]).toEqual([draft, "draft"]);
      expect(stateOf(showing(`${draft}go on`), "go on", "ready")).toBe("draft");
    }
  }
});

test("a label without a mark needs a visible cursor", () => {
  expect([stateOf("80 4 0 1\nYou\n"), stateOf("80 4 0 0\nYou\n")]).toEqual(["ready", "draft"]);
  expect(stateOf(drawn("You go on█"), "go on", "ready")).toBe("typed");
  expect(stateOf(drawn("do not go on█"))).toBe("draft");
});

test.each([
  ["ready", "$ python chat.py\nYour message: █"],
  ["ready", "> node chat.js\n\nYou █"],
  ["ready", "● Done.\n\n  > █"],
  ["ready", "me$ chat\nready\n█"],
  ["draft", "$  do this\nand then: █"],
  ["draft", "$  do this\n- one\n- █"],
  ["draft", "> do this\n  - █"],
  ["draft", "> do this\n\n█"],
  ["draft", "  ┃  do this\n  ┃  █"],
  ["draft", `> ${"x".repeat(78)}\nand then: █`],
])("by the rows above the cursor, %s is read from %j", (state, screen) => {
  expect(stateOf(drawn(screen))).toBe(state);
});
