/**
 * Reloads the settings of a runner when their file changes. A valid file is used at once. From an
 * invalid file, only the databases are used. Commands that enqueue use them too, and the runner
 * must send what is stored there.
 */
import { statSync } from "node:fs";
import type { Clock } from "../../core/clock.ts";
import { OutboxError } from "../../core/errors.ts";
import { namedFile, SYSTEM_FILE, userFile } from "../../settings/file.ts";
import type {
  SettingsLookup,
  Loaded,
  SettingsReadResult,
  Settings,
} from "../../settings/settings.ts";

export interface ReloaderDeps {
  readonly clock: Clock;
  readonly load: () => Promise<SettingsReadResult>;
  /**
   * The path of the settings file before links are followed, or the path where one may appear.
   * Changes there count too.
   */
  readonly candidate: string;
  /** Whether the file has changed since the first settings were read. */
  readonly isStale: () => boolean;
  /** Applies new settings. If it throws, the old settings stay in force. */
  readonly onChange: (loaded: Loaded) => void;
  readonly log: (level: "info" | "error", text: string) => void;
}

/**
 * The order in which settings files are searched. If the file of a runner disappears, the runner
 * keeps its settings. It does not change to a file that comes later in this order.
 */
const RANK: Readonly<Record<Loaded["origin"], number>> = {
  "--config": 0,
  OUTBOX_CONFIG: 0,
  user: 1,
  system: 2,
  "built-in": 3,
};

/**
 * An invalid file is read again after this time. An editor may remove or empty the file before it
 * writes the new text.
 */
const SECOND_LOOK_MS = 1_000;

export class SettingsReloader {
  private readonly deps: ReloaderDeps;
  /** The settings in force. */
  private loaded: Loaded;
  /** The value of `currentSignature` when the files were last read. */
  private signature: string;
  private isReading = false;
  /** Whether `reload` was called while the file was read. */
  private mustReadAgain = false;
  /** Resolves when the file was read once: its settings are in force, or it is invalid. */
  private firstLook: Promise<void> = Promise.resolve();
  /** The error that was logged for the current file. Empty if the file is valid. */
  private complaint = "";

  constructor(first: Loaded, deps: ReloaderDeps) {
    this.deps = deps;
    this.loaded = first;
    this.signature = this.currentSignature();
    if (deps.isStale()) this.signature = "";
  }

  reloadIfChanged(): void {
    if (!this.isReading && this.currentSignature() !== this.signature) this.reload();
  }

  /**
   * Waits until a change of the file is in force. Somebody who corrects the settings and sends a
   * message again must not see the old command. Does not wait for an invalid file.
   */
  async refresh(): Promise<void> {
    this.reloadIfChanged();
    await this.firstLook;
  }

  /** Reads the file even if it has not changed. */
  reload(): void {
    this.mustReadAgain = this.isReading;
    if (this.isReading) return;

    this.isReading = true;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.firstLook = promise;
    void this.read(resolve).finally(() => {
      resolve();
      this.isReading = false;
      if (this.mustReadAgain) this.reload();
    });
  }

  /** @param onInvalid called when the file is invalid, before it is read a second time */
  private async read(onInvalid: () => void): Promise<void> {
    let fresh = await this.load();
    if (fresh.wrong !== null) {
      onInvalid();
      await this.deps.clock.sleep(SECOND_LOOK_MS);
      fresh = await this.load();
    }

    // The file changed while it was read. The next check reads it again.
    if (this.currentSignature() !== this.signature) return;

    const { loaded } = this;
    const now =
      fresh.wrong === null
        ? fresh
        : { ...loaded, settings: withDatabasesOf(fresh, loaded.settings) };
    let wrong: unknown = fresh.wrong;
    try {
      this.deps.onChange(now);
      this.loaded = now;
    } catch (error) {
      wrong ??= error;
    }

    if (now.file !== loaded.file) this.signature = this.currentSignature();
    if (wrong !== null) return this.complain(wrong);
    this.complaint = "";
    this.deps.log("info", `settings reloaded${now.file === null ? "" : ` from ${now.file}`}`);
  }

  private async load(): Promise<SettingsReadResult> {
    // The signature is taken before the file is read, so that a change in between is noticed.
    this.signature = this.currentSignature();
    const fresh = await this.deps.load();
    if (fresh.skipped)
      return { ...fresh, wrong: new OutboxError("settings", fresh.skipped.error.message, "") };

    const { file, origin } = this.loaded;
    if (fresh.wrong !== null || file === null || RANK[fresh.origin] <= RANK[origin]) return fresh;
    const hint = "restore it, or restart the runner to continue without it";
    const wrong = new OutboxError("settings", `settings file ${file} no longer exists`, hint);
    return { ...fresh, wrong, knowsSources: false };
  }

  /** Logs an error, but not the same one twice in a row. */
  private complain(error: unknown): void {
    const isExpected = error instanceof OutboxError;
    const text = isExpected
      ? [error.message, error.hint].filter(Boolean).join("; ")
      : String(error);
    if (text !== this.complaint) this.deps.log("error", `${text}; keeping the previous settings`);
    this.complaint = text;
  }

  /** Returns a text that changes when one of the files is created, edited, replaced or removed. */
  private currentSignature(): string {
    const { candidate } = this.deps;
    const { file } = this.loaded;
    if (file === null || file === candidate) return signatureOf(candidate);
    return `${signatureOf(candidate)} ${signatureOf(file)}`;
  }
}

/**
 * Returns the old settings with the databases of the new file, as far as that file names them
 * clearly.
 */
function withDatabasesOf(fresh: SettingsReadResult, before: Settings): Settings {
  const { database, databaseIsDefault } = fresh.knowsDatabase ? fresh.settings : before;
  const others = fresh.knowsSources ? [] : before.sources;
  const sources = new Map([...others, ...fresh.settings.sources]).set("default", database);
  return { ...before, database, databaseIsDefault, sources };
}

/** Returns a function that says whether a settings file has changed since this call. */
export function changesFromNow(choice: SettingsLookup): () => boolean {
  const files = [namedFile(choice)?.path ?? userFile(choice.env), SYSTEM_FILE];
  const before = files.map(signatureOf);
  return () => files.some((file, at) => signatureOf(file) !== before[at]);
}

function signatureOf(file: string): string {
  try {
    const stat = statSync(file, { throwIfNoEntry: false });
    if (stat === undefined) return "missing";
    return `${stat.ino} ${stat.size} ${stat.mtimeMs} ${stat.ctimeMs}`;
  } catch {
    return "out of reach";
  }
}
