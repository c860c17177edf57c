/** Follows the documented steps of a rollback, with the real binary of a release. */
import { expect } from "bun:test";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { RECIPES } from "../../src/settings/recipes.ts";
import { textOf } from "../docs/pages.ts";
import { BINARY } from "../support/home.ts";
import { Workstation } from "../support/workstation.ts";
import { buildRelease, COMPATIBLE, runWith, succeed } from "./releases.ts";

const GUIDE = /^## Rolling back\n[^]*?^## /m.exec(textOf("docs/upgrading.md"))?.[0] ?? "";
const [, BEFORE_0_10 = "", BEFORE_0_9 = ""] =
  /^## Rolling back .*\n\n([^]*?\n\n)([^]*?\n\n)/m.exec(textOf("docs/reference/migrations.md")) ??
  [];
const INIT = "init --agents --agent bot";

export async function rollsBackTo(release: string): Promise<void> {
  const isInGuide = COMPATIBLE.slice(-2).includes(release);
  const isBefore09 = COMPATIBLE.indexOf(release) < COMPATIBLE.indexOf("aa1a355a");
  const steps = GUIDE + (isInGuide ? "" : BEFORE_0_10) + (isBefore09 ? BEFORE_0_9 : "");
  using place = new Workstation();
  const old = runWith(join(await buildRelease(release), "dist/outbox"), place);
  await succeed(runWith(BINARY, place), `${INIT} --watch`);
  for (const { name, inputs } of RECIPES) {
    const values = inputs.filter(({ byDefault }) => byDefault === undefined);
    const stdin = values.map(({ example }) => `${example}\n`).join("");
    await place.runLine(`config route ${name} --kind ${name}`, { stdin });
  }

  const keys = [...steps.matchAll(/`(\w+)`/g)].map(([, key]) => key);
  const [, placeholder = "", other = ""] = /`(\{\w+\})` there with `(\{\w+\})`/.exec(steps) ?? [];
  const { stderr: rejected } = await old(["config", "check"]);
  let settings = readFileSync(place.settingsFile, "utf8").replaceAll(placeholder, other);
  for (const key of keys.filter((each) => rejected.includes(`.${each} is not a known setting`)))
    settings = settings.replaceAll(new RegExp(`^ *${key}:.*\n`, "gm"), "");
  writeFileSync(place.settingsFile, settings);
  expect(await old(["config", "check"])).toMatchObject({ code: 0 });
  // The check accepts an unknown placeholder inside a longer text, which is then sent literally.
  expect(settings.includes("{title}")).toBe(!isBefore09);

  // The script can stay, because the older release would write the same command.
  const script = join(dirname(place.settingsFile), "wake-tmux");
  const command = (): unknown => /^exec .*/m.exec(readFileSync(script, "utf8"))?.[0];
  const kept = command();
  rmSync(script);
  await succeed(old, INIT);
  expect([kept, command()]).toEqual([expect.stringContaining("--agents-only --agent=bot"), kept]);
  expect(steps).not.toContain("init --tmux");
}
