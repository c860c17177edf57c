/** An arbitrary uid without a home, and a ConfigMap on a read-only bind mount. Needs root. */
import { expect, test } from "bun:test";
import { chmodSync, copyFileSync } from "node:fs";
import { BINARY, type Result } from "../support/home.ts";
import { Workstation } from "../support/workstation.ts";

/** `publish` updates the volume as the kubelet does. Its command acknowledges the message. */
const SETUP = String.raw`
  mkdir -m 777 volume config data
  publish() {
    mkdir -m 755 volume/..2026_$1
    printf '#!/bin/sh\necho %s $OUTBOX_CONFIG >> %s/data/log; %s/outbox ack\n' $1 $PWD $PWD > volume/..2026_$1/send$1
    echo "dispatch: { notify_template: [$PWD/config/send$1] }" > volume/..2026_$1/settings.yaml
    chmod 777 volume/..2026_$1/*
    ln -s ..data/send$1 volume/send$1
    ln -s ..2026_$1 volume/..data_tmp
    mv -T volume/..data_tmp volume/..data
  }
  publish 1
  ln -s ..data/settings.yaml volume/settings.yaml
  mount -o bind,ro volume config
  as="setpriv --reuid 54321 --regid 54321 --clear-groups env -i"
  outbox="$as OUTBOX_CONFIG=$PWD/config/settings.yaml OUTBOX_DB=$PWD/data/o.db OUTBOX_ALLOW_SHARED_DIR=1 ./outbox"
`;

/** The mounts and processes end with the script. */
function inContainer(script: string): Result {
  using place = new Workstation();
  chmodSync(place.home, 0o755);
  copyFileSync(BINARY, place.file("outbox"));
  const { exitCode, stdout, stderr } = Bun.spawnSync(
    ["unshare", "--mount-proc", "--pid", "--kill-child", "sh", "-ec", SETUP + script],
    { cwd: place.home, timeout: 30_000, killSignal: "SIGKILL" },
  );
  return {
    code: exitCode,
    stdout: stdout.toString().replaceAll(place.home, ""),
    stderr: stderr.toString(),
  };
}

test("a runner delivers with a ConfigMap, and follows its updates", () => {
  const result = inContainer(`
    deliver() {
      $outbox enqueue --kind k --to me --ack > /dev/null
      until $outbox show $1 --json | grep -q '"status":"acked"'; do sleep 0.1; done
    }
    $outbox config check > /dev/null
    $outbox run 2> /dev/null &
    deliver 1
    publish 2; rm -r volume/..2026_1
    deliver 2
    kill $!; wait $!
    cat data/log`);
  expect(result).toEqual({
    code: 0,
    stdout: "1 /config/settings.yaml\n2 /config/settings.yaml\n",
    stderr: "",
  });
});

test.each([
  ["the mount is writable", "mount -o remount,bind,rw config"],
  ["another user owns a link", "chown -h 54322 volume/..data"],
  ["another user owns the file", "chown 54322 volume/settings.yaml"],
  ["another user owns the directory", "chown 54322 volume"],
])("the settings are refused if %s", (_, change) => {
  expect(inContainer(`${change}; $outbox run --once`).code).toBe(77);
});

test("without a home or a database, the error names the fix", () => {
  const { code, stderr } = inContainer("$as ./outbox enqueue --kind k --to me");
  expect([code, stderr]).toEqual([77, expect.stringContaining("OUTBOX_DB")]);
});

test("a uid without a name needs a user in the connection URL", () => {
  const { code, stderr } = inContainer('$as ./outbox ls --db "postgres:///shop?host=$PWD/data"');
  expect([code, stderr]).toEqual([2, expect.stringContaining("USER@")]);
});
