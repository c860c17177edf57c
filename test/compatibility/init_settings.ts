/** The settings that `init` of a release writes, with each set of its flags. */
import { readFileSync, writeFileSync } from "node:fs";
import { Workstation } from "../support/workstation.ts";
import { fixtureOf, RELEASES, runWith } from "./releases.ts";

const VARIANTS = ["init", "init --tmux", "init --agents", "init --agents --watch"];
const HOME = "/home/me";
const USAGE = 2;

const fileOf = (release: string, line: string): string =>
  fixtureOf(release, `${line.replaceAll(" --", "-")}.yaml`);

export async function recordInitSettings(release: string, binary: string): Promise<void> {
  for (const line of VARIANTS) {
    using place = new Workstation();
    const { code, stderr } = await runWith(binary, place, { TMUX_TMPDIR: "" })(line.split(" "));
    if (code === USAGE) continue;
    if (code !== 0) throw new Error(`outbox ${line} exited ${code}: ${stderr}`);
    const text = readFileSync(place.settingsFile, "utf8");
    writeFileSync(fileOf(release, line), text.replaceAll(place.home, HOME));
  }
}

/** Returns the recorded files, the newest first. */
export function initSettings(): { name: string; text: string }[] {
  return RELEASES.toReversed().flatMap((release) =>
    VARIANTS.toReversed()
      // Every release has a plain init, so a missing file fails the test.
      .filter((line) => line === "init" || Bun.file(fileOf(release, line)).size > 0)
      .map((line) => ({
        name: `${line} of ${release}`,
        text: readFileSync(fileOf(release, line), "utf8"),
      })),
  );
}
