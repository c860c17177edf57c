/** What `revive` says on a terminal: when each ping is due, and whether it would reach an agent. */
import { seatProblems } from "../../agents/watch/route.ts";
import type { Submitted } from "../../app/enqueue/enqueue.ts";
import { describeUrl, endpointFor } from "../../core/http.ts";
import { REVIVAL_KIND } from "../../core/revival.ts";
import { escapeControls, quoted } from "../../core/text.ts";
import { inShell } from "../../diagnostics/fixes.ts";
import { hasOwnTransport, policyFor, type Settings } from "../../settings/settings.ts";
import type { Args } from "../args/args.ts";
import { contextOf } from "../args/context.ts";
import type { Io } from "../terminal/io.ts";
import { dueText } from "./agents.ts";
import { printNotes } from "./problem_text.ts";

export async function printPingNotes(
  { requests, answers }: Submitted,
  settings: Settings,
  args: Args,
  io: Io,
): Promise<void> {
  const view = { now: io.clock.now(), zone: io.zone };
  const pending = new Map<string, number>();
  for (const [at, { status, next_attempt_at }] of answers.entries())
    if (status === "pending") pending.set(requests[at]?.deliver_to ?? "", next_attempt_at);
  for (const [seat, dueAt] of args.on("quiet") ? [] : pending)
    io.err(`The ping to ${escapeControls(seat)} is due ${dueText(dueAt, view)}.`);

  const context = contextOf(args, io);
  for (const problem of await seatProblems(context, settings, [...pending.keys()]))
    context.warn(`the ping would not reach an agent now: ${problem}`);
  sayWherePingsGo(settings, args, io);
}

/** Warns if pings use the default route, which usually reaches a person and wakes no agent. */
function sayWherePingsGo(settings: Settings, args: Args, io: Io): void {
  const policy = policyFor(settings, REVIVAL_KIND);
  if (policy === null || hasOwnTransport(policy)) return;
  const endpoint = policy.http && endpointFor(policy.http, args.words[0] ?? "");
  const receiver = endpoint ? describeUrl(endpoint) : policy.notify_template?.map(quoted).join(" ");
  if (receiver === undefined || /wake-tmux|outbox wake /.test(receiver)) return;

  const why = `${REVIVAL_KIND} has no route of its own, so the ping will go to the default route: ${receiver}`;
  const config = args.text("config");
  // --add does not change a route. Without it, init prints the lines to merge.
  const add = settings.dispatch.routes.has(REVIVAL_KIND) ? "" : " --add";
  const command = `outbox init --agents${add}${config === undefined ? "" : ` ${quoted(config)}`}`;
  printNotes([{ why, fixes: [inShell("Type it into tmux", command)] }], io);
}
