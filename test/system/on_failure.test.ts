/** The manual's unit for `OnFailure`, under a systemd in namespaces and a cgroup of its own. */
import { expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { hostName } from "../../src/platform/host.ts";
import { BINARY } from "../support/home.ts";
import { Workstation } from "../support/workstation.ts";

const guide = readFileSync(`${import.meta.dir}/../../docs/recipes.md`, "utf8");
const recipe = guide.slice(guide.indexOf("## Report a failed systemd unit"));
const [TEMPLATE = "", DROP_IN = ""] = [...recipe.matchAll(/^```(?:ini|text)\n(.*?)^```/gms)].map(
  ([, text]) => text,
);

const UNITS = ["backup.service", "db-dump.service", String.raw`sync@srv-my\x20files.service`];

/**
 * Runs as process 1, where `/home/me` is the home of the user `me`. The manager has `--user`, which
 * keeps it from setting up the machine. As root, it still obeys `User=`.
 */
const SCRIPT = String.raw`set -e
mount -t tmpfs none /sys/fs/cgroup && mount -t cgroup2 none /sys/fs/cgroup
mount -t tmpfs none /run && mkdir -p /run/systemd/system /run/manager
cp /etc/passwd passwd && echo 'me:x:54321:54321::/home/me:/bin/sh' >> passwd
mount --bind passwd /etc/passwd
mkdir -p homes/me/.local/bin && cp "$OUTBOX" homes/me/.local/bin/outbox
chmod 755 homes && chown -R 54321:54321 homes/me && mount --no-canonicalize --bind homes /home
as_me() { setpriv --reuid=54321 --regid=54321 --clear-groups env -i -C /home/me HOME=/home/me "$@"; }
as_me .local/bin/outbox init > /dev/null

export XDG_RUNTIME_DIR=/run/manager SYSTEMD_UNIT_PATH=$PWD/units
SYSTEMD_UNIT_PATH=$PWD/units: systemd-analyze verify --man=no outbox-failure@backup.service.service "$@"

env -i HOME="$PWD" XDG_RUNTIME_DIR=/run/manager SYSTEMD_UNIT_PATH="$PWD/units" \
  /lib/systemd/systemd --user --unit=basic.target --log-target=null &
until systemctl --user is-active --quiet basic.target 2> /dev/null; do kill -0 $!; sleep 0.1; done
for unit in "$@" "$1"; do
  systemctl --user start "$unit" 2> /dev/null && exit 1
  until [ -z "$(systemctl --user list-jobs --no-legend)" ]; do sleep 0.1; done
  test "$(systemctl --user show --value -p Result "outbox-failure@$unit.service")" = success
done
grep Unit /home/me/messages.txt`;

test("the recipe for OnFailure reports each failed unit once, with its user's settings", () => {
  using home = new Workstation();
  mkdirSync(home.file("units"));
  const failing = `${DROP_IN}\n[Service]\nType=oneshot\nExecStart=/bin/false\n`;
  const files = {
    "outbox-failure@.service": TEMPLATE,
    "backup.service": failing,
    "db-dump.service": failing,
    "sync@.service": failing,
    "basic.target": "[Unit]\n",
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(home.file(`units/${name}`), text);

  const [, hierarchy] = /^\S+ (\S+) cgroup2 /m.exec(readFileSync("/proc/mounts", "utf8")) ?? [];
  const [, own] = /^0::(.*)$/m.exec(readFileSync("/proc/self/cgroup", "utf8")) ?? [];
  expect(hierarchy).toBeString();
  const cgroup = mkdtempSync(`${hierarchy}${own}/outbox-test-`);
  const namespaces = "--cgroup --net --ipc --pid --fork --kill-child --mount-proc";
  const enter = `echo $$ > "$0/cgroup.procs" && exec unshare ${namespaces} /bin/sh -c "$@"`;
  try {
    const { stdout, stderr } = Bun.spawnSync(["sh", "-c", enter, cgroup, SCRIPT, "sh", ...UNITS], {
      cwd: home.home,
      env: home.env({ OUTBOX: BINARY }),
      timeout: 50_000,
      killSignal: "SIGKILL",
    });
    expect(stderr.toString()).toBe("");
    expect(stdout.toString().trimEnd().split("\n")).toEqual(
      UNITS.map((unit) => `Unit ${unit} failed on ${hostName()}. See: journalctl --unit='${unit}'`),
    );
  } finally {
    Bun.spawnSync(["find", cgroup, "-type", "d", "-delete"]);
  }
});
