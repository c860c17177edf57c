/** The state files and the records of hosts that `exec` of a release writes. */
import { $ } from "bun";
import { cpSync, existsSync } from "node:fs";
import { Workstation } from "../support/workstation.ts";
import { fixtureOf, RELEASES, runWith } from "./releases.ts";

/** A file's name is a hash of these and of the job's name. A new namespace provides both. */
export const RECORDED_AS = { host: "desk", uid: 0 };

/** The files that identify the machine in that namespace. */
export const MACHINE_FILES: Readonly<Record<string, string>> = {
  "/etc/machine-id": "0123456789abcdef0123456789abcdef",
  "/etc/hostname": RECORDED_AS.host,
};

const MOUNTS = Object.entries(MACHINE_FILES).map(
  ([path, text], at) => `echo ${text} > ~/${at} && mount --bind ~/${at} ${path}`,
);

const RUNS = `${MOUNTS.join(" && ")} && hostname ${RECORDED_AS.host} || exit 1
"$0" exec --name failing -- false
"$0" exec --name recovered -- false
"$0" exec --name recovered -- true
"$0" exec --name graced --grace 1h -- false
"$0" exec --name armed --overdue 1h -- true
hostname cafe
"$0" exec --name travelling -- true`;

export async function recordJobStates(release: string, binary: string): Promise<void> {
  using place = new Workstation().settings({ dispatch: { notify_template: ["true"] } });
  const hasExec = (await runWith(binary, place)(["exec", "--help"])).code === 0;
  if (!hasExec) return;

  await $`unshare --map-root-user --uts --mount sh -c ${RUNS} ${binary}`.env(place.env()).quiet();
  for (const name of ["jobs", "hosts"]) {
    const directory = place.file(`.local/state/outbox/${name}`);
    if (existsSync(directory)) cpSync(directory, fixtureOf(release, name), { recursive: true });
  }
}

export function releasesWithJobStates(): string[] {
  return RELEASES.filter((release) => existsSync(fixtureOf(release, "jobs")));
}

export function releasesWithHostRecords(): string[] {
  return RELEASES.filter((release) => existsSync(fixtureOf(release, "hosts")));
}
