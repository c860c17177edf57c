/**
 * A PostgreSQL server on a host of its own, with a small disk. The test reaches it by a socket
 * file, whatever happens to the network.
 */
import { SQL, type Subprocess } from "bun";
import { join } from "node:path";
import { type Host, until } from "./network.ts";

/** Debian's PostgreSQL 15, the oldest version that is supported. */
export const BIN = process.env["TEST_POSTGRES_BIN"] ?? "/usr/lib/postgresql/15/bin";

const NOBODY = { asNobody: true };

export class Server {
  readonly host: Host;

  private readonly home: string;
  private readonly data: string;
  private process: Subprocess | null = null;

  private constructor(host: Host) {
    this.host = host;
    this.home = join(host.network.directory, host.name);
    this.data = join(this.home, "disk", "data");
  }

  /** @param primary the server of which this one is a standby */
  static async on(host: Host, primary?: Server): Promise<Server> {
    const server = new Server(host);
    const { home, data } = server;
    await host.sh(`mkdir -p ${home}/disk ${home}/wal`, NOBODY);
    await host.sh(`mount -t tmpfs -o size=160m disk ${home}/disk; mount -t tmpfs wal ${home}/wal`);
    const create =
      primary === undefined
        ? "initdb -A trust -E UTF8 --no-locale"
        : `pg_basebackup -h ${primary.host.ip} -R -c fast`;
    await host.sh(
      `${BIN}/${create} -U postgres -D ${data} --waldir ${home}/wal/wal --no-sync
       echo 'host all,replication all samenet trust' >>${data}/pg_hba.conf`,
      NOBODY,
    );
    await server.start();
    return server;
  }

  async start(): Promise<void> {
    const options = ["-h", this.host.ip, "-k", this.home, "--dynamic_shared_memory_type=sysv"];
    this.process = this.host.start([`${BIN}/postgres`, "-D", this.data, ...options], NOBODY);
    await until(`${this.host.name} answers`, () => this.is("true"));
  }

  /** SIGINT is an orderly shutdown. SIGQUIT ends every process at once, as a crash does. */
  async stop(signal: "SIGINT" | "SIGQUIT"): Promise<void> {
    this.process?.kill(signal);
    await this.process?.exited;
  }

  connect(): SQL {
    const login = { username: "postgres", database: "postgres", tls: false };
    return new SQL({ ...login, path: join(this.home, ".s.PGSQL.5432"), max: 1 });
  }

  async all<Row>(text: string): Promise<Row[]> {
    await using sql = this.connect();
    return [...(await sql.unsafe<Row[]>(text))];
  }

  async is(condition: string): Promise<boolean> {
    return (await this.all<{ so: boolean }>(`SELECT ${condition} AS so`))[0]?.so === true;
  }

  async set(name: string, value: string): Promise<void> {
    await this.all(`ALTER SYSTEM SET ${name} = '${value}'`);
    await this.all("SELECT pg_reload_conf()");
    await until(`${name} is set`, () => this.is(`current_setting('${name}') = '${value}'`));
  }

  /** Fills the disk of the tables. The write-ahead log has another. */
  fillDisk(): Promise<void> {
    return this.host.sh(`! head -c 160m /dev/zero >${this.home}/disk/ballast`);
  }

  freeDisk(): Promise<void> {
    return this.host.sh(`rm ${this.home}/disk/ballast`);
  }
}
