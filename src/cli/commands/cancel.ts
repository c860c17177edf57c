/** `outbox cancel`: ends messages that wait, or whose runner vanished. They are `expired` then. */
import type { Args } from "../args/args.ts";
import { type Change, changeMessages } from "../screens/change.ts";
import type { Io } from "../terminal/io.ts";

export function run(args: Args, io: Io): Promise<number> {
  return changeMessages(args, io, changeOf(args));
}

export function changeOf(args?: Args): Change {
  const force = args?.on("force") ?? false;
  return {
    verb: "cancel",
    participle: "cancelled",
    wrongStatus: "only messages that wait can be cancelled",
    gapS: 0,
    one: (store, ref, terms) => store.cancel(ref, { ...terms, force }),
    many: { verb: "cancel", force },
  };
}
