/** `outbox enqueue`: stores one message or a batch. Prints each id after the commit. */
import { invariant, OutboxError } from "../../core/errors.ts";
import type { Args } from "../args/args.ts";
import { lenientRunnerSettings, lenientSettings } from "../context.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import { requestsOf } from "../args/request.ts";
import { submit, submitNew } from "../../app/enqueue.ts";
import { duration } from "../args/values.ts";

export async function run(args: Args, io: Io): Promise<number> {
  const onDuplicate = args.text("on-duplicate") ?? "keep";
  if (!["keep", "fail", "replace"].includes(onDuplicate))
    throw new OutboxError(
      "usage",
      `--on-duplicate "${onDuplicate}" is unknown`,
      "write keep, fail or replace",
    );
  const mustBeNew = onDuplicate === "fail";
  const windowMs = duration(args, "dedup-window");
  // The runner's settings take longer to load, so a plain enqueue does without them.
  const loaded =
    args.on("now") || windowMs !== undefined ? await lenientRunnerSettings(args, io) : null;
  if ((windowMs ?? 0) > (loaded?.settings.retention.deliveredMs || Infinity))
    warn(
      io,
      "--dedup-window ends early when the message is deleted; raise retention.delivered to match",
    );
  if (loaded !== null && args.on("now")) {
    const context = { args, io, settings: loaded.settings };
    const { requests } = await requestsOf(args, io, loaded.settings);
    const [request] = requests;
    invariant(request !== undefined, "without a batch there is one message");
    const { enqueueNow } = await import("../../app/enqueue_now.ts");
    return enqueueNow({ request, mustBeNew, loaded }, context);
  }
  const { settings } = loaded ?? (await lenientSettings(args, io));
  const context = { args, io, settings };
  const asked = await requestsOf(args, io, settings);
  return mustBeNew ? submitNew(asked, context) : submit(asked.requests, context);
}
