/** The state files that `exec` of a release writes. */
import { $ } from "bun";
import { cpSync, existsSync } from "node:fs";
import { Workstation } from "../support/workstation.ts";
import { fixtureOf, RELEASES, runWith } from "./releases.ts";

/** A file's name is a hash of these and of the job's name. A new namespace provides both. */
export const RECORDED_AS = { host: "desk", uid: 0 };

const RUNS = `hostname ${RECORDED_AS.host} || exit 1
"$0" exec --name failing -- false
"$0" exec --name recovered -- false
"$0" exec --name recovered -- true
"$0" exec --name graced --grace 1h -- false
"$0" exec --name armed --overdue 1h -- true`;

export async function recordJobStates(release: string, binary: string): Promise<void> {
  using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  const hasExec = (await runWith(binary, place)(["exec", "--help"])).code === 0;
  if (!hasExec) return;

  await $`unshare --map-root-user --uts sh -c ${RUNS} ${binary}`.env(place.env()).quiet();
  cpSync(place.file(".local/state/outbox/jobs"), fixtureOf(release, "jobs"), { recursive: true });
}

export function releasesWithJobStates(): string[] {
  return RELEASES.filter((release) => existsSync(fixtureOf(release, "jobs")));
}
