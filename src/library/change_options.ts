/** The options of an operator's changes, on either engine. */
import { boolean, text } from "./arguments.ts";

export interface OperatorOptions {
  /** Who makes the change, for history and audit; `library` by default. */
  readonly actor?: string | undefined;
  /** Return what would happen, and change nothing. */
  readonly dry_run?: boolean | undefined;
  /** Also change a leased message. A command that is still running is not stopped. */
  readonly force?: boolean | undefined;
}

export interface RetryOptions extends OperatorOptions {
  /** When the message is due again, epoch seconds; at once by default. */
  readonly not_before?: number | undefined;
  /** A new expiry, epoch seconds. By default the old one stays, and must not have passed. */
  readonly expires_at?: number | undefined;
}

export const OPERATOR_OPTIONS = { actor: text, dry_run: boolean, force: boolean };
