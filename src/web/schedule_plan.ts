/** "Run now" for a schedule: what its dialog shows, and the change that follows. */
import type { Context } from "../app/context.ts";
import { enqueueWarnings } from "../app/enqueue/enqueue.ts";
import { findSchedule, type FoundSchedule, runSchedule } from "../app/schedules/schedule_run.ts";
import { createInspector } from "../app/status/surroundings.ts";
import { OutboxError } from "../core/errors.ts";
import { commandIn, refOf } from "../core/ref.ts";
import { capitalized, copyable, escapeControls } from "../core/text.ts";
import { runnerFlags } from "../diagnostics/fixes.ts";
import type { ChangeReport, Preview } from "./change_shapes.ts";

export function runPreview(
  { source: { naming }, schedule: { name, request } }: FoundSchedule,
  context: Context,
): Omit<Preview, "isReadOnly" | "plan"> {
  const flags = runnerFlags({ ...createInspector(context).view, naming });
  return {
    title: `Schedule ${name} will run now`,
    what: "Its message is enqueued once. Its regular times, and a pause, stay as they are.",
    count: 1,
    destinations: [{ to: escapeControls(request.deliver_to), count: 1 }],
    moreDestinations: 0,
    refused: 0,
    sentEarly: 0,
    notes: [],
    command: copyable(commandIn(`schedules run ${name}`, { ...naming, flags })),
    isFinal: false,
  };
}

/** @throws OutboxError `no` if the settings no longer describe what the dialog showed */
export async function runShown(shown: FoundSchedule, context: Context): Promise<ChangeReport> {
  const { name } = shown.schedule;
  const found = await findSchedule(context, name);
  if (!Bun.deepEquals([found.schedule, found.source], [shown.schedule, shown.source]))
    throw new OutboxError("no", "no changes made: the preview is out of date", "try again");

  const run = await runSchedule(found);
  const [id] = run.answers.map(({ seq }) => refOf(seq, found.source.naming));
  const warnings = [...enqueueWarnings(run, found.settings, false)].map(capitalized);
  const says = [`Schedule ${name} enqueued a message`, ...warnings.map(escapeControls)];
  return { isDone: true, says, id };
}
