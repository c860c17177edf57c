/** Turns the flags that all commands share into the context of an operation. */
import type { Context } from "../../app/context.ts";
import { givenDatabase } from "../../app/database/databases.ts";
import { parseConnectionUrl, resolveFiles } from "../../core/connection_url.ts";
import { OutboxError } from "../../core/errors.ts";
import { isConnectionUrl, splitPassword } from "../../core/text.ts";
import type { Io } from "../terminal/io.ts";
import { warn } from "../terminal/output.ts";
import type { Args } from "./args.ts";

/** A command that accepts several `--source` flags passes the one to use. */
export function contextOf(
  args: Pick<Args, "text" | "on" | "takes">,
  io: Io,
  { source }: Pick<Context, "source"> = { source: args.text("source") },
): Context {
  // Commands that outbox starts inherit the flag as a variable.
  const env = args.on("allow-shared-dir") ? { ...io.env, OUTBOX_ALLOW_SHARED_DIR: "1" } : io.env;
  const isOn = (flag: string): boolean => args.takes(flag) && args.on(flag);
  return {
    env,
    cwd: io.cwd,
    uid: io.uid,
    clock: io.clock,
    entropy: io.entropy,
    zone: io.zone,
    isInterrupted: () => io.isInterrupted?.() ?? false,
    config: args.text("config"),
    db: args.text("db"),
    source,
    allowSharedDir: allowsSharedDir(env["OUTBOX_ALLOW_SHARED_DIR"]),
    allowNetworkFs: isOn("allow-network-fs"),
    isReadOnly: isOn("dry-run") || isOn("read-only"),
    actor: `uid ${io.uid}`,
    warn: (text) => warn(io, text),
    inform: (text) => {
      if (io.terminal().stderr) warn(io, text);
    },
  };
}

function allowsSharedDir(value: string | undefined): boolean {
  if (value === undefined || /^(?:0|false|no|off|)$/i.test(value)) return false;
  if (/^(?:1|true|yes|on)$/i.test(value)) return true;
  throw new OutboxError("usage", "OUTBOX_ALLOW_SHARED_DIR is not a boolean", "set it to 1 or 0");
}

/**
 * Checks a connection URL in `--db` or `OUTBOX_DB`, before any output can quote it.
 * @throws OutboxError `usage`
 */
export function checkDatabaseUrl(args: Args, io: Io): void {
  checkGivenUrl(contextOf(args, io, {}));
}

/** Like `checkDatabaseUrl`, for a context that differs from the command line. */
export function checkGivenUrl(context: Context): void {
  const given = givenDatabase(context);
  if (given === null || !isConnectionUrl(given.text)) return;
  const { from, text } = given;
  if (from === "--db" && splitPassword(text).password !== null)
    throw new OutboxError(
      "usage",
      "--db contains a password, which other users can see with ps",
      "use ~/.pgpass or PGPASSWORD, or put the connection URL in the settings file or OUTBOX_DB",
    );

  try {
    parseConnectionUrl(resolveFiles(text, (path) => `${context.cwd}/${path}`));
  } catch (error) {
    if (!(error instanceof OutboxError)) throw error;
    throw new OutboxError(error.kind, `${from}: ${error.message}`, error.hint);
  }
}
