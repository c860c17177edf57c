/** Reports the series that have failed for too long (core/series.ts). Pure. */
import type { FailingSeriesList } from "../core/series.ts";
import { failingText, NO_DEAD_LETTER } from "../core/series_reports.ts";
import { capitalized } from "../core/text.ts";
import type { View } from "./causes.ts";
import { type Problem, problem, showMessage } from "./problems.ts";

/** Returns one problem for each series, or one for all if there are more than a few. */
export function seriesProblems({ count, longest }: FailingSeriesList, view: View): Problem[] {
  const isMany = count > longest.length;
  const others = isMany ? `, and ${count - 1} more schedules or jobs keep failing` : "";
  return (isMany ? longest.slice(0, 1) : longest).map((series) =>
    problem({
      weight: "messages",
      why: capitalized(failingText(series)) + others,
      errorOrNote: series.message.last_error,
      whatNext: NO_DEAD_LETTER,
      fixes: [showMessage(series.message, view)],
    }),
  );
}
