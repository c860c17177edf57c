/** The part of the store for operators and consumers, over PostgreSQL. */
import type { Dispatch, DispatchRef } from "../../core/dispatch.ts";
import { againstCancel, againstPurge, againstRetry, retryAt } from "../objections.ts";
import type { Objection, OperatorOutcome, OperatorTerms } from "../operations.ts";
import type { ForOperators } from "../store.ts";
import { ack, cancel, purge, retry, targetOf } from "./change.ts";
import { hold, resume } from "./change_holds.ts";
import { ChangeByFilter } from "./change_many.ts";
import type { Client } from "./connection/client.ts";
import { seeDeaths } from "./deaths.ts";
import type { Queries } from "./queries.ts";

export function forOperators(client: Client): ForOperators {
  return {
    seeDeaths: () => seeDeaths(client),
    ack: (ref, token) => client.write((db) => ack(db, ref, token)),
    retry: (ref, terms) =>
      changeOne(client, ref, terms, {
        at: (now) => retryAt(now, terms),
        against: againstRetry,
        apply: retry,
      }),
    cancel: (ref, terms) =>
      changeOne(client, ref, terms, {
        at: (now) => ({ ...terms, now }),
        against: againstCancel,
        apply: cancel,
      }),
    purge: (ref, terms) =>
      changeOne(client, ref, terms, {
        at: (now) => ({ ...terms, now }),
        against: againstPurge,
        apply: purge,
      }),
    changeMany: (terms) => new ChangeByFilter(client, terms),
    hold: (scope, terms) => client.write((db) => hold(db, scope, terms)),
    resume: (scope, { actor }) => client.write((db) => resume(db, scope, actor)),
  };
}

interface Verb<Terms> {
  /** Returns the terms at this time of the server. */
  readonly at: (now: number) => Terms;
  readonly against: (row: Dispatch, terms: Terms, isMoving: boolean) => Objection | null;
  readonly apply: (db: Queries, row: Dispatch, terms: Terms) => Promise<void>;
}

function changeOne<Terms>(
  client: Client,
  ref: DispatchRef,
  { dryRun }: OperatorTerms,
  verb: Verb<Terms>,
): Promise<OperatorOutcome> {
  const change = async (db: Queries): Promise<OperatorOutcome> => {
    const target = await targetOf(db, ref, { dryRun });
    if (target === null) return { outcome: "not_found" };
    const { row, isMoving, now } = target;
    const terms = verb.at(now);
    const objection = verb.against(row, terms, isMoving);
    if (objection === null && !dryRun) await verb.apply(db, row, terms);
    return { outcome: objection ?? "changed", row };
  };
  return dryRun ? change(client) : client.write(change);
}
