import { OutboxError } from "../../core/errors.js";
import type { CommonTerms } from "../terms.js";
import { type Handle, type inWriteTransaction } from "./sqlite.js";
export interface OpenTerms extends CommonTerms {
    /** Whether the directory may be created too: only at the default path. */
    readonly mayMakeDirectory: boolean;
    /**
     * Whether to check the file system of an existing file, and to restore its WAL mode if that was
     * lost (`run`). The file system of a new file is always checked.
     */
    readonly checkFileSystem: boolean;
    readonly allowNetworkFs: boolean;
    /** Whether to accept a directory in which others could change the messages. */
    readonly allowSharedDir: boolean;
    /**
     * Opens the file for reading. No byte of it changes, not even when it is closed. `missing` must
     * be "refuse". For the one exception, a large file with an older schema, see `prepare`.
     */
    readonly readOnly?: true;
    /** Called after the schema was brought forward, with the name of the copy made before. */
    readonly onCopy?: (copy: string) => void;
    /**
     * Called when code of others, such as a trigger, runs with our statements. Such code may block
     * this thread for ever. A store also calls it for code that appears while the database is open.
     * @param name the name of that code
     * @param longestS more processor time than any statement of ours takes, in seconds
     * @returns a function that is called before each later statement
     */
    readonly onForeignCode?: (name: string, longestS: number) => Promise<() => void>;
    /** The user ID of this process. */
    readonly uid: number;
}
/**
 * Opens an outbox database, or creates it.
 * @param steps the migrations that make the wanted schema; by default, that of this binary
 * @throws OutboxError
 */
export declare function openDatabase(terms: OpenTerms, steps?: readonly string[]): Promise<Handle>;
/**
 * Runs a transaction in a database that may have been open for long. Another program may have
 * changed the schema since, but cannot do so during a transaction. So the transaction first
 * compares the schema version. If that is new, the schema is checked and the transaction starts
 * again.
 */
export declare function checkedTransaction<T>(db: Handle, terms: OpenTerms, transaction: typeof inWriteTransaction, body: () => T): Promise<T>;
/** Opens or creates a file, whatever its tables are, and sets the pragmas. @throws OutboxError */
export declare function openAny(terms: OpenTerms): Promise<Handle>;
/**
 * Checks the place of the file before SQLite reads it or the files beside it.
 * @returns the size of the file in bytes; null if it does not exist and may be created
 * @throws OutboxError
 */
export declare function checkSite(terms: OpenTerms): Promise<number | null>;
export declare function missing(path: string): OutboxError;
/**
 * Opens a database for reading. SQLite needs the `-wal` and `-shm` files of a WAL database even
 * then. If they are missing and cannot be created, no process writes to the database and no log
 * holds commits. Then the file alone is complete, and is opened as immutable.
 */
export declare function openReadOnly(path: string, busyMs: number): Promise<Handle | null>;
/**
 * Opens a second handle, to read while the first one holds the write lock. With `:memory:`, opens
 * an empty database in memory.
 */
export declare function openAside(path: string, busyMs: number): Handle;
/** Bun contains SQLite, except on macOS, where it uses that of the system. */
export declare function sqliteVersion(): string;
/** Opens a database in memory from the bytes of a database file. */
export declare function openBytes(bytes: Uint8Array): Handle;
