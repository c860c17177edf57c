/** `outbox retry`: sends waiting, dead or expired messages again, at once or spread over time. */
import type { Args } from "../args/args.ts";
import { type Change, changeMessages } from "../screens/change.ts";
import type { Io } from "../terminal/io.ts";
import { duration, rate } from "../args/values.ts";

export function run(args: Args, io: Io): Promise<number> {
  return changeMessages(args, io, changeOf(args));
}

export function changeOf(args: Args): Change {
  const expiresInMs = duration(args, "expires-in");
  const expiresInS = expiresInMs === undefined ? null : expiresInMs / 1_000;
  const gapS = rate(args, "rate") ?? 0;
  const force = args.on("force");
  return {
    verb: "retry",
    participle: "put back",
    wrongStatus: "only messages that wait, died or expired can be sent again",
    gapS,
    one: (store, ref, terms, before) =>
      store.retry(ref, { ...terms, dueInS: before * gapS, expiresInS, force }),
    many: { verb: "retry", gapS, expiresInS, force },
  };
}
