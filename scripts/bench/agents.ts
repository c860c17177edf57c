/** What watching agents adds to an idle `run --once`. It needs tmux. */
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Place } from "./place.ts";
import { besideRelease, LAST_RELEASE } from "./release.ts";
import type { Line } from "./report.ts";
import { median, ratio, rounds, type Side } from "./rounds.ts";

const AGENT = join(import.meta.dir, "../../test/fixtures/tmux/limited_agent.ts");
const AGENTS = ["a1", "a2", "a3", "a4", "a5"];
const SHELLS = 15;
/** It fills the scrollback, and has a word that makes outbox read it. */
const TALK =
  `❯ go on\n\n● I have raised the limit.\n${`  ${"word ".repeat(18)}\n`.repeat(6)}\n`.repeat(50);
const NOTICE = "❯ work\n  ⎿  Usage limit reached. Try again in 2h.";

export async function watchingCosts(place: Place, count: number): Promise<readonly Line[]> {
  const env = { ...place.env, TMUX_TMPDIR: place.file("") };
  const tmux = (...words: string[]): string =>
    place.run({ name: "tmux", argv: ["tmux", "-u", "-f", "/dev/null", ...words], env });
  const [ours = "", theirs = ""] = await besideRelease(place);
  const side = (binary: string, name: string, more = ""): Side => {
    const settings = `database: ${name}.db\ndispatch: { notify_template: ["true"] }\n${more}`;
    writeFileSync(place.file(name), settings, { mode: 0o600 });
    return { name, argv: [binary, "run", "--once", "--config", place.file(name)], env };
  };
  const compare = (what: string, atMost: number, pairs: number, sides: Side[]): Line => {
    rounds(sides, 2); // creates the databases
    const [one = [], other = []] = rounds(sides, pairs).map(({ wallMs }) => wallMs);
    const { median: value, spread } = ratio(one, other);
    const note = `${median(one).toFixed(0)} against ${median(other).toFixed(0)} ms, rounds ${spread}`;
    return { goal: 1, what, value, unit: "x", atMost, note };
  };
  const show = async (said: string): Promise<void> => {
    for (const name of AGENTS) {
      writeFileSync(place.file(`${name}.said`), said);
      while (!tmux("capture-pane", "-pt", name).includes(`${Bun.hash(said)}`)) await Bun.sleep(50);
    }
  };

  const release = side(theirs, "release");
  const lines = [
    compare(`Without the setting, against ${LAST_RELEASE}`, 1.03, count * 10, [
      side(ours, "off"),
      release,
    ]),
  ];
  copyFileSync(AGENT, place.file("claude"));
  for (let at = 0; at < SHELLS; at++) tmux("new", "-d", "sh");
  using _ = { [Symbol.dispose]: () => void tmux("kill-server") };
  for (const name of AGENTS)
    tmux("new", "-d", "-x120", "-y36", "-s", name, process.execPath, place.file("claude"), name);
  const on = side(ours, "on", "run: { watch_agents: true }\n");
  for (const [state, said] of [
    ["idle", TALK],
    ["limited", TALK + NOTICE],
  ] as const) {
    await show(said);
    lines.push(compare(`With 20 panes, five of them ${state} agents`, 4, count, [on, release]));
  }
  const listed = place.run({ ...on, argv: [ours, "ls", "--json", "--config", place.file("on")] });
  if (listed.trim().split("\n").length !== AGENTS.length) throw new Error("an agent has no ping");
  return lines;
}
