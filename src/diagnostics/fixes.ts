/** Commands that fix a problem: as text to copy, and in parts for programs without a shell. */
import type { Dispatch } from "../core/dispatch.ts";
import { holdOwnerOf } from "../core/hold_owner.ts";
import { alone, commandFor, commandIn, type Naming, refOf } from "../core/ref.ts";
import { copyable, quoted } from "../core/text.ts";

export interface Fix {
  /** What the command does, in the imperative. The dashboard uses it as the button's text. */
  readonly label: string;
  /** The whole command line. */
  readonly command: string;
  /** The operation of outbox. Null if only a person at a shell can do it. */
  readonly verb: "retry" | "cancel" | "resume" | null;
  /**
   * The arguments of the operation: `id`, or filters by flag name. A flag without a value has "".
   */
  readonly params: Readonly<Record<string, string>>;
  /**
   * `runner`: starts or configures a runner. `list`: lists messages. `seen`: marks as seen.
   * `pause`: ends a rate limit pause.
   */
  readonly purpose?: "runner" | "list" | "seen" | "pause" | undefined;
  /** The label that names its object, such as the message's ID, for a page with many buttons. */
  readonly namedLabel?: string;
  /** For a retry of several messages by ID, which `verb` and `params` alone cannot express. */
  readonly ids?: readonly string[];
  /** Set if this `resume` is meant for an application's hold alone, which no command can say. */
  readonly owner?: "application";
  /** The filters of an `ls` command that lists exactly the messages of the problem. */
  readonly filter?: Fix["params"];
}

/** A label, and its form that names the message: `Retry now` and `Retry message 417 now`. */
type Labels = readonly [plain: string, named: (message: string) => string];

/**
 * Returns a fix that retries or cancels one message.
 * @param labels a plain label, if the name of the message can simply follow it
 * @example fixForMessage("Retry", "retry", 417, naming).command === "outbox retry 417"
 */
export function fixForMessage(
  labels: string | Labels,
  verb: "retry" | "cancel",
  seq: number,
  naming: Naming,
  flags: Fix["params"] = {},
): Fix {
  const command = commandFor(verb, seq, naming) + flagsOf(flags);
  const id = refOf(seq, naming);
  const [label, named]: Labels =
    typeof labels === "string" ? [labels, (message) => `${labels} ${message}`] : labels;
  return { label, command, verb, params: { id, ...flags }, namedLabel: named(`message ${id}`) };
}

/**
 * @example
 * byFilter("Resume", "resume", { to: "me" }, naming).command === "outbox resume --to me"
 */
export function byFilter(
  label: string,
  verb: "retry" | "cancel" | "resume",
  params: Fix["params"],
  naming: Naming,
  namedLabel: string = label,
): Fix {
  const command = commandIn(`${verb}${flagsOf(params)}`, verb === "retry" ? naming : alone(naming));
  return { label, command, verb, params, namedLabel };
}

export interface PlacedHold {
  readonly deliver_to: string | null;
  readonly kind: string | null;
  readonly ordering_key: string | null;
  readonly actor: string;
  readonly note: string | null;
  /**
   * The target database, if `outbox move` made this hold. Then `note` is the name of its source.
   */
  readonly moving_to: string | null;
}

/** Returns the fix that ends a hold. For an application's hold, the command needs `--force`. */
export function endHold(hold: PlacedHold, naming: Naming): Fix {
  if (hold.moving_to !== null)
    return inShell("Finish the move", commandIn(`move --into ${quoted(hold.note ?? "")}`, naming));

  const flags = { to: hold.deliver_to, kind: hold.kind, "ordering-key": hold.ordering_key };
  const given = Object.entries(flags).filter((flag): flag is [string, string] => flag[1] !== null);
  const isOfAll = given.length === 0;
  const scope = isOfAll ? { all: "" } : Object.fromEntries(given);
  if (holdOwnerOf(hold.actor) === "operator")
    return byFilter("Resume", "resume", scope, naming, "End hold");

  const label = isOfAll ? "End every hold" : "Resume";
  const forced = byFilter(label, "resume", { ...scope, force: "" }, naming, "End hold");
  return { ...forced, owner: "application" };
}

export function inShell(label: string, command: string, purpose?: Fix["purpose"]): Fix {
  return { label, command, verb: null, params: {}, purpose };
}

/** @example flagsOf({ to: "my seat", all: "" }) === " --to 'my seat' --all" */
export function flagsOf(params: Fix["params"]): string {
  const flags = Object.entries(params).map(([name, value]) => {
    if (value === "") return ` --${name}`;
    // After a blank, a value that begins with `-` would be the next flag.
    return ` --${name}${value.startsWith("-") ? "=" : " "}${quoted(value)}`;
  });
  return flags.join("");
}

/**
 * Returns the flags for a runner of a database. A runner reads the settings even with `--db`, so
 * `--config` is added unless `naming.flags` already has it.
 * @param options `configFlag`: ` --config FILE`, or empty
 */
export function runnerFlags({
  naming,
  configFlag,
}: {
  readonly naming: Naming;
  readonly configFlag: string;
}): string {
  return naming.flags.startsWith(configFlag) ? naming.flags : `${configFlag}${naming.flags}`;
}

/**
 * Returns the flags that limit `ls` or `status` to one database. Without them, both read all
 * sources.
 * @param isOnly whether there is no other source
 */
export function sourceFlags({ source, flags }: Naming, isOnly: boolean): string {
  const name = source ?? (isOnly ? null : "default");
  return `${name === null ? "" : ` --source ${name}`}${flags}`;
}

/** @param isOnly whether there is no other source */
export function markSeen(naming: Naming, isOnly: boolean): Fix {
  return inShell("Mark as seen", `outbox status --seen${sourceFlags(naming, isOnly)}`, "seen");
}

export type Retryable = Pick<Dispatch, "seq" | "expires_at">;

export function hasExpired({ expires_at }: Retryable, now: number): boolean {
  return expires_at !== null && expires_at <= now;
}

/**
 * Returns `--expires-in` only if all of the messages have expired. `retry` refuses an expired
 * message without that flag, but the flag could shorten the life of an unexpired one.
 */
export function expiryFor(messages: readonly Retryable[], now: number): Fix["params"] {
  const isNeeded = messages.length > 0 && messages.every((it) => hasExpired(it, now));
  return isNeeded ? { "expires-in": "1d" } : {};
}

/** Returns the command that sends an ended message again. */
export function sendAgain(
  row: Retryable,
  { now, naming }: { readonly now: number; readonly naming: Naming },
): Fix {
  return fixForMessage("Retry", "retry", row.seq, naming, expiryFor([row], now));
}

/** A hint beside the output of a command. */
export interface Note {
  readonly why: string;
  readonly fixes: readonly Pick<Fix, "label" | "command">[];
}

/** Formats a hint and its first command as one line, like an error. */
export function noteLine({ why, fixes: [first] }: Note): string {
  const parts = [
    why.replace(/\.$/, ""),
    ...(first ? [`${first.label}: ${copyable(first.command)}`] : []),
  ];
  return parts.map((part) => part.slice(0, 1).toLowerCase() + part.slice(1)).join("; ");
}
