/**
 * What each test suite needs on the machine. A suite refuses to start without it, so that no test
 * passes by not running, and `provision.ts` installs it.
 */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { engines } from "../../package.json" with { type: "json" };
import { PROGRAMS as BROWSER_PROGRAMS } from "../../test/browser/programs.ts";
import { BIN as POSTGRES_15 } from "../../test/cluster/server.ts";
import { faketime } from "./faketime.ts";

export interface Requirement {
  readonly isMet: () => boolean;
  /** What a person does to meet it. */
  readonly fix: string;
  /** The Debian package that meets it. */
  readonly debian?: string;
  /** The conda-forge package that meets it. It has a program of the same name. */
  readonly condaForge?: { readonly name: string; readonly version: string };
}

const ROOT_USER: Requirement = {
  isMet: () => process.getuid?.() === 0 && succeeds("unshare --net --mount --uts --ipc true"),
  fix: "run it as root on Linux, with the right to mount and to create namespaces",
};

const HISTORY: Requirement = {
  isMet: () => succeeds('[ "$(git rev-parse --is-shallow-repository)" = false ]'),
  fix: "run it in a clone with the full history (git fetch --unshallow)",
};

const FAKETIME: Requirement = {
  isMet: () => faketime() !== null,
  fix: "install the Debian package libfaketime, or name its library in LIBFAKETIME",
  debian: "libfaketime",
};

const PS = program("ps", "procps");

/** Debian's Node is too old. */
const NODE: Requirement = {
  isMet: () =>
    isInstalled("node") &&
    Bun.semver.satisfies(Bun.spawnSync(["node", "-v"]).stdout.toString().trim(), engines.node),
  fix: `put Node ${engines.node} on the PATH`,
};

/** For test/fixtures/receivers. */
const RECEIVERS: readonly Requirement[] = [
  NODE,
  program("ip", "iproute2"),
  debian("python3", () => existsSync("/usr/bin/python3")),
  {
    isMet: () => succeeds("unshare --map-root-user --net --mount true"),
    fix: "run it on Linux, with the right to create user and network namespaces",
  },
];

const OF_SINGLE_SUITES = {
  "test:slow": [],
  "test:mutations": [],
  "test:first-use": [program("tmux"), PS],
  "test:upgrade": [program("git"), HISTORY],
  "test:postgres": [
    ROOT_USER,
    FAKETIME,
    {
      isMet: () => existsSync(join(POSTGRES_15, "pg_basebackup")),
      fix: "install the Debian package postgresql-15, or set TEST_POSTGRES_BIN",
      debian: "postgresql-15",
    },
    debian("python3-psycopg", () => succeeds("/usr/bin/python3 -c 'import psycopg'")),
    program("ip", "iproute2"),
    program("nsenter", "util-linux"),
    program("setpriv", "util-linux"),
    NODE,
    program("openssl"),
    program("pgbouncer"),
    PS,
  ],
  "test:system": [
    ROOT_USER,
    FAKETIME,
    ..."apprise autossh cron curl fish shellcheck sqlite3 sshpass strace tmux vim zsh"
      .split(" ")
      .map((name) => program(name)),
    program("busybox", "busybox-static"),
    ...RECEIVERS,
    program("nvim", "neovim"),
    program("ssh", "openssh-client"),
    program("sshd", "openssh-server"),
    program("setfacl", "acl"),
    program("promtool", "prometheus"),
    program("systemd-analyze", "systemd"),
    program("openssl"),
    debian("python3-aiosmtpd", () => succeeds("/usr/bin/python3 -c 'import aiosmtpd'")),
    PS,
    condaForge("actionlint", "1.7.12"),
    condaForge("ntfy", "2.21.0"),
  ],
  // Its tests fill a disk, give a database to another user, and start an sshd.
  "test:web": [
    ROOT_USER,
    ...Object.entries(BROWSER_PROGRAMS).map(([name, path]) => debian(name, () => path !== null)),
  ],
  torture: [ROOT_USER, FAKETIME, program("strace")],
  "test:integrations": [
    ...RECEIVERS,
    ..."curl g++ make npm".split(" ").map((name) => program(name)),
    {
      isMet: () => isInstalled(process.env["TEST_NATS_SERVER"] ?? "nats-server"),
      fix: "install the Debian package nats-server, or set TEST_NATS_SERVER",
      debian: "nats-server",
    },
  ],
  "test:release": [
    ROOT_USER,
    { isMet: () => process.arch === "x64", fix: "run it on an x64 machine" },
    ..."bash curl dash dpkg gcc git mandoc npm ruby tini".split(" ").map((name) => program(name)),
    program("busybox", "busybox-static"),
    NODE,
    program("qemu-aarch64", "qemu-user"),
    program("qemu-x86_64", "qemu-user"),
    program("setpriv", "util-linux"),
    PS,
    debian("musl", () => existsSync("/lib/ld-musl-x86_64.so.1")),
    debian("libc6-arm64-cross", () => existsSync("/usr/aarch64-linux-gnu/lib/libc.so.6")),
  ],
};

export const REQUIREMENTS: Readonly<Record<string, readonly Requirement[]>> = {
  ...OF_SINGLE_SUITES,
  "test:long": [
    ...OF_SINGLE_SUITES["test:postgres"],
    ...OF_SINGLE_SUITES["test:system"],
    ...OF_SINGLE_SUITES["test:web"],
  ],
};

/** Ends the process if the machine lacks something that this suite needs, and says what. */
export function ensureRequirements(suite: string): void {
  const missing = missingFor(suite);
  if (missing.length === 0) return;
  for (const fix of new Set(missing.map(({ fix }) => fix)))
    console.error(`${suite} cannot run: ${fix}`);
  if (missing.some(({ debian, condaForge }) => (debian ?? condaForge) !== undefined))
    console.error(`On Debian 12, root can install the packages with: npm run provision ${suite}`);
  process.exit(1);
}

/** @param suite the name of an npm script; `torture:quick` needs the same as `torture` */
export function missingFor(suite: string): Requirement[] {
  const name = suite.replace(/:quick$/, "");
  if (!Object.hasOwn(REQUIREMENTS, name)) {
    console.error(
      `there is no suite ${suite}; name one of ${Object.keys(REQUIREMENTS).join(", ")}`,
    );
    process.exit(1);
  }
  return (REQUIREMENTS[name] ?? []).filter(({ isMet }) => !isMet());
}

function debian(name: string, isMet: () => boolean): Requirement {
  return { isMet, fix: `install the Debian package ${name}`, debian: name };
}

function program(name: string, debianPackage = name): Requirement {
  return debian(debianPackage, () => isInstalled(name));
}

function condaForge(name: string, version: string): Requirement {
  const fix = `put ${name} from conda-forge on the PATH`;
  return { isMet: () => isInstalled(name), fix, condaForge: { name, version } };
}

function isInstalled(name: string): boolean {
  return Bun.which(name, { PATH: `${process.env["PATH"]}:/usr/sbin` }) !== null;
}

function succeeds(command: string): boolean {
  return Bun.spawnSync(["/bin/sh", "-c", command], { cwd: import.meta.dir }).success;
}
