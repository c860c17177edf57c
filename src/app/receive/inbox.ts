/** Lets a consumer find the database of a message, and process the message only once. */
import type { Standing } from "../../core/clock.ts";
import type { MessageRef } from "../../core/dispatch.ts";
import { OutboxError } from "../../core/errors.ts";
import { relative } from "../../core/format.ts";
import { commandIn } from "../../core/ref.ts";
import { isConnectionUrl } from "../../core/text.ts";
import { ownHolder, parseHolder, standingOf } from "../../platform/host.ts";
import { readSettings } from "../../settings/load.ts";
import type { Begun, Inbox } from "../../store/inbox.ts";
import { openInbox } from "../../store/open.ts";
import type { Context } from "../context.ts";
import {
  databaseOf,
  type NamedDatabase,
  namedDatabase,
  namingByPath,
} from "../database/databases.ts";
import { openOptions } from "../database/open.ts";
import { lenientSettings } from "../database/settings.ts";

export interface NamedMessage {
  readonly ref: MessageRef;
  readonly source: string | null;
  /** The ID as the user wrote it. */
  readonly name: string;
}

/** A consumer's claim on a message. The database stays closed until the outcome is recorded. */
export interface ConsumerClaim {
  readonly path: string;
  complete(): ReturnType<Inbox["complete"]>;
  abandon(): ReturnType<Inbox["abandon"]>;
}

/**
 * Claims a message for a consumer. Returns null if the consumer has already processed it.
 * @throws OutboxError `no` for an unknown message, `busy` while another process has the claim
 */
export async function beginWork(
  context: Context,
  { ref, source, name }: NamedMessage,
  consumer: string,
): Promise<ConsumerClaim | null> {
  const database = await findDatabase(context, source);
  const withInbox = async <T>(work: (inbox: Inbox) => Promise<T>): Promise<T> => {
    const inbox = await openInbox(openOptions(database, context), context);
    return work(inbox).finally(() => inbox.close());
  };

  const begun = await withInbox(async (inbox) => {
    // The error needs the standing of the other process, but only the inbox knows its boot.
    let standing: Standing = "alive";
    const answer = await inbox.begin(consumer, ref, {
      holder: ownHolder(),
      standing: (holder, boot) => (standing = standingOf(holder, boot)),
    });
    if (answer?.outcome === "held")
      throw busyError({ ...answer, standing }, { name, consumer }, await inbox.now());
    return answer;
  });

  if (begun === null)
    throw new OutboxError(
      "no",
      `message ${name} not found in ${database.path}`,
      `see ${commandIn("ls", database.naming)}`,
    );
  if (begun.outcome === "duplicate") return null;

  return {
    path: database.path,
    complete: () => withInbox((inbox) => inbox.complete(begun.claim)),
    abandon: () => withInbox((inbox) => inbox.abandon(begun.claim)),
  };
}

/** Returns the error for a message on which another process works. */
function busyError(
  begun: Begun & { readonly outcome: "held"; readonly standing: Standing },
  { name, consumer }: { readonly name: string; readonly consumer: string },
  now: number,
): OutboxError {
  const holder = parseHolder(begun.holder);
  const who = holder === null ? begun.holder : `process ${holder.pid} on ${holder.host}`;
  const since = relative(begun.begun_at, now);
  return new OutboxError(
    "busy",
    `consumer ${consumer} is already processing message ${name} (${who}, started ${since})`,
    begun.standing === "unknown"
      ? "try again later; that process cannot be checked from here, so its claim lasts a day"
      : "try again later",
  );
}

/**
 * Finds the database of a command that needs nothing else from the settings. If a flag or variable
 * names the database, the settings file is read only for the password of a server. So a runner's
 * command can acknowledge its message even if that file is broken.
 * @param idSource the source that an ID names
 */
export async function findDatabase(
  context: Context,
  idSource: string | null,
): Promise<NamedDatabase> {
  const path = idSource === null ? namedDatabase(context) : null;
  if (path !== null && isConnectionUrl(path)) {
    const { settings } = await readSettings(context);
    return { ...databaseOf(context, settings), naming: namingByPath(path) };
  }
  if (path !== null) {
    const naming = namingByPath(path, context.allowSharedDir);
    return { path, isDefault: false, password: null, naming };
  }

  const { settings } = await lenientSettings(context, [idSource]);
  return databaseOf(context, settings, idSource);
}
