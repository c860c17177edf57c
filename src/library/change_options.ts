/** The options of an operator's changes, on either engine. */
import type { Delays } from "./api.ts";
import { boolean, text, time } from "./arguments.ts";
import { duration } from "./options.ts";

export interface OperatorOptions {
  /** Who makes the change, for history and audit; `library` by default. */
  readonly actor?: string | undefined;
  /** Return what would happen, and change nothing. */
  readonly dry_run?: boolean | undefined;
  /**
   * Also change a leased message. A command that is still running is not stopped. A retry by filter
   * then includes superseded messages too.
   */
  readonly force?: boolean | undefined;
}

/** The options of `outbox.retry`. */
export type OutboxRetryOptions = OperatorOptions &
  Delays & {
    readonly expires_at?: number | Date;
    /** Reschedules for this time. */
    readonly not_before?: number | Date;
  };

/** @internal */
export const DEFAULT_ACTOR = "library";

/** @internal */
export const OPERATOR_OPTIONS = { actor: text, dry_run: boolean, force: boolean };

/** @internal */
export const RETRY_OPTIONS = {
  ...OPERATOR_OPTIONS,
  expires_at: time,
  not_before: time,
  delay: duration(),
  expires_in: duration(1),
};
