/** Reads and replaces the user's crontab with the `crontab` program. */
import { OutboxError } from "../../core/errors.ts";
import { mayLackFullDiskAccess } from "../../platform/macos.ts";
import { find } from "./look_up.ts";

type Env = Readonly<Record<string, string | undefined>>;

/** What Vixie cron and its descendants, and BusyBox, print for a user without a crontab. */
const NO_CRONTAB = /^(?:crontab: )?(?:no crontab for |can't open '[^'/]*': No such file)/im;

/**
 * Returns an empty buffer if the user has no crontab.
 * @throws OutboxError `io` for any other failure, which must not be mistaken for an empty crontab
 */
export function readCrontab(env: Env): Buffer {
  const result = run("-l", "ignore", env);
  if (result.success) return result.stdout;
  if (result.stdout.length === 0 && NO_CRONTAB.test(result.stderr.toString())) return result.stdout;
  throw failure("cannot read your crontab, so it was not changed", "-l", result);
}

export function writeCrontab(table: Uint8Array, env: Env): void {
  const result = run("-", table, env);
  if (!result.success) throw failure("cannot update your crontab", "-", result);
}

function run(option: string, stdin: Uint8Array | "ignore", env: Env): Bun.ReadableSyncSubprocess {
  const found = find("crontab", env);
  if (found.kind !== "found")
    throw new OutboxError("io", found.reason, "install cron, or use outbox service systemd");
  return Bun.spawnSync([found.path, option], {
    // Debian's crontab lists its own header if CRONTAB_NOHEADER is "no".
    env: { ...env, LC_ALL: "C", CRONTAB_NOHEADER: undefined },
    stdin,
  });
}

function failure(what: string, option: string, result: Bun.ReadableSyncSubprocess): OutboxError {
  const said = result.stderr.toString().trim().replaceAll("\n", "; ");
  const reason =
    said || `crontab ${option} ended with ${result.signalCode ?? `code ${result.exitCode}`}`;
  const hint = mayLackFullDiskAccess(said)
    ? "give your terminal Full Disk Access in System Settings > Privacy & Security, then try again"
    : "check that crontab -e works, then try again";
  return new OutboxError("io", `${what}: ${reason}`, hint);
}
