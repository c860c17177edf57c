/** What a person should know about the PostgreSQL server of an outbox. Pure. */
import { withoutSchema } from "../core/address.ts";
import type { DatabaseView } from "./database_problems.ts";
import { shortDuration } from "../core/duration.ts";
import { inShell, type Remedy } from "./fixes.ts";
import { quoted } from "../core/text.ts";
import { type Trouble, trouble } from "./problems.ts";

export interface ServerHealth {
  readonly isStandby: boolean;
  /** Also true for a standby. */
  readonly isReadOnly: boolean;
  readonly isPooled: boolean;
  /** The default isolation of this role, in small letters. */
  readonly isolation: string;
  /** Whether, by default, a commit of this role is answered before it is on the disk. */
  readonly commitsEarly: boolean;
  /** Whether there are standbys, and a commit waits for none of them. */
  readonly hasAsynchronousStandby: boolean;
  readonly oldSnapshot: OldSnapshot | null;
  readonly advice: Advice;
}

/** The statements that a person can run to look into a trouble, or to end it. */
export interface Advice {
  readonly commitDurably: string;
  readonly readCommitted: string;
  readonly standbys: string;
  readonly primary: string;
  readonly whyReadOnly: string;
  readonly activityOf: (pid: number) => string;
  readonly terminate: (pid: number) => string;
}

/** A transaction for which the server keeps old versions of rows. Each claim steps over them. */
export interface OldSnapshot {
  readonly pid: number;
  readonly role: string;
  /** Empty if the program does not give its name. */
  readonly program: string;
  /** Null if the server does not tell this role. */
  readonly openS: number | null;
}

type Where = Pick<DatabaseView, "path" | "source">;

/** Somebody may have chosen this on purpose, so it is shown and needs no person. */
const NOTE = { weight: "kept", tone: "waits" } as const;

export function serverTroubles(health: ServerHealth, where: Where): readonly Trouble[] {
  const server = serverOf(where);
  const { advice } = health;
  return [
    health.isReadOnly && readOnlyTrouble(health, where),
    health.oldSnapshot !== null && snapshotTrouble(health.oldSnapshot, advice, where),
    health.commitsEarly &&
      trouble({
        ...NOTE,
        why: `A crash may lose messages: ${server} has synchronous_commit off`,
        then: "This concerns programs that enqueue by SQL. Commands turn it on for themselves.",
        remedies: [inPsql("Turn it on", advice.commitDurably, where)],
      }),
    health.hasAsynchronousStandby &&
      trouble({
        ...NOTE,
        why: `A failover may lose messages: ${server} waits for no standby`,
        then: "It waits if synchronous_standby_names names one, and synchronous_commit is on.",
        remedies: [inPsql("See the standbys", advice.standbys, where)],
      }),
    !health.isolation.startsWith("read ") &&
      trouble({
        ...NOTE,
        why: `Programs may have to try again: ${server} uses ${health.isolation.toUpperCase()}`,
        then: "If two enqueue one dedup key by SQL at once, one gets an error and not the first id.",
        remedies: [inPsql("Change it", advice.readCommitted, where)],
      }),
    health.isPooled &&
      trouble({
        ...NOTE,
        why: `Messages may start a quarter second late: ${server} is behind a pooler`,
        then: "Runners are faster with the address of the server itself.",
      }),
  ].filter((each) => each !== false);
}

function readOnlyTrouble({ isStandby, advice }: ServerHealth, where: Where): Trouble {
  return trouble({
    // Runners with another address may well send from the primary of a standby.
    weight: where.source !== null ? "source" : isStandby ? "all" : "stops",
    tone: "lost",
    why: `Nothing can be stored: ${serverOf(where)} is ${isStandby ? "a standby" : "read-only"}`,
    then: isStandby
      ? "What it shows may be out of date. Add its primary to the address, or promote it."
      : "New messages are refused. Stored ones go out as soon as it takes writes.",
    remedies: [
      isStandby
        ? inPsql("Find its primary", advice.primary, where)
        : inPsql("Find out why", advice.whyReadOnly, where),
    ],
  });
}

function snapshotTrouble(
  { pid, role, program, openS }: OldSnapshot,
  advice: Advice,
  where: Where,
): Trouble {
  const who = program === "" ? role : `${program} (${role})`;
  const age = openS === null ? "long" : shortDuration(openS * 1_000);
  return trouble({
    ...NOTE,
    why: `Sending slows down: ${serverOf(where)} keeps an old snapshot for ${who}`,
    then: `Its transaction has been open for ${age}. Sending is fast again when it ends.`,
    remedies: [
      inPsql("See what it does", advice.activityOf(pid), where),
      inPsql("Roll it back", advice.terminate(pid), where),
    ],
  });
}

function serverOf({ source }: Where): string {
  return source === null ? "the server" : `the server of ${source}`;
}

function inPsql(what: string, statement: string, { path }: Where): Remedy {
  return inShell(what, `psql ${quoted(withoutSchema(path))} -c ${quoted(statement)}`);
}
