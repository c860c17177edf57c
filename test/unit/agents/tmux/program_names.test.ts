import { expect, test } from "bun:test";
import { programName } from "../../../../src/agents/tmux/program_names.ts";
import { parseProcesses } from "../../../../src/agents/tmux/receiver.ts";

test.each([
  ["/home/mira/.local/share/claude/versions/2.1.358 --resume", "claude"],
  ["/n/@anthropic-ai/claude-code/bin/claude.exe", "claude"],
  ["node --no-warnings --enable-source-maps /n/@anthropic-ai/claude-code/cli.js", "claude"],
  ["/nix/store/x/bin/.claude-unwrapped", "claude"],
  ["python3 /nix/store/x/bin/.aider-wrapped", "aider"],
  ["./codex-aarch64-apple-darwin", "codex"],
  ["node /n/@openai/codex/bin/codex.js", "codex"],
  ["node --max-old-space-size=12051 /n/@google/gemini-cli/bundle/gemini.js", "gemini"],
  ["/usr/bin/node --expose-gc /n/@qwen-code/qwen-code/cli.js", "qwen"],
  ["bun run /n/@mariozechner/pi-coding-agent/dist/cli.js", "pi"],
  ["/Python.app/Contents/MacOS/Python -um aider", "aider"],
  ["node --require claude repl.js", "repl.js"],
  ["node --conditions claude repl.js", "node"],
  ["node --eval=ask() claude", "node"],
  ["python3 -i pi", "python3"],
  ["psql -d pi", "psql"],
  ["less /n/@openai/codex/bin/codex.js", "less"],
  ["/bin/sh /bin/claude", "sh"],
  ["claude-monitor", "claude-monitor"],
])("%s runs %s", (line, name) => {
  expect(parseProcesses(`7 1 7 S+ pts/0 ${line}`).map(programName)).toEqual([name]);
});

test("the title of npx does not name the package that it asks about", () => {
  const title = "npm exec @openai/codex";
  const listed = parseProcesses(`7 1 7 S+ pts/0 ${title}`);
  expect(listed.map((each) => programName({ ...each, argv: [title] }))).toEqual(["npm"]);
});
