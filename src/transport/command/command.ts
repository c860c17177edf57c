/** The transport that delivers each message by running a command. */
import type { Clock } from "../../core/clock.ts";
import type { Outcome } from "../../core/dispatch.ts";
import { type CommandFields, messageOf, type MessageSettings } from "../../core/template.ts";
import type { SendOptions, Transport } from "../transport.ts";
import { lookUp } from "./look_up.ts";
import type { Spawn } from "./spawn.ts";
import type { Job } from "./start.ts";

/** The fault of a route without a command (docs/internals/decisions.md#attempts). */
export const NO_TEMPLATE = "no dispatch.notify_template configured";

/** How long the result of a PATH search is cached, so that a busy runner does not repeat it. */
const CACHE_MS = 1_000;

type CommandOptions = Omit<MessageSettings, "database"> &
  Pick<Job, "cwd" | "outputLimit" | "permanentExitCodes"> & {
    /** Why the command must not run, if it has a wrong placeholder. */
    readonly mistake?: string | undefined;
  };

export class CommandTransport implements Transport {
  private readonly options: CommandOptions;
  private readonly clock: Clock;
  private readonly spawn: Spawn;
  private checked: { readonly atMs: number; readonly fault: string | null } | null = null;

  constructor(options: CommandOptions, clock: Clock, spawn: Spawn) {
    this.options = options;
    this.clock = clock;
    this.spawn = spawn;
  }

  check(): string | null {
    const { template, mistake, runnerEnv, settingsEnv } = this.options;
    if (template[0] === undefined) return NO_TEMPLATE;
    if (mistake !== undefined) return mistake;
    const atMs = this.clock.monotonicMs();
    if (this.checked === null || atMs - this.checked.atMs >= CACHE_MS) {
      const found = lookUp(template[0], { ...runnerEnv, ...settingsEnv });
      this.checked = { atMs, fault: found.kind === "fault" ? found.error : null };
    }
    return this.checked.fault;
  }

  send(message: CommandFields, options: SendOptions): Promise<Outcome> {
    return this.spawn(this.job(message, options), options.abort, options.force);
  }

  /** Returns the command that `send` runs for this message. */
  job(message: CommandFields, { database, timeoutMs }: SendOptions): Job {
    const { template, cwd, outputLimit, permanentExitCodes } = this.options;
    const input = messageOf(message, { ...this.options, database });
    return { ...input, template, cwd, timeoutMs, outputLimit, permanentExitCodes };
  }
}
