/**
 * Without a filter by source, Hold places the same hold in every source. This module makes End hold
 * end all these twins. If the holds of a scope differ, each keeps its own button, because one of
 * them may have another reason. The library's holds are no twins, and end only in a selected
 * source.
 */
import type { Source } from "../../app/database/databases.ts";
import { currentHolds, hasScope } from "../../app/operator/holds.ts";
import { isHeldByApplication } from "../../store/holds.ts";
import type { Hold } from "../../store/view.ts";
import type { Overview, ShownFix, ShownProblem } from "../shapes.ts";
import type { Reader } from "./reader.ts";

interface SourceHold extends Hold {
  readonly source: string;
}

export class TwinHolds {
  private readonly reader: Reader;
  private readonly sources: readonly Source[];
  /** Read only once a view has a fix that ends a hold in one of several sources. */
  private holds: Promise<readonly SourceHold[]> | undefined;

  constructor(reader: Reader, sources: readonly Source[]) {
    this.reader = reader;
    this.sources = sources;
  }

  /** Removes the source from a fix that ends a hold with twins. Returns other fixes as they are. */
  async inFix(fix: ShownFix): Promise<ShownFix> {
    const { source, ...terms } = fix.terms;
    const endsHoldInSource =
      fix.verb === "resume" && fix.only !== "circuit" && source !== undefined;
    if (!endsHoldInSource || this.sources.length < 2) return fix;

    const { to: deliverTo = null, kind = null, "ordering-key": orderingKey = null } = terms;
    const all = await (this.holds ??= this.readHolds());
    const now = this.reader.context.clock.now();
    const isSpared = (hold: SourceHold): boolean =>
      isHeldByApplication(hold, now) && hold.source !== this.sources[0]?.name;
    const ended = all.filter(
      (hold) => hasScope(hold, { deliverTo, kind, orderingKey }) && !isSpared(hold),
    );

    const variants = new Set(
      ended.map(({ actor, note, ends_at }) => JSON.stringify([actor, note, ends_at === null])),
    );
    const areTwins = ended.length > 1 && variants.size === 1;
    return areTwins && ended.some((hold) => hold.source === source) ? { ...fix, terms } : fix;
  }

  inFixes(fixes: readonly ShownFix[]): Promise<ShownFix[]> {
    return Promise.all(fixes.map((fix) => this.inFix(fix)));
  }

  /** The fixes of a summary name their source in their labels, so only its members change. */
  inProblems(problems: readonly ShownProblem[]): Promise<ShownProblem[]> {
    return Promise.all(
      problems.map(async (problem) =>
        problem.members === undefined
          ? { ...problem, remedies: await this.inFixes(problem.remedies) }
          : { ...problem, members: await this.inProblems(problem.members) },
      ),
    );
  }

  async inOverview(overview: Overview): Promise<Overview> {
    const destinations = overview.destinations.map(async (row) => ({
      ...row,
      resume: row.resume && (await this.inFix(row.resume)),
    }));
    return {
      ...overview,
      destinations: await Promise.all(destinations),
      troubles: await this.inProblems(overview.troubles),
    };
  }

  private async readHolds(): Promise<readonly SourceHold[]> {
    const { answers } = await this.reader.readAll(this.sources, async ({ store, name }) =>
      (await currentHolds(store)).map((hold) => ({ ...hold, source: name })),
    );
    return answers.flat().filter(({ moving_to }) => moving_to === null);
  }
}
