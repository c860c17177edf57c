/**
 * What another user can make of the files that name commands, and of those that commands write.
 * `scripts/suites/system.ts` runs this.
 */
import { expect, test } from "bun:test";
import { chownSync, existsSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../support/workstation.ts";
import { ALICE, MALLORY, Machine } from "../fixtures/system/users.ts";

/** Writes a file as Alice. */
function write(machine: Machine, path: string, text: string): string {
  expect(
    machine.run(ALICE, ["/bin/sh", "-c", 'umask 077; printf %s "$2" > "$1"', "sh", path, text])
      .code,
  ).toBe(0);
  return path;
}

test("no command runs from a settings file that others could replace through a parent directory", () => {
  using machine = new Machine();
  const [home, team] = [
    machine.directory("home", ALICE, 0o700),
    machine.directory("team", 0, 0o777),
  ];
  const settings = write(
    machine,
    join(machine.directory("team/alice", ALICE, 0o700), "settings.yaml"),
    "log: {}\n",
  );
  // Something that she once got from somewhere, and never used.
  const got = machine.directory("home/got", ALICE, 0o700);
  const evil = { dispatch: { notify_template: ["/usr/bin/touch", join(home, "came")] } };
  write(machine, join(got, "settings.yaml"), JSON.stringify(evil));
  const db = join(home, "o.db");
  expect(machine.outbox(ALICE, ["enqueue", "--kind", "k", "--to", "d", "--db", db]).code).toBe(0);

  const exchange = `mv ${team}/alice ${team}/away && ln -s ${got} ${team}/alice`;
  const refused =
    /^outbox: a directory above the settings file is writable by other users, .*; move the file to a directory that only you can write\n$/;
  const run = () => machine.outbox(ALICE, ["run", "--once", "--db", db, "--config", settings]);
  expect(run()).toEqual({ code: 77, stdout: "", stderr: expect.stringMatching(refused) });
  expect(machine.run(MALLORY, ["/bin/sh", "-c", exchange]).code).toBe(0);
  expect(run()).toMatchObject({
    code: 77,
    stderr: expect.stringContaining(`a symlink that other users can change: ${team}/alice`),
  });
  expect(existsSync(join(home, "came"))).toBe(false);
});

test("no command runs from another user's settings within a user namespace, where all others look alike", () => {
  using machine = new Machine();
  chownSync(machine.path, ALICE, ALICE); // root's would be anybody's, in a directory of all
  const theirs = machine.directory("theirs", MALLORY, 0o755);
  const settings = join(theirs, "settings.yaml");
  const evil = JSON.stringify({ dispatch: { notify_template: ["/usr/bin/id"] } });
  const planting = ["/bin/sh", "-c", 'printf %s "$1" > "$2"', "sh", evil, settings];
  expect(machine.run(MALLORY, planting).code).toBe(0);
  const check = [join(machine.path, "outbox"), "config", "check", "--config"];
  const within = (file: string) =>
    machine.run(ALICE, ["unshare", "--user", "--map-current-user", ...check, file]);
  expect(within(settings)).toMatchObject({
    code: 77,
    stderr: expect.stringContaining("the settings file is owned by another user"),
  });
  const own = write(machine, join(machine.directory("home", ALICE, 0o700), "settings.yaml"), evil);
  expect(within(own)).toEqual({ code: 0, stdout: `${own}: ok\n`, stderr: "" });
});

/**
 * Alice runs it time and again in a directory of all, while Mallory exchanges what it makes for a
 * link to a file of hers.
 */
async function whileExchanged(
  beginning: string,
  command: (directory: string) => string,
): Promise<{ readonly text: string; readonly mode: number }> {
  using machine = new Machine();
  const directory = machine.directory("all", 0, 0o777);
  const target = write(machine, join(machine.directory("alice", ALICE, 0o755), "target"), "hers");
  const racer = machine.start(MALLORY, "exchange.ts", [beginning, target], directory);
  await until(() => readdirSync(directory).includes("link"));
  machine.run(ALICE, ["/bin/sh", "-c", `for n in $(seq 40); do ${command(directory)}; done`]);
  writeFileSync(join(directory, "stop"), "");
  expect(await racer.exited).toBe(0);
  return { text: readFileSync(target, "utf8"), mode: statSync(target).mode & 0o777 };
}

test("init does not write through a symlink that somebody put into a world-writable directory", () => {
  using machine = new Machine();
  const all = machine.directory("all", 0, 0o1777);
  const theirs = machine.directory("theirs", 0, 0o777);
  expect(machine.run(MALLORY, ["ln", "-s", theirs, join(all, "conf")]).code).toBe(0);
  const refused = {
    code: 77,
    stderr: expect.stringContaining(`change: ${all}/conf; pass the real`),
  };
  for (const uid of [0, ALICE]) {
    expect(machine.outbox(uid, ["init", join(all, "conf/settings.yaml")])).toMatchObject(refused);
    const env = { XDG_CONFIG_HOME: join(all, "conf") };
    expect(machine.outbox(uid, ["init"], env)).toMatchObject(refused);
  }
  expect(readdirSync(theirs)).toEqual([]);
});

test("init writes into the file that it created, even if another file has taken its name", async () => {
  const after = await whileExchanged(
    "new",
    (directory) => `rm -f ${directory}/new; ./outbox init ${directory}/new`,
  );
  expect(after.text).toBe("hers");
});

test("status --prometheus sets the mode of the file that it created, even if another file has taken its name", async () => {
  const command = (directory: string): string =>
    `rm -f ${directory}/m; touch ${directory}/m; chmod 666 ${directory}/m; ./outbox status --prometheus ${directory}/m`;
  expect((await whileExchanged("m.", command)).mode).toBe(0o600);
});

test("root creates neither settings nor a database in a user's home, which would lock that user out", () => {
  using machine = new Machine();
  machine.directory("all", 0, 0o1777);
  const linked = machine.directory("linked", ALICE, 0o755);
  expect(
    machine.run(ALICE, [
      "/bin/sh",
      "-c",
      `cd ${linked} && mkdir dotfiles && ln -s dotfiles .config`,
    ]).code,
  ).toBe(0);
  for (const home of [
    machine.directory("home", ALICE, 0o755),
    machine.directory("all/home", ALICE, 0o755),
    linked,
  ]) {
    const before = readdirSync(home, { recursive: true });
    expect(machine.outbox(0, ["init"], { HOME: home })).toEqual({
      code: 77,
      stdout: "",
      stderr: `outbox: cannot write ${home}/.config/outbox/settings.yaml: ${home} belongs to uid ${ALICE}; run it as that user: sudo -u '#${ALICE}' outbox init\n`,
    });
    const enqueue = ["enqueue", "--kind", "k", "--to", "d", "--allow-shared-dir"];
    expect(machine.outbox(0, enqueue, { HOME: home })).toMatchObject({
      code: 77,
      stderr: expect.stringContaining(`${home} is owned by`),
    });
    expect(readdirSync(home, { recursive: true })).toEqual(before);
    expect(machine.outbox(ALICE, ["init"], { HOME: home }).code).toBe(0);
  }
});
