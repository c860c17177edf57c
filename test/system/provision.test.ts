/**
 * Packages are installed without starting a daemon. `scripts/suites/system.ts` runs this; it needs
 * root to give the script a /usr/sbin of its own.
 */
import { expect, test } from "bun:test";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scratch } from "../support/basics.ts";

const SCRIPT = join(import.meta.dir, "../../scripts/suites/apt_install.sh");
const ALLOWS = "#!/bin/sh\nexit 0\n";

test.each([
  ["no policy", null, 0],
  ["a policy that allows daemons", ALLOWS, 0],
  ["that policy and a failing installation", ALLOWS, 100],
])("with %s, daemons are refused only during the installation", (_, policy, exitCode) => {
  using place = scratch();
  for (const name of ["bin", "sbin"]) mkdirSync(place.file(name));
  if (policy !== null) writeFileSync(place.file("sbin/policy-rc.d"), policy, { mode: 0o755 });
  const apt = `#!/bin/sh
    [ "$1" = install ] || exit 0
    /usr/sbin/policy-rc.d cron start; echo "policy: $?"; exit ${exitCode}`;
  writeFileSync(place.file("bin/apt-get"), apt, { mode: 0o755 });
  const script = 'mount --bind sbin /usr/sbin && exec sh "$0" cron';
  const run = Bun.spawnSync(["unshare", "--mount", "sh", "-c", script, SCRIPT], {
    cwd: place.path,
    env: { PATH: `${place.file("bin")}:/usr/bin:/bin` },
  });
  expect([run.exitCode, run.stdout.toString()]).toEqual([exitCode, "policy: 101\n"]);
  const left = readdirSync(place.file("sbin")).map((name) => [
    name,
    readFileSync(place.file(`sbin/${name}`), "utf8"),
  ]);
  expect(left).toEqual(policy === null ? [] : [["policy-rc.d", policy]]);
});
