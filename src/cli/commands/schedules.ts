/** `outbox schedules`: lists the recurring messages, or enqueues one of them now. */
import { defineCommand } from "citty";
import { sourcesToLookAt } from "../../app/database/databases.ts";
import { openSources } from "../../app/database/open.ts";
import { findSchedule, runSchedule } from "../../app/schedules/schedule_run.ts";
import { scheduleStates } from "../../app/schedules/schedules.ts";
import { lenientSettings } from "../../app/database/settings.ts";
import { OutboxError } from "../../core/errors.ts";
import { errorText, jsonLine } from "../../core/format.ts";
import { whenText } from "../../diagnostics/causes.ts";
import { type ScheduleState, scheduleWords } from "../../diagnostics/schedules.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { ENQUEUE_OUTPUT, NETWORK_FS } from "../args/flags.ts";
import { exitCode, OK } from "../exit.ts";
import { printEnqueueHint } from "../screens/enqueue_hint.ts";
import { printAnswers } from "../screens/enqueued.ts";
import { table } from "../screens/text_table.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "schedules",
    group: "Monitoring",
    description: "List recurring messages, or enqueue one now",
    usage: "schedules [run NAME] [flags]",
    details: [
      "Schedules are defined in the settings, and a runner enqueues one message for each occurrence. `outbox help schedules` shows how to add one.",
      "The list shows each schedule's next time, in your local time, and its last result. It includes the schedules of library workers and of runners with other settings.",
      "To pause a schedule, add `paused: true` to it with `outbox config edit`. Remove that line to resume; the times that passed meanwhile are not made up.",
    ],
    subcommands: [
      {
        name: "run",
        argument: "NAME",
        description:
          "Enqueue the schedule's message now and print its ID, even if the schedule is paused. The regular occurrences are not affected",
        flags: ["quiet", "json", "allow-network-fs"],
      },
    ],
    excludes: [["quiet", "json"]],
    examples: [
      { line: "outbox schedules", description: "See when each schedule fires next" },
      {
        line: "outbox schedules run standup",
        description: "Test a schedule by enqueuing its message now",
      },
    ],
    exits: [1, 65, 74, 75, 77, 78],
  },
  args: {
    ACTION: {
      type: "positional",
      description: "run, or nothing to list",
      required: false,
      choices: ["run"],
    },
    NAME: { type: "positional", description: "The schedule to run", required: false },
    ...ENQUEUE_OUTPUT,
    ...NETWORK_FS,
  },
  run: handler((args, io) => (args.words.length === 0 ? list(args, io) : run(args, io))),
});

async function run(args: Args, io: Io): Promise<number> {
  const [, name] = args.words;
  if (name === undefined)
    throw new OutboxError("usage", "schedules run requires NAME", "outbox schedules lists them");
  const found = await findSchedule(contextOf(args, io), name);
  const result = await runSchedule(found);
  const code = await printAnswers(result, { args, io, settings: found.settings });
  if (io.terminal().stderr) await printEnqueueHint(result.answers, found.context, io);
  return code;
}

async function list(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const { settings } = await lenientSettings(context);

  const states: ScheduleState[] = [];
  let code: number = OK;
  for (const source of sourcesToLookAt(context, settings)) {
    const { opened, unopened } = await openSources([source], context);
    const store = opened[0]?.store ?? null;
    const error = unopened[0]?.error;
    // A missing database (error kind `no`) is not a failure: the first runner will create it.
    if (error === undefined || error.kind === "no") {
      await using _ = store && { [Symbol.asyncDispose]: () => store.close() };
      states.push(...(await scheduleStates(context, settings, source, store)));
      continue;
    }
    warn(io, errorText(error));
    code = exitCode(error.kind);
  }

  if (args.on("json")) io.out(states.map((state) => jsonLine(state)).join(""));
  else if (args.on("quiet")) return code;
  else if (states.length > 0) printTable(states, io);
  else if (code === OK) warn(io, "no schedules; to add one, see outbox help schedules");
  return code;
}

const COLUMNS = [
  { title: "NAME" },
  { title: "WHEN", elastic: true },
  { title: "NEXT" },
  { title: "LAST", elastic: true },
  { title: "ID", right: true },
] as const;

function printTable(states: readonly ScheduleState[], io: Io): void {
  const view = { now: io.clock.now(), zone: io.zone };
  const rows = states.map((state) => {
    const { when, next, last, lastRef } = scheduleWords(state, view.now);
    return [state.name, when, next ?? whenText(state.next_at, view), last || "-", lastRef ?? "-"];
  });
  io.out(table(COLUMNS, rows, io.terminal()));

  for (const [note, all] of Map.groupBy(states, (state) => scheduleWords(state, view.now).note))
    if (note !== null) warn(io, `${all.map(({ name }) => name).join(", ")}: ${note}`);
  const unserved = states.filter(({ served }) => !served).map(({ name }) => name);
  if (unserved.length > 0)
    warn(io, `no runner is serving ${unserved.join(", ")}; see outbox status`);
}
