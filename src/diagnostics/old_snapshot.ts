/** Says who keeps a PostgreSQL server from vacuuming, and what helps in each case. Pure. */
import { shortDuration } from "../core/duration.ts";
import { quoted } from "../core/text.ts";

/** Something for which the server keeps old versions of rows. */
export type OldSnapshot =
  | Session
  | { readonly is: "standby"; readonly name: string }
  | { readonly is: "unused slot"; readonly name: string }
  | {
      readonly is: "prepared";
      readonly name: string;
      readonly database: string;
      readonly openS: number;
    };

interface Session {
  readonly is: "session";
  readonly pid: number;
  readonly role: string;
  /** The name of its program; empty if that gives none. */
  readonly name: string;
  /** Null if this is the database of the outbox. */
  readonly database: string | null;
  /** Null if the server hides it from this role. */
  readonly openS: number | null;
}

/** The statements that a person can run to look into an old snapshot, or to end it. */
export interface SnapshotAdvice {
  readonly activityOf: (pid: number) => string;
  readonly terminate: (pid: number) => string;
  readonly standbys: string;
  readonly prepared: string;
  readonly dropSlot: (name: string) => string;
}

interface Explained {
  readonly holder: string;
  readonly advice: string;
  readonly steps: readonly (readonly [label: string, statement: string])[];
}

export function explainSnapshot(old: OldSnapshot, sql: SnapshotAdvice): Explained {
  switch (old.is) {
    case "session":
      return explainSession(old, sql);
    case "standby":
      return {
        holder: old.name === "" ? "a standby" : `standby ${old.name}`,
        advice: "End the long query on the standby, or turn off hot_standby_feedback there.",
        steps: [["Find the standby", sql.standbys]],
      };
    case "unused slot":
      return {
        holder: `replication slot ${old.name}`,
        advice: "Start the standby that uses the slot. If it is gone for good, drop the slot.",
        steps: [["Drop the slot", sql.dropSlot(old.name)]],
      };
    case "prepared":
      // Only its transaction manager knows which way it must end, so no step ends it.
      return {
        holder: `prepared transaction ${quoted(old.name)} in database ${old.database}`,
        advice:
          `It has been waiting for ${shortDuration(old.openS * 1_000)}. Its owner must run ` +
          "COMMIT PREPARED or ROLLBACK PREPARED in that database.",
        steps: [["List prepared transactions", sql.prepared]],
      };
    default:
      return old satisfies never;
  }
}

function explainSession(
  { pid, role, name, database, openS }: Session,
  sql: SnapshotAdvice,
): Explained {
  const who = name === "" ? role : `${name} (${role})`;
  const age = openS === null ? "a long time" : shortDuration(openS * 1_000);
  return {
    holder: database === null ? who : `${who}, which has written in database ${database}`,
    advice: `The transaction has been open for ${age}.`,
    steps: [
      ["Inspect the session", sql.activityOf(pid)],
      ["Terminate the session", sql.terminate(pid)],
    ],
  };
}
