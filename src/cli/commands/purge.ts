/** `outbox purge`: deletes messages and their history; an audit entry stays. */
import type { Args } from "../args/args.ts";
import { type Change, changeMessages } from "../screens/change.ts";
import type { Io } from "../terminal/io.ts";

export function run(args: Args, io: Io): Promise<number> {
  return changeMessages(args, io, changeOf(args));
}

export function changeOf(args: Args): Change {
  const force = args.on("force");
  return {
    verb: "purge",
    participle: "purged",
    wrongStatus: "it cannot be purged",
    gapS: 0,
    one: (store, ref, terms) => store.purge(ref, { ...terms, force }),
    many: { verb: "purge", force },
  };
}
