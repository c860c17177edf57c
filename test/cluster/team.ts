/** Hosts that run the built program on one outbox. Every command notes its start and its end. */
import type { Subprocess } from "bun";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { faketime } from "../../scripts/suites/faketime.ts";
import { PLAIN } from "../sim/scenario/rules.ts";
import { type Note, notesOf } from "../torture/laws.ts";
import { JOURNAL } from "./checker.ts";
import { type Host, until } from "./network.ts";
import type { Server } from "./server.ts";

const OUTBOX = join(import.meta.dir, "../../dist/outbox");

/** The kind says what the command does. A `stuck` one lasts as long as its runner. */
const COMMAND = `
  echo "start $OUTBOX_ID $OUTBOX_ATTEMPT $$" >>"$0"
  sleep 0.03
  case $OUTBOX_KIND.$OUTBOX_ATTEMPT in
    flaky.1) code=1 ;;
    doomed.*) code=65 ;;
    stuck.1) exec tail --pid=$PPID -s 0.1 -f /dev/null ;;
    *) code=0 ;;
  esac
  echo "end $OUTBOX_ID $OUTBOX_ATTEMPT $$ $code" >>"$0"
  exit $code`;

export class Team {
  private readonly server: Server;
  private readonly home: string;

  /** @param servers all stand in the address; the first is the primary */
  constructor(servers: readonly [Server, ...Server[]], dispatch: object = {}, run: object = {}) {
    [this.server] = servers;
    this.home = join(this.server.host.network.directory, "team");
    const hosts = servers.map(({ host }) => host.ip).join(",");
    const settings = {
      database: `postgres://postgres@${hosts}/postgres?sslmode=disable`,
      run,
      dispatch: {
        notify_template: ["sh", "-c", COMMAND, join(this.home, "notes")],
        concurrency: PLAIN.concurrency,
        per_destination: PLAIN.perDestination,
        backoff: { base: "100ms", max: "1s" },
        circuit: { failures: 3, cooldown: "1s" },
        permanent_exit_codes: [65],
        ...dispatch,
      },
    };
    mkdirSync(this.home, { mode: 0o700 });
    writeFileSync(join(this.home, "settings.yaml"), JSON.stringify(settings), { mode: 0o600 });
    writeFileSync(join(this.home, "notes"), "");
  }

  get notes(): readonly Note[] {
    return notesOf(readFileSync(join(this.home, "notes"), "utf8"));
  }

  async install(): Promise<void> {
    const owner = new Member(this.server.host, this.home, 0);
    const { code, err } = await owner.outbox("migrate", "--install");
    if (code !== 0) throw new Error(err);
    await this.server.all(JOURNAL);
  }

  /** Adds a host whose clock is ahead by this many hours. */
  async add(name: string, aheadH = 0): Promise<Member> {
    return new Member(await this.server.host.network.add(name), this.home, aheadH);
  }

  /** Waits until about this many more commands have run. */
  sends(count: number): Promise<void> {
    const goal = this.notes.length + 2 * count;
    return until(`${count} more commands have run`, () => this.notes.length >= goal);
  }
}

export class Member {
  readonly host: Host;
  runner: Subprocess | null = null;

  private readonly env: Readonly<Record<string, string>>;

  constructor(host: Host, home: string, aheadH: number) {
    this.host = host;
    this.env = {
      HOME: home,
      OUTBOX_CONFIG: join(home, "settings.yaml"),
      ...(aheadH !== 0 && {
        LD_PRELOAD: faketime() ?? "",
        FAKETIME: `${aheadH > 0 ? "+" : ""}${aheadH}h`,
        FAKETIME_DONT_FAKE_MONOTONIC: "1",
        FAKETIME_DISABLE_SHM: "1",
      }),
    };
  }

  outbox(...args: readonly string[]): ReturnType<Host["run"]> {
    return this.host.run([OUTBOX, ...args], { env: this.env });
  }

  start(): void {
    this.runner = this.host.start([OUTBOX, "run"], { env: this.env });
  }

  /** Returns the exit code of the runner. Throws if it has ended by itself. */
  stop(signal: "SIGTERM" | "SIGKILL"): Promise<number> {
    const { runner, host } = this;
    if (runner === null || runner.exitCode !== null || runner.signalCode !== null)
      throw new Error(`the runner of ${host.name} has ended:\n${host.log.slice(-2_000)}`);
    runner.kill(signal);
    return runner.exited;
  }
}

export function drained(server: Server): Promise<void> {
  return until("every message has ended", async () => {
    const open = await server.all(
      `SELECT kind, deliver_to, ordering_key, reason_code, count(*) FROM outbox.dispatch_outbox
       WHERE status IN ('pending', 'delivering') GROUP BY 1, 2, 3, 4`,
    );
    if (open.length > 0) throw new Error(`these have not: ${JSON.stringify(open)}`);
    return true;
  });
}
