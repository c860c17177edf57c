/** `outbox schedules`: lists the recurring messages with their next time and last result. */
import { defineCommand } from "citty";
import { sourcesToLookAt } from "../../app/databases.ts";
import { openSources } from "../../app/open.ts";
import { scheduleStates } from "../../app/schedules.ts";
import { lenientSettings } from "../../app/settings.ts";
import { errorText, jsonLine } from "../../core/format.ts";
import { whenText } from "../../diagnostics/causes.ts";
import { type ScheduleState, scheduleWords } from "../../diagnostics/schedules.ts";
import type { Args } from "../args/args.ts";
import { type Arguments, handler } from "../args/command.ts";
import { contextOf } from "../args/context.ts";
import { JSON_FLAG } from "../args/flags.ts";
import { exitCode, OK } from "../exit.ts";
import { table } from "../screens/text_table.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";

export default defineCommand<Arguments>({
  meta: {
    name: "schedules",
    group: "Monitoring",
    description: "List recurring messages with their next time and last result",
    usage: "schedules [--json]",
    details: [
      "Schedules are defined in the settings, and a runner enqueues one message for each occurrence. `outbox help schedules` shows how to add one.",
      "The list also has the schedules that library workers and runners with other settings are serving. Times are local.",
    ],
    examples: [{ line: "outbox schedules", description: "See when each schedule fires next" }],
    exits: [65, 74, 75, 77, 78],
  },
  args: JSON_FLAG,
  run: handler(run),
});

async function run(args: Args, io: Io): Promise<number> {
  const context = contextOf(args, io);
  const { settings } = await lenientSettings(context);
  const states: ScheduleState[] = [];
  let code: number = OK;
  for (const source of sourcesToLookAt(context, settings)) {
    const { opened, unopened } = await openSources([source], context);
    const [store = null, error] = [opened[0]?.store, unopened[0]?.error];
    // The first runner creates a missing database.
    if (error === undefined || error.kind === "no") {
      await using _ = store && { [Symbol.asyncDispose]: () => store.close() };
      states.push(...(await scheduleStates(context, settings, source, store)));
      continue;
    }
    warn(io, errorText(error));
    code = exitCode(error.kind);
  }
  if (args.on("json")) io.out(states.map((state) => jsonLine(state)).join(""));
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
    const { when, last } = scheduleWords(state, view.now);
    const next = state.due_at === null ? whenText(state.next_at, view) : "due now";
    return [state.name, when, next, last || "-", state.last_ref ?? "-"];
  });
  io.out(table(COLUMNS, rows, io.terminal()));
  const unserved = states.filter(({ served }) => !served).map(({ name }) => name);
  if (unserved.length > 0)
    warn(io, `no runner is serving ${unserved.join(", ")}; see outbox status`);
}
