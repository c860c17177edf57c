/** The error for a settings file that cannot be read, with the parts that `status` shows. */
import { OutboxError, type ErrorKind } from "../core/errors.ts";

interface SettingsFileErrorOptions extends ErrorOptions {
  /** What is wrong in the text of the file, and on which line. */
  readonly mistake?: Readonly<{ message: string; line: number; file?: string; text?: string }>;
  /** The shell command that fixes the permissions of the file. */
  readonly command?: string | undefined;
}

export class SettingsFileError extends OutboxError {
  readonly mistake: SettingsFileErrorOptions["mistake"];

  constructor(kind: ErrorKind, message: string, hint: string, options: SettingsFileErrorOptions) {
    const { command } = options;
    const fix = command === undefined ? undefined : { label: "Fix permissions", command };
    super(kind, message, hint, { ...options, fix });
    this.mistake = options.mistake;
  }
}
