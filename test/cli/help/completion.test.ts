/**
 * Tries `outbox completion` in bash. test/system/completion.test.ts does the same in zsh and fish.
 */
import { expect } from "bun:test";
import { quoted } from "../../../src/core/text.ts";
import { MEANINGS, offerOf } from "../../../src/cli/completion/offers.ts";
import { COMMANDS } from "../../fixtures/cli/commands.ts";
import type { Flag } from "../../../src/cli/args/command.ts";
import { FILTER_FLAGS } from "../../../src/cli/args/filters.ts";
import { COMMON } from "../../../src/cli/args/flags.ts";
import { inProcess } from "../../support/in_process.ts";
import { BINARY, TestHome } from "../../support/home.ts";
import { rareTest, test } from "../../support/matrix.ts";
import { Workstation } from "../../support/workstation.ts";
import { TYPED, typeAll } from "../typing.ts";

test("Tab completes commands, flags, and the values that are known", async () => {
  expect(await typeAll("bash")).toEqual(TYPED);
});

rareTest(
  "after the name of a command exactly its flags are offered, and none again that may come once",
  async () => {
    using place = new TestHome();
    const given = COMMANDS.map(({ name }) => `offer outbox ${name} --db x --`).join("\n");
    await Bun.write(
      `${place.home}/offers`,
      `eval "$(${quoted(BINARY)} completion bash)"
offer() { COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _outbox; echo "\${COMPREPLY[*]}"; }
${given}\n`,
    );
    const { code, stdout, stderr } = await place.sh("bash offers");
    expect([code, stderr]).toEqual([0, ""]);
    expect(
      stdout
        .trimEnd()
        .split("\n")
        .map((line) => line.split(" ").toSorted()),
    ).toEqual(
      COMMANDS.map(({ flags }) =>
        [...new Set([...Object.keys({ ...COMMON, ...flags }), "help"])]
          .filter((name) => name !== "db")
          .map((name) => `--${name}`)
          .toSorted(),
      ),
    );
  },
);

rareTest("every status and reason that is offered is one that ls takes", async () => {
  using place = new Workstation();
  await place.enqueue({});
  for (const name of ["status", "reason"] as const) {
    const offered = offerOf(name, FILTER_FLAGS[name] as Flag);
    expect(offered).toContain(name === "status" ? "dead_letter" : "max_attempts");
    for (const value of offered ?? [])
      await place.runInProcess(["ls", `--${name}`, value], {
        stdout: /^(ID.*\n.*\n)?$/,
        stderr: /^(outbox: no .*match.*\n)?$/,
      });
  }
});

test("every status that is offered has a description of its own", () => {
  expect(offerOf("status", FILTER_FLAGS["status"] as Flag)).toEqual(Object.keys(MEANINGS));
});

test("sources are completed without an error, whatever is wrong in the settings", async () => {
  using place = new Workstation();
  place.settings({ sources: { shop: "shop.db" }, dispach: {} });
  await place.runInProcess(["completion", "sources"], { stdout: "default\nshop\n" });
  place.settingsText("{");
  await place.runInProcess(["completion", "sources"], { stdout: "default\n" });
});

rareTest.each(["bash", "zsh", "fish"])(
  "on a terminal it says how to install the completion for %s, which works in a new home",
  async (shell) => {
    using place = new TestHome();
    const terminal = { stdout: true, stderr: true };
    const given = { cwd: place.home, env: place.env(), terminal };
    const { stderr } = await inProcess(["completion", shell], given);
    expect(stderr).toMatch(/^\n[\w ]+: {2}.*outbox completion \w+.*\n$/);
    const { code, stderr: fault } = await place.sh(stderr.replace(/^[^:]*:/, ""));
    expect([code, fault]).toEqual([0, ""]);
    await place.runInProcess(["completion", shell], { stdout: /./ });
  },
);
