/**
 * What another user of the machine can do to a database. `scripts/suites/system.ts` runs this;
 * having other users needs root.
 */
import { describe, expect, test } from "bun:test";
import {
  chmodSync,
  chownSync,
  existsSync,
  linkSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { hostClock } from "../../src/platform/host.ts";
import { until } from "../support/workstation.ts";
import { writeDatabase } from "../fixtures/store/stages.ts";
import { journalTo } from "../fixtures/system/journal.ts";
import { ALICE, Machine, MALLORY } from "../fixtures/system/users.ts";

const enqueue = (text: string): readonly string[] => [
  "enqueue",
  "--kind",
  "k",
  "--to",
  "d",
  "--text",
  text,
];

/** Every way to open a database. */
const OPENERS: readonly (readonly string[])[] = [
  enqueue("hers"),
  ["enqueue", "--kind", "k", "--to", "d", "--now"],
  ["revive", "seat", "--reset-epoch", "0"],
  ["run", "--once"],
  ["run", "--dry-run"],
  ["run"],
  ["ack", "1", "a".repeat(32)],
  ["inbox", "run", "a".repeat(32), "--", "true"],
  ["ls"],
  ["show", "1"],
  ["status", "--json"],
  ["retry", "1"],
  ["cancel", "--all"],
  ["purge", "1"],
  ["hold"],
  ["resume", "--all"],
  ["backup", "copy"],
  ["restore", "copy"],
  ["migrate"],
];

/** A database of Alice's with one message, and settings that write what is delivered to a log. */
function alices(machine: Machine): {
  readonly directory: string;
  readonly db: string;
  readonly log: string;
  readonly config: string;
} {
  const home = machine.directory("alice", ALICE, 0o700);
  const directory = machine.directory("data", ALICE, 0o700);
  const [db, log, config] = [
    join(directory, "o.db"),
    join(home, "log"),
    join(home, "settings.yaml"),
  ];
  const deliver = { dispatch: { notify_template: ["/bin/sh", "-c", `cat >> ${log}`] } };
  expect(
    machine.run(ALICE, [
      "/bin/sh",
      "-c",
      `umask 077; printf %s "$1" > ${config}`,
      "sh",
      JSON.stringify(deliver),
    ]).code,
  ).toBe(0);
  expect(machine.outbox(ALICE, [...enqueue("her first"), "--db", db]).code).toBe(0);
  return { directory, db, log, config };
}

describe("in a directory that others may write", () => {
  test.each([
    ["0777", 0o777],
    ["1777", 0o1777],
    ["0773", 0o773],
  ])("(%s) no command trusts a forged journal", (_, mode) => {
    using machine = new Machine();
    const { directory, db, log, config } = alices(machine);
    const own = join(machine.directory("mallory", MALLORY, 0o700), "own.db");
    expect(machine.outbox(MALLORY, [...enqueue("a forged message"), "--db", own]).code).toBe(0);
    const forged = join(machine.path, "forged");
    writeFileSync(forged, journalTo(readFileSync(own)));

    chmodSync(directory, mode);
    expect(machine.run(MALLORY, ["install", "-m", "666", forged, `${db}-journal`]).code).toBe(0);
    const before = readFileSync(db);
    for (const args of OPENERS) {
      const { code, stdout, stderr } = machine.outbox(ALICE, [
        "--db",
        db,
        "--config",
        config,
        ...args,
      ]);
      expect([args.join(" "), code, stdout]).toEqual([args.join(" "), 77, ""]);
      expect(stderr).toContain(`can write to ${directory}`);
    }
    expect(readFileSync(db).equals(before)).toBe(true);
    expect(existsSync(log)).toBe(false);

    // Closing the directory alone does not take back what was put there.
    chmodSync(directory, 0o700);
    const { code, stderr } = machine.outbox(ALICE, [
      "run",
      "--once",
      "--db",
      db,
      "--config",
      config,
    ]);
    expect([code, stderr]).toEqual([
      77,
      expect.stringContaining(`${db}-journal is owned by uid ${MALLORY}`),
    ]);
    expect(existsSync(log)).toBe(false);
  });

  test("a planted WAL file does not reveal later messages", () => {
    using machine = new Machine();
    const { directory, db } = alices(machine);
    chmodSync(directory, 0o1777);
    expect(
      machine.run(MALLORY, ["/bin/sh", "-c", `umask 0; : > ${db}-wal; : > ${db}-shm`]).code,
    ).toBe(0);
    expect(machine.outbox(ALICE, [...enqueue("a secret"), "--db", db]).code).toBe(77);
    expect(machine.run(MALLORY, ["cat", `${db}-wal`]).stdout).not.toContain("a secret");
  });

  test("a planted pipe beside the database blocks no command, even with --allow-shared-dir", () => {
    using machine = new Machine();
    const { directory, db } = alices(machine);
    chmodSync(directory, 0o1777);
    for (const companion of ["-journal", "-wal", "-shm"]) {
      expect(machine.run(MALLORY, ["mkfifo", `${db}${companion}`]).code).toBe(0);
      const { code, stderr } = machine.outbox(ALICE, [
        ...enqueue("x"),
        "--db",
        db,
        "--allow-shared-dir",
      ]);
      expect([code, stderr]).toEqual([
        77,
        expect.stringContaining(`${db}${companion} is not a regular file`),
      ]);
      rmSync(`${db}${companion}`);
    }
  });

  test("no database is made, unless asked", () => {
    using machine = new Machine();
    const directory = machine.directory("wide", 0, 0o1777);
    const db = join(directory, "o.db");
    const refused = machine.outbox(ALICE, [...enqueue("x"), "--db", db]);
    expect([refused.code, refused.stderr]).toEqual([
      77,
      expect.stringMatching(new RegExp(`write to ${directory} .*you own.*--allow-shared-dir`)),
    ]);
    expect(readdirSync(directory)).toEqual([]);
    expect(machine.outbox(ALICE, [...enqueue("x"), "--db", db, "--allow-shared-dir"]).code).toBe(0);
    expect(machine.outbox(ALICE, ["ls", "--db", db, "--allow-shared-dir"])).toMatchObject({
      code: 0,
      stderr: "",
    });
    expect(machine.outbox(ALICE, ["ls", "--db", db]).code).toBe(77);
  });
});

describe("a database file that others may write", () => {
  test("is trusted by no command, whatever they wrote into it", () => {
    using machine = new Machine();
    const { directory, db, log, config } = alices(machine);
    const own = join(machine.directory("mallory", MALLORY, 0o700), "own.db");
    expect(machine.outbox(MALLORY, [...enqueue("a forged message"), "--db", own]).code).toBe(0);
    chmodSync(directory, 0o755);
    chmodSync(db, 0o666);
    expect(machine.run(MALLORY, ["cp", own, db]).code).toBe(0);
    for (const args of OPENERS) {
      const { code, stdout, stderr } = machine.outbox(ALICE, [
        "--db",
        db,
        "--config",
        config,
        ...args,
      ]);
      expect([args.join(" "), code, stdout, stderr]).toEqual([
        args.join(" "),
        77,
        "",
        expect.stringContaining(`\`chmod go-w ${db}\``),
      ]);
    }
    expect(existsSync(log)).toBe(false);
    expect(machine.outbox(ALICE, ["ls", "--db", db, "--allow-shared-dir"]).code).toBe(0);
  });

  test("is fixed by the suggested command, including its WAL file", () => {
    using machine = new Machine();
    const { directory } = alices(machine);
    const db = join(directory, "it's hers.db");
    expect(machine.outbox(ALICE, [...enqueue("x"), "--db", db]).code).toBe(0);
    chmodSync(db, 0o666);
    expect(machine.run(ALICE, ["/bin/sh", "-c", `umask 0; : > "$1-wal"`, "sh", db]).code).toBe(0);
    const { code, stderr } = machine.outbox(ALICE, ["ls", "--db", db]);
    expect([code, stderr]).toEqual([77, expect.stringContaining(" and it's hers.db-wal ")]);
    const [, reported = ""] = /; run `(chmod .*)`, or /.exec(stderr) ?? [];
    expect(machine.run(ALICE, ["/bin/sh", "-c", reported]).code).toBe(0);
    expect(machine.outbox(ALICE, ["ls", "--db", db])).toMatchObject({ code: 0, stderr: "" });
  });

  test("is also refused if they can write through a group that may have other members", () => {
    using machine = new Machine();
    const { db } = alices(machine);
    chmodSync(db, 0o660);
    expect(machine.outbox(ALICE, [...enqueue("x"), "--db", db]).code).toBe(77);
  });
});

test("no hint advises taking a directory away from the group that it was given to", () => {
  using machine = new Machine();
  const directory = machine.directory("app", 0, 0o775);
  const said = (): string =>
    machine.outbox(0, [...enqueue("x"), "--db", join(directory, "o.db")]).stderr;
  chownSync(directory, 0, MALLORY);
  expect(said()).toContain("directory that you own");
  chownSync(directory, 0, 0);
  chmodSync(directory, 0o777);
  expect(said()).toContain(`; run \`chmod go-w ${directory}\``);
});

test("a parent directory that others can write counts too, because they could replace the database's directory", () => {
  using machine = new Machine();
  const team = machine.directory("team", 0, 0o777);
  const directory = machine.directory("team/alice", ALICE, 0o700);
  const db = join(directory, "o.db");
  expect(machine.outbox(ALICE, [...enqueue("x"), "--db", db])).toMatchObject({
    code: 77,
    stderr: expect.stringContaining(team),
  });
  // In a sticky one they cannot.
  chmodSync(team, 0o1777);
  expect(machine.outbox(ALICE, [...enqueue("x"), "--db", db]).code).toBe(0);
});

describe("root using a user's database", () => {
  /** One with an older schema, of which a copy would be made. */
  function older(machine: Machine): { readonly directory: string; readonly db: string } {
    const directory = machine.directory("mallory", MALLORY, 0o755);
    const db = join(directory, "o.db");
    writeDatabase(db, hostClock.now(), 1);
    chownSync(db, MALLORY, MALLORY);
    return { directory, db };
  }

  test("writes nothing through that user's symlinks", async () => {
    using machine = new Machine();
    const { directory, db } = older(machine);
    const target = join(machine.directory("root", 0, 0o755), "target");
    // What is being written beside the database is exchanged for a link.
    const racer = machine.start(
      MALLORY,
      "exchange.ts",
      ["o.db.schema-1.backup.partial", target],
      directory,
    );
    await until(() => readdirSync(directory).includes("link"));
    const came = ["run", "migrate", "enqueue"].map((name) => {
      const more = { run: ["--once"], enqueue: ["--kind", "k", "--to", "d"] }[name] ?? [];
      return machine.outbox(0, [name, ...more, "--db", db]);
    });
    writeFileSync(join(directory, "stop"), "");
    await racer.exited;
    expect(existsSync(target)).toBe(false);
    for (const { code, stderr } of came)
      expect([code, stderr]).toEqual([
        77,
        expect.stringMatching(
          new RegExp(`${db} is owned by uid ${MALLORY}.*sudo -u '#${MALLORY}' outbox`),
        ),
      ]);
  });

  test("creates nothing in that user's home, even with --allow-shared-dir", () => {
    using machine = new Machine();
    const home = machine.directory("home", MALLORY, 0o755);
    for (const more of [[], ["--allow-shared-dir"]]) {
      const { code, stderr } = machine.outbox(0, [...enqueue("x"), ...more], { HOME: home });
      expect([code, stderr]).toEqual([
        77,
        expect.stringContaining(`${home} is owned by uid ${MALLORY}`),
      ]);
    }
    expect(readdirSync(home)).toEqual([]);
    expect(machine.outbox(MALLORY, enqueue("x"), { HOME: home }).code).toBe(0);
  });
});

describe("root with --allow-shared-dir in a directory that others can write", () => {
  test("never copies the messages through their symlink", async () => {
    using machine = new Machine();
    const target = join(machine.directory("root", 0, 0o755), "target");
    // They win the race now and then.
    for (let race = 0; race < 12; race++) {
      const directory = machine.directory(`wide${race}`, 0, 0o777);
      const db = join(directory, "o.db");
      writeDatabase(db, hostClock.now(), 1);
      const racer = machine.start(
        MALLORY,
        "exchange.ts",
        ["o.db.schema-1.backup.partial", target],
        directory,
      );
      await until(() => readdirSync(directory).includes("link"));
      const { code, stderr } = machine.outbox(0, ["migrate", "--db", db, "--allow-shared-dir"]);
      writeFileSync(join(directory, "stop"), "");
      await racer.exited;
      expect(existsSync(target)).toBe(false);
      if (code !== 0)
        expect([code, stderr]).toEqual([
          77,
          expect.stringContaining(`${db}.schema-1.backup was replaced`),
        ]);
    }
  });

  test("overwrites nothing but the copy that is purged", () => {
    using machine = new Machine();
    const directory = machine.directory("wide", 0, 0o777);
    const db = join(directory, "o.db");
    expect(machine.outbox(0, [...enqueue("x"), "--db", db, "--allow-shared-dir"]).code).toBe(0);
    const other = join(machine.directory("root", 0, 0o755), "other");
    writeFileSync(other, "dear to root");
    linkSync(other, `${db}.schema-1.backup`);
    expect(machine.outbox(0, ["purge", "1", "--db", db, "--allow-shared-dir"]).code).toBe(0);
    expect(existsSync(`${db}.schema-1.backup`)).toBe(false);
    expect(readFileSync(other, "utf8")).toBe("dear to root");
  });
});

test("an existing empty file is replaced by one that nobody else can read or lock", () => {
  using machine = new Machine();
  const db = join(machine.directory("alice", ALICE, 0o755), "o.db");
  expect(machine.run(ALICE, ["touch", db]).code).toBe(0);
  expect(machine.outbox(ALICE, [...enqueue("a secret"), "--db", db]).code).toBe(0);
  expect(machine.run(MALLORY, ["cat", db]).code).toBe(1);
});

test("an empty file that others can write is not used, because they could write first", () => {
  using machine = new Machine();
  const db = join(machine.directory("alice", ALICE, 0o755), "o.db");
  expect(machine.run(ALICE, ["/bin/sh", "-c", `umask 0; : > ${db}`]).code).toBe(0);
  expect(machine.outbox(ALICE, [...enqueue("a secret"), "--db", db])).toMatchObject({
    code: 77,
    stderr: expect.stringContaining(`chmod go-w ${db}`),
  });
  expect(readFileSync(db, "utf8")).toBe("");
});

test("config check warns of a database that others can read, until they cannot", () => {
  using machine = new Machine();
  const { directory, db } = alices(machine);
  const config = join(directory, "settings.yaml");
  const text = `database: ${db}\ndispatch: { notify_template: [/bin/true] }\n`;
  expect(
    machine.run(ALICE, ["/bin/sh", "-c", `umask 077; printf %s "$1" > ${config}`, "sh", text]).code,
  ).toBe(0);
  const warning = (): string =>
    machine.outbox(ALICE, ["config", "check", "--config", config]).stderr;
  const cat = (): number | null => machine.run(MALLORY, ["cat", db]).code;
  chmodSync(directory, 0o755);
  expect([cat(), warning()]).toEqual([1, ""]);
  chmodSync(db, 0o644);
  expect([cat(), warning()]).toEqual([
    0,
    expect.stringMatching(new RegExp(`${config}:1: .*can read.*chmod go-r ${db}\n$`)),
  ]);
  chmodSync(directory, 0o700);
  expect([cat(), warning()]).toEqual([1, ""]);
});
