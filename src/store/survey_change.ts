/** Counts what a change by filter would do. A dry run decides row by row; this decides by groups. */
import type { ManyTerms } from "./operations.ts";
import { against, changeAt, nextTerms, noProgress, targeted } from "./progress.ts";
import type { Foreseen } from "./survey.ts";
import { filterOf, type Part, partOf, statusesOf, type Tables } from "./survey_tables.ts";
import type { Selection } from "./view.ts";

/** Dispatches to one destination that are alike in all that an objection depends on. */
interface Group {
  readonly deliver_to: string;
  readonly n: number;
  /** A sum of `LIVE`, `LATE` and `MOVING`. */
  readonly traits: number;
}
const [LIVE, LATE, MOVING] = [1, 2, 4];

export async function foresee(
  tables: Tables,
  asked: Pick<ManyTerms, "selection" | "change">,
): Promise<Foreseen> {
  const now = await tables.now();
  const terms = changeAt(now, { ...asked, actor: "", dryRun: true });
  const selection = targeted(terms);
  const start = noProgress([], now);
  const own = nextTerms(terms, start, now);
  const refused = { ...start.refused };
  const changed = new Map<string, number>();
  for (const status of statusesOf(selection)) {
    const part = partOf(tables, status, selection);
    for (const { deliver_to, n, traits } of await groupsOf(tables, part, selection, now)) {
      const has = (trait: number): boolean => (traits & trait) !== 0;
      const times = {
        next_attempt_at: has(LIVE) ? Infinity : now,
        expires_at: has(LATE) ? now : null,
      };
      const typical = { seq: 0, id: "", attempt: 0, status, ...times };
      const objection = against(terms.change, typical, own, has(MOVING));
      if (objection === null) changed.set(deliver_to, (changed.get(deliver_to) ?? 0) + n);
      else refused[objection] += n;
    }
  }
  return { changed, refused };
}

function groupsOf(tables: Tables, part: Part, selection: Selection, now: number): Promise<Group[]> {
  const { where, params } = filterOf(tables, selection);
  const isLive = part.status === "delivering" ? `next_attempt_at > CAST($now AS float8)` : "FALSE";
  return tables.all(
    `SELECT (SELECT deliver_to FROM ${tables.by(null)} WHERE seq = example) AS deliver_to, n, traits
     FROM (
       SELECT max(seq) AS example, count(*) AS n,
         CASE WHEN ${isLive} THEN ${LIVE} ELSE 0 END
           + CASE WHEN expires_at <= CAST($now AS float8) THEN ${LATE} ELSE 0 END
           + CASE WHEN seq IN (${tables.moving}) THEN ${MOVING} ELSE 0 END AS traits
       FROM ${part.from} AND ${where}
       GROUP BY ${tables.destination}, traits) alike`,
    { ...params, ...part.params, now },
  );
}
