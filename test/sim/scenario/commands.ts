/**
 * The simulated commands that runners start. Each message says what its commands do. A command goes
 * on when its runner is killed.
 */

import type { Dispatch, Outcome, Report } from "../../../src/core/dispatch.ts";
import type { Transport } from "../../../src/transport/transport.ts";

import type { Production } from "../production.ts";
import type { Process } from "./process.ts";
import { ownTimeMs } from "./settings.ts";
import type { Act } from "./actions.ts";
import { COPY, type Lane, receiverOf } from "./rules.ts";
import type { State } from "./state.ts";

/** A command that started, or the handler of a program. */
export interface Command {
  readonly seq: number;
  readonly kind: string;
  readonly token: string;
  readonly by: Process;
  readonly startedMs: number;
  /** How long its lease is renewed, from its start. */
  readonly ownTimeMs: number;
  endedMs: number | null;
  outcome: Outcome["kind"] | null;
  /** What its receiver responded, whatever the runner made of it. */
  retryAfterMs: number | null;
  isHttp: boolean;
  isRateLimited: boolean;
  /** Whether the shutdown of its runner has ended it. */
  isInterrupted?: boolean;
}

export interface Stage {
  readonly state: State;
  readonly http: Production["http"];
  /**
   * What the next commands of each row do, in order. A row is missing until its first command
   * starts.
   */
  readonly acts: Map<number, Act[]>;

  /** Called at every start, so that the invariant checker can check it. */
  readonly starts: (command: Command) => void;
  /** Called if a command cannot start. */
  readonly refuses: () => void;
  /** Acknowledges the message of a command. */
  readonly acknowledge: (seq: number) => void;
}

const QUICK: Act = { outcome: "ok", ms: 5 };
const REFUSED: Act = { outcome: "reject", ms: 5 };
/** Ends its runner before even a quick command has finished. */
const KILLS: Act = { outcome: "fail", ms: 2 };
/** How long a command goes on if nobody ends it. */
const ORPHAN_MS = 40_000;

/** The correlation ID of a message that its receiver never accepts. */
export const BAD = "bad";
/** The correlation ID of a message that kills its runner. */
export const FATAL = "fatal";

/** Returns how the receiver of this row fails; null if it is up. */
export function outageOf({ outages, rules, clock }: State, row: Lane): Act | null {
  const outage = outages.get(receiverOf(rules, row));
  return outage !== undefined && outage.untilMs > clock.monotonicMs() ? outage.act : null;
}

/** Returns what the next command of this row does, as its receiver and its message say. */
export function nextAct({ acts, state }: Stage, row: Dispatch): Act {
  const { seq, kind, payload } = row;
  const outage = outageOf(state, row);
  if (state.isCalm) return QUICK;
  if (row.correlation_id === FATAL) return KILLS;
  if (outage !== null) return outage;
  // A copy has the body of its original, but another receiver.
  if (kind === COPY) return QUICK;
  if (row.correlation_id === BAD) return { outcome: "fail", ms: 40 };
  const { body } = JSON.parse(payload) as { body: { acts?: Act[] } };
  // Some alerts die, too.
  const isRefused = kind === "dead_letter" && seq % 3 === 0;
  const left = acts.get(seq) ?? [...(body.acts ?? (isRefused ? [REFUSED] : []))];
  acts.set(seq, left);
  return left.shift() ?? QUICK;
}

function newCommand(
  by: Process,
  of: Pick<Command, "seq" | "kind" | "token" | "startedMs" | "ownTimeMs">,
): Command {
  const noResponse = { retryAfterMs: null, isHttp: false, isRateLimited: false };
  return { ...of, by, endedMs: null, outcome: null, ...noResponse };
}

export function senderOf(stage: Stage, process: Process): Transport["send"] {
  const {
    state: { clock },
    starts,
    refuses,
    acknowledge,
  } = stage;
  return async (row, { timeoutMs, abort: kill, force: now }) => {
    const { seq, kind, lock_token } = row;
    const act = nextAct(stage, row);
    if (act.outcome === "fault" || act.outcome === "exhausted") refuses();
    if (act.outcome === "fault") return { kind: "fault", error: "no interpreter" };
    if (act.outcome === "exhausted")
      return { kind: "released", error: "no room (EAGAIN)", exhausted: true };
    const command = newCommand(process, {
      seq,
      kind,
      token: lock_token ?? "",
      startedMs: clock.monotonicMs(),
      ownTimeMs: ownTimeMs(timeoutMs),
    });
    starts(command);
    const hangs = act.outcome === "hang" || act.outcome === "never";
    if (act.outcome === "stuck") await clock.sleep(ORPHAN_MS);
    await clock.sleep(act.outcome === "never" ? ORPHAN_MS * 10 : hangs ? timeoutMs : act.ms, kill);
    // While a group is being ended, its processes may take 2 s. If the runner is dead, nobody
    // ends them, and they go on.
    if (hangs || kill.aborted)
      await (process.isAlive() ? clock.sleep(2_000, now) : clock.sleep(ORPHAN_MS));
    if (act === KILLS && !stage.state.isCalm) process.kill();
    if (act.acks === true) acknowledge(seq);
    const outcome = kill.aborted
      ? { ...failed("stopped by the runner"), isInterrupted: true }
      : hangs
        ? failed("timed out")
        : cameTo(act, stage);
    command.endedMs = clock.monotonicMs();
    command.outcome = outcome.kind;
    command.isInterrupted = kill.aborted;
    if (act.outcome === "fail" && !kill.aborted) {
      const { status, retryAfterMs = null } = act;
      const isRateLimited = status === 429 || (status === 503 && retryAfterMs !== null);
      Object.assign(command, { retryAfterMs, isHttp: status !== undefined, isRateLimited });
    }
    return process.cross(outcome);
  };
}

const REPORT: Report = { exit: 0, signal: null, durationMs: 1, head: "", tail: "" };

function failed(error: string, retryAfterMs: number | null = null): Outcome {
  return { kind: "failed", report: { ...REPORT, exit: 1 }, error, retryAfterMs };
}

function cameTo({ outcome, retryAfterMs, status }: Act, { http, state }: Stage): Outcome {
  if (outcome === "reject") return { kind: "rejected", report: REPORT, error: "never" };
  if (outcome !== "fail") return { kind: "ok", report: REPORT };
  if (status === undefined) return failed("exit 1", retryAfterMs ?? null);
  const headers = new Headers();
  if (retryAfterMs !== undefined) headers.set("retry-after", String(retryAfterMs / 1_000));
  const rules = {
    settings: { successStatuses: [], permanentStatuses: [] },
    now: state.clock.now(),
  };
  const report = { ...REPORT, exit: null, status };
  return http.outcomeOf(new Response(null, { status, headers }), report, rules as never);
}
