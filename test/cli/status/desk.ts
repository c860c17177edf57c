/** Runs commands on the database and by the clock of a world. */
import { expect, test } from "bun:test";
import type { Context } from "../../../src/app/context.ts";
import type { MachineTime } from "../../../src/core/clock.ts";
import type { Outcome } from "../../../src/core/dispatch.ts";
import { hostClock, ownHolder } from "../../../src/platform/host.ts";
import { ChangePlans } from "../../../src/web/change_plans.ts";
import type { OperatorStep } from "../../../src/web/page/steps.ts";
import type { Overview } from "../../../src/web/shapes.ts";
import { OK, type World } from "../../support/world.ts";
import { Looking } from "../../web/looking.ts";
import { inProcess, ioIn } from "../../support/in_process.ts";
import type { Result } from "../../support/home.ts";
import { Workstation } from "../../support/workstation.ts";

export const ONCE = { once: true, version: "1", path: "/bin", gone: [] };

/** A workstation whose commands use the database and the clock of a world. */
export class Desk extends Workstation {
  private readonly world: World;
  private runs = 0;
  /** How long the machine has been awake and asleep since it booted. */
  awakeS = 1e6;
  sleptS = 0;
  boot = "desk";
  private readonly clock = {
    ...hostClock,
    now: (): number => this.world.now,
    machine: (): MachineTime => ({ boot: this.boot, s: this.awakeS }),
    uptimeS: (): number => this.awakeS + this.sleptS,
  };

  constructor(world: World) {
    super();
    this.world = world;
    this.configure({});
  }

  configure(sections: object, routes: object = {}): void {
    const dispatch = {
      notify_template: ["/bin/true"],
      catch_up: true,
      routes: { theirs: null, ...routes },
    };
    this.settings({ database: this.world.path, dispatch, ...sections });
  }

  /** Runs the real `run --once` after each of these pauses. Returns the last exit code. */
  async cron(...pausesS: number[]): Promise<number | null> {
    let code = null;
    for (const pauseS of pausesS) {
      await this.world.advanceClock(pauseS);
      ({ code } = await this.runLineUnchecked("run --once"));
      // All runs are this process, and would share one registration.
      await this.world.sql(
        `UPDATE dispatch_runners SET holder = holder || '${++this.runs}' WHERE holder = '${ownHolder()}'`,
      );
    }
    return code;
  }

  /** Acts as a `run --once` that claims nothing. */
  async register(): Promise<void> {
    await this.world.claim({ atMost: 0 }, { holder: `${ownHolder()}${++this.runs}`, enter: ONCE });
  }

  runLineUnchecked(line: string, env: Record<string, string> = {}): Promise<Result> {
    return inProcess(line.split(" "), { cwd: this.home, env: this.env(env), clock: this.clock });
  }

  /** Acts as one `run --once` that has ended. With a null outcome it is killed after its claim. */
  async tick(afterS: number, outcome: Outcome | null = OK): Promise<void> {
    await this.world.advanceClock(afterS);
    const options = { holder: `${ownHolder()}${++this.runs}`, enter: ONCE };
    const claim = { kinds: new Map([["theirs", null]]), defaultLeaseS: 600 };
    for (const row of await this.world.claim(claim, options))
      if (row.status === "delivering" && outcome !== null) await this.world.settle(row, outcome);
  }

  /** Checks the exit code of `status`, and returns its screen. */
  async status(code: 0 | 1): Promise<string> {
    const { stdout, code: actual } = await this.runLineUnchecked("status");
    expect({ stdout, code: actual }).toEqual({ stdout, code });
    return stdout;
  }

  /** Like `status`, and checks that every other output has the same verdict. */
  async everywhere(code: 0 | 1): Promise<string> {
    const screen = await this.status(code);
    const check = await this.runLineUnchecked("status --check");
    expect([check.code, check.stdout === ""]).toEqual([code, code === 0]);
    expect((await this.runLineUnchecked("status --json")).stdout).toContain(
      `"needs_person":${code === 1}`,
    );
    expect((await this.runLineUnchecked("status --prometheus")).stdout).toContain(
      `outbox_needs_attention{source="default"} ${code}`,
    );
    const { state, headline } = await this.overview();
    expect(state === "well").toBe(code === 0);
    expect(screen).toStartWith(headline);
    return screen;
  }

  overview(): Promise<Overview> {
    return this.pages().overview();
  }

  pages(): Looking {
    return new Looking(this, { clock: this.clock });
  }

  context(): Context {
    const io = ioIn({ cwd: this.home, env: this.env() });
    const allowed = { allowSharedDir: false, allowNetworkFs: false };
    return { ...io, ...allowed, clock: this.clock, actor: "web uid 0", warn: () => undefined };
  }

  /** Presses a button of the dashboard and confirms it. Returns the dialog's title and the result. */
  async press({ verb, params }: OperatorStep): Promise<readonly string[]> {
    const stop = new AbortController().signal;
    const plans = new ChangePlans(this.context(), { readOnly: false, stop });
    const preview = await plans.preview(new URLSearchParams([["verb", verb], ...params]), stop);
    expect(preview).not.toMatchObject({ plan: null });
    return [preview.title, ...(await plans.change(preview.plan)).says];
  }

  /** Runs the first command on a screen that has this verb. */
  async paste(screen: string, verb: string): Promise<void> {
    const [, line = ""] = new RegExp(`  outbox (${verb} .*)`).exec(screen) ?? [];
    expect(await this.runLineUnchecked(line)).toMatchObject({ code: 0 });
  }
}

export function scenariosIn(open: () => Promise<World>, declare = test) {
  return (name: string, body: (desk: Desk, world: World) => Promise<void>): void => {
    declare(name, async () => {
      await using world = await open();
      using desk = new Desk(world);
      await body(desk, world);
    });
  };
}
