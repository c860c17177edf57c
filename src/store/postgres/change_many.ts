/** Retries, cancels or purges all dispatches that match a filter, oldest first, in batches. */
import { type AuditEntry, manyEntry } from "../audit.ts";
import type { Operable } from "../objections.ts";
import type { Many, ManyTerms, Step } from "../operations.ts";
import {
  against,
  changeAt,
  type ChangeTerms,
  counted,
  needsAudit,
  nextTerms,
  noProgress,
  type Progress,
  stepOf,
  targeted,
} from "../progress.ts";
import { amend, isRecorded, record } from "./audit.ts";
import { forgetDestinations } from "./change_circuits.ts";
import {
  AMONG_SEQS,
  cancelAll,
  lockDispatches,
  putBack,
  remove,
  type Retried,
  seqsOf,
} from "./change_rows.ts";
import type { Client } from "./connection/client.ts";
import type { Queries } from "./queries.ts";
import { whereOf } from "./selection.ts";

/** How many dispatches one transaction changes. Its round trips do not grow with their number. */
const BATCH = 1_000;

export class ChangeByFilter implements Many {
  private readonly client: Client;
  private readonly asked: ManyTerms;
  /** What is known to be committed; null until the candidates have been read. */
  private progress: Progress | null = null;
  /**
   * The batch whose commit got no answer. The audit row tells whether it was written. Retrying its
   * dispatches once more could send them twice.
   */
  private inDoubt: { readonly progress: Progress; readonly entry: AuditEntry } | null = null;

  constructor(client: Client, asked: ManyTerms) {
    this.client = client;
    this.asked = asked;
  }

  async next(): Promise<Step> {
    const before = (this.progress ??= await begin(this.client, this.asked));
    const terms = changeAt(before.startedAt, this.asked);
    this.progress = terms.dryRun
      ? (await decide(this.client, terms, before, await this.client.now())).after
      : await this.client.write((db) => this.changeBatch(db, terms, before));
    this.inDoubt = null;
    return stepOf(terms, this.progress);
  }

  private async changeBatch(db: Queries, terms: ChangeTerms, before: Progress): Promise<Progress> {
    // A commit that is still on its way holds these locks, so the doubt ends here.
    const now = await lockDispatches(db, batchOf(before));
    const { inDoubt } = this;
    if (inDoubt !== null && (await isRecorded(db, inDoubt.progress.auditId, inDoubt.entry)))
      return inDoubt.progress;

    const { after, rows } = await decide(db, terms, before, now);
    if (!needsAudit(before, after)) return after;
    const by = { now, actor: terms.actor, force: terms.change.force === true };
    const entry = manyEntry(terms, after, now);
    if (after.auditId !== null) await amend(db, after.auditId, entry);
    const progress = { ...after, auditId: after.auditId ?? (await record(db, [entry], by)) };
    if (terms.change.verb === "retry") await putBack(db, rows, by, "keep the error");
    else if (terms.change.verb === "cancel") await cancelAll(db, seqsOf(rows), by);
    else {
      await remove(db, seqsOf(rows));
      await forgetDestinations(db, rows);
    }
    this.inDoubt = { progress, entry };
    return progress;
  }
}

/** Reads the candidates once, so that the change ends even if new dispatches keep coming. */
async function begin(db: Queries, asked: ManyTerms): Promise<Progress> {
  const now = await db.now();
  const { where, params } = whereOf(targeted(changeAt(now, asked)));
  const candidates = await db.value<number[] | null>(
    `SELECT json_agg(seq ORDER BY seq) FROM outbox.dispatch_outbox o WHERE ${where}`,
    params,
  );
  return noProgress(candidates ?? [], now);
}

function batchOf({ candidates, seen }: Progress): readonly number[] {
  return candidates.slice(seen, seen + BATCH);
}

type Candidate = Operable & { readonly deliver_to: string; readonly is_moving: boolean };

/** Counts the candidates of the next batch that still match, and returns those to change. */
async function decide(
  db: Queries,
  terms: ChangeTerms,
  before: Progress,
  now: number,
): Promise<{ after: Progress; rows: (Candidate & Retried)[] }> {
  const seqs = batchOf(before);
  const { where, params } = whereOf(targeted(terms));
  // With IS TRUE, the planner cannot use the filter's index and read all matches for each batch.
  const matching = await db.all<Candidate>(
    `SELECT seq, id, deliver_to, status, attempt, next_attempt_at, expires_at,
       moving_hold IS NOT NULL AS is_moving
     FROM outbox.dispatch_outbox o WHERE ${AMONG_SEQS} AND (${where}) IS TRUE ORDER BY seq`,
    { ...params, seqs },
  );
  let after = { ...before, seen: before.seen + seqs.length };
  const rows = [];
  for (const row of matching) {
    const own = nextTerms(terms, after, now);
    const objection = against(terms.change, row, own, row.is_moving);
    after = counted(after, row, objection);
    if (objection !== null) continue;
    if (terms.dryRun) terms.onWouldChange?.(row.deliver_to);
    else rows.push({ ...row, ...own });
  }
  return { after, rows };
}
