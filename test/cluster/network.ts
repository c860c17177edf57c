/**
 * Hosts on a switch. Each has its own network, name and mounts, and none can reach the outside.
 * Their processes die with the test, however it ends, and the namespaces go with them.
 */
import type { Subprocess } from "bun";
import { chmodSync, closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";

const NAMESPACES = ["--net", "--uts", "--mount", "--ipc"];
const TIMEOUT_MS = 60_000;

export interface SpawnOptions {
  readonly env?: Readonly<Record<string, string>>;
  readonly asNobody?: boolean;
}

export class Network implements AsyncDisposable {
  /** All hosts and users share this directory. */
  readonly directory = mkdtempSync("/tmp/outbox-cluster-");
  readonly processes: Subprocess[] = [];

  private hub: Host | null = null;
  private hosts = 0;

  async add(name: string): Promise<Host> {
    if (this.hub === null) {
      chmodSync(this.directory, 0o1777);
      this.hub = await this.newHost("switch");
      await this.hub.sh("ip link add name switch up type bridge");
    }
    const host = await this.newHost(name);
    await this.hub.sh(`ip link add name ${name} up type veth peer name eth0 netns ${host.pid}`);
    await host.sh(`ip address add ${host.ip}/24 dev eth0; ip link set eth0 up; ip link set lo up`);
    await this.thaw(host);
    return host;
  }

  /** Drops every packet from and to this host. Neither side is notified. */
  async freeze({ name }: Host): Promise<void> {
    await this.hub?.sh(`ip link set dev ${name} nomaster`);
  }

  async thaw({ name }: Host): Promise<void> {
    await this.hub?.sh(`ip link set dev ${name} master switch`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const each of this.processes) each.kill("SIGKILL");
    await Promise.all(this.processes.map(({ exited }) => exited));
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  private async newHost(name: string): Promise<Host> {
    const script = `hostname ${name} && echo && read -r _`;
    const keeper = Bun.spawn(["unshare", ...NAMESPACES, "sh", "-c", script], {
      stdin: "pipe",
    });
    this.processes.push(keeper);
    if ((await keeper.stdout.getReader().read()).done) throw new Error(`cannot make host ${name}`);
    this.hosts += 1;
    return new Host(this, { name, pid: keeper.pid, ip: `192.0.2.${this.hosts}` });
  }
}

export class Host {
  readonly network: Network;
  readonly name: string;
  readonly ip: string;
  /** The process that keeps its namespaces. */
  readonly pid: number;

  constructor(network: Network, { name, ip, pid }: Pick<Host, "name" | "ip" | "pid">) {
    this.network = network;
    this.name = name;
    this.ip = ip;
    this.pid = pid;
  }

  /** What the programs of `start` have printed. */
  get log(): string {
    return readFileSync(this.logFile, "utf8");
  }

  start(command: readonly string[], options: SpawnOptions = {}): Subprocess {
    const log = openSync(this.logFile, "a");
    const child = Bun.spawn({ ...this.entering(command, options), stdio: ["ignore", log, log] });
    closeSync(log);
    this.network.processes.push(child);
    return child;
  }

  async run(command: readonly string[], options: SpawnOptions = {}) {
    const child = Bun.spawn({ ...this.entering(command, options), stderr: "pipe" });
    this.network.processes.push(child);
    const [out, err] = await Promise.all([child.stdout.text(), child.stderr.text()]);
    return { code: await child.exited, out, err };
  }

  /** Runs a script, and throws if it fails. */
  async sh(script: string, options: SpawnOptions = {}): Promise<void> {
    const { code, err } = await this.run(["sh", "-ec", script], options);
    if (code !== 0) throw new Error(`${this.name}: ${script}: ${err}`);
  }

  private get logFile(): string {
    return join(this.network.directory, `${this.name}.log`);
  }

  private entering(command: readonly string[], { env, asNobody }: SpawnOptions) {
    const enter = ["nsenter", `--target=${this.pid}`, ...NAMESPACES];
    const user = asNobody === true ? ["--reuid=65534", "--regid=65534", "--clear-groups"] : [];
    return {
      cmd: [...enter, "setpriv", ...user, "--pdeathsig=KILL", ...command],
      env: { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", TZ: "UTC", ...env },
    };
  }
}

/** Waits for a condition. A question that throws counts as a no, because servers come and go. */
export async function until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  let cause: unknown;
  while (performance.now() < deadline) {
    try {
      if (await isSo()) return;
    } catch (error) {
      cause = error;
    }
    await Bun.sleep(50);
  }
  throw new Error(`waited in vain until ${what}`, { cause });
}
