/** Prints a scenario: one line for each action, with its time. */
import type { Act, Action, Letter, Scope, Scenario } from "./actions.ts";

export function formatScenario({ rules, runners, steps, pauseMs, ending }: Scenario): string {
  let atMs = 0;
  const lines = steps.map(({ afterMs, action }) => {
    atMs += afterMs;
    return `${(atMs / 1_000).toFixed(3).padStart(9)} s  ${line(action)}`;
  });
  return [
    `    first  ${runners} runners${rules === undefined ? "" : `, with ${JSON.stringify(rules)}`}`,
    ...lines,
    `${String(pauseMs / 1_000).padStart(3)} s later  all faults stop; ${ending === "once" ? "`run --once`, again and again" : "one more runner"} until all is at its end`,
  ].join("\n");
}

function line(action: Action): string {
  switch (action.do) {
    case "enqueue":
      return `enqueue ${letter(action.letter)}${action.mishap === "none" ? "" : `; its first transaction: ${action.mishap}`}`;
    case "repeat":
      return `enqueue ${action.times} times, every ${action.everyMs} ms, ${letter(action.letter)}`;
    case "fatal":
      return `enqueue ${letter(action.letter)}; the first such message kills each of its runners`;
    case "throng":
      return `${action.holds} held destinations get two messages each, and a message to gate always fails`;
    case "down":
      return `the receiver of ${action.kinds.join(" and ")} to ${action.to} is down for ${action.ms} ms, and commands ${action.how}`;
    case "refuse":
      return `the receiver of ${action.kind} to ${action.to} responds for ${action.ms} ms with ${action.status}${asking(action.retryAfterMs)}`;
    case "revive":
      return `revive ${action.seats.join(" and ")}${action.replaces ? " --replace" : ""}, from ${action.resetS} s on for ${action.ttlS} s, with ${JSON.stringify(action.ping)}`;
    case "cron":
      return `cron starts run --once every ${action.everyMs} ms`;
    case "work":
      return "a worker begins";
    case "run":
      return action.mode === "once" ? "run --once begins" : "a runner begins";
    case "now":
      return `enqueue --now ${letter(action.letter)}`;
    case "deliver":
      return `a program enters ${letter(action.letter)}, ${action.rollback ? "rolls back, " : ""}and delivers it with a lease of ${action.leaseS} s`;
    case "kill":
      return `process ${action.who} is killed`;
    case "crash":
      return `process ${action.who} is killed at its await number ${action.crossings} from here`;
    case "freeze":
      return `process ${action.who} stands still for ${action.ms} ms`;
    case "stop":
      return `process ${action.who} is asked to stop${action.twice ? ", and 500 ms later to stop at once" : ""}`;
    case "problem":
      return `process ${action.who}, its next transactions: ${action.mishaps.join(", ")}`;
    case "clock":
      return `the wall clock is set ${action.seconds < 0 ? "back" : "forward"} by ${Math.abs(action.seconds)} s`;
    case "reboot":
      return `the machine starts anew, and was off for ${action.seconds} s`;
    case "ack":
      return `the consumer acknowledges row ${action.row} with ${action.right ? "its" : "a wrong"} token`;
    case "retry":
      return `an operator retries row ${action.row}${action.expiresS === null ? "" : `, to expire in ${action.expiresS} s`}`;
    case "send now":
      return `an operator has row ${action.row} sent in ${action.delayS ?? 0} s, which waits`;
    case "cancel":
      return `an operator cancels row ${action.row}`;
    case "purge":
      return `an operator purges row ${action.row}${action.force ? ", with force" : ""}`;
    case "change many":
      return `an operator does this to all${action.failing === true ? " failing" : ""}${action.to === null ? "" : ` to ${action.to}`}: ${action.verb}`;
    case "handle":
      return `a consumer begins row ${action.row} in its inbox, and ${action.ends}s it ${action.ms} ms later`;
    case "hold":
      return `an operator holds ${scope(action.scope)}${action.forS === null ? "" : ` for ${action.forS} s`}`;
    case "resume":
      return `an operator resumes ${action.scope === "all" ? "all holds" : scope(action.scope)}`;
    case "unname":
      return `the settings of process ${action.who} do not name the database for ${action.ms} ms`;
    case "settings":
      return `process ${action.who} gets the settings of the ${action.house}`;
    case "break":
      return `the command of kind ${action.kind} cannot be found for ${action.ms} ms`;
    default:
      return action satisfies never;
  }
}

function letter({
  kind,
  to,
  max,
  key,
  dedup,
  ack,
  delayS,
  expiresS,
  acts,
  ...rest
}: Letter): string {
  const parts = [
    `a ${kind} to ${to}, ${max} attempts`,
    key === undefined ? "" : `ordering key ${key}`,
    dedup === undefined ? "" : `dedup key ${dedup}`,
    rest.replaces === true ? "replacing the previous one" : "",
    rest.isBad === true ? "always failing" : "",
    ack === true ? "with acknowledgement" : "",
    delayS === undefined ? "" : `in ${delayS} s`,
    expiresS === undefined ? "" : `expiring in ${expiresS} s`,
    acts === undefined ? "" : `its commands: ${acts.map(act).join(", ")}`,
  ];
  return `(${parts.filter((part) => part !== "").join("; ")})`;
}

function act({ outcome, ms, retryAfterMs, status, acks }: Act): string {
  const how = outcome === "fail" ? (status ?? outcome) : outcome;
  return `${how} after ${ms} ms${asking(retryAfterMs)}${acks === true ? " (acknowledges itself)" : ""}`;
}

function asking(retryAfterMs: number | undefined): string {
  return retryAfterMs === undefined ? "" : ` (retry-after ${retryAfterMs} ms)`;
}

function scope({ to, kind, key }: Scope): string {
  const named = [
    to === undefined ? "" : `to ${to}`,
    kind === undefined ? "" : `kind ${kind}`,
    key === undefined ? "" : `key ${key}`,
  ];
  return named.filter((part) => part !== "").join(", ") || "everything";
}
