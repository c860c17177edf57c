/** Reports the handlers of a library worker that are ignoring their timeout. Pure. */
import { formatDuration } from "../core/duration.ts";
import { count } from "../core/format.ts";
import { parseOrText } from "../core/json.ts";
import { refOf } from "../core/ref.ts";
import type { ExplainContext } from "./explain_context.ts";
import { type Problem, problem, showMessage } from "./problems.ts";

/** Begins the topic of the notice that a worker keeps while it has overdue handlers. */
export const OVERDUE_TOPIC = "overdue handlers ";

/** The text of that notice, as JSON. The message is the one that has been overdue for longest. */
export interface OverdueNotice {
  readonly holder: string;
  /** Epoch seconds. The worker keeps extending it, so the notice lapses if the worker is killed. */
  readonly until: number;
  readonly count: number;
  readonly seq: number;
  readonly kind: string;
  readonly timeout_ms: number;
}

export function overdueProblems(
  texts: Iterable<string>,
  explainContext: ExplainContext,
): Problem[] {
  const notices = Array.from(texts, (text) => Object(parseOrText(text)) as OverdueNotice).filter(
    ({ until, holder }) =>
      until > explainContext.now && explainContext.standingOf(holder) !== "gone",
  );
  const [first] = notices.toSorted((one, other) => one.seq - other.seq);
  if (first === undefined) return [];

  const total = notices.reduce((sum, each) => sum + each.count, 0);
  const which = `Message ${refOf(first.seq, explainContext.naming)} (${first.kind})`;
  return [
    problem({
      weight: "messages",
      why: `${count(total, "handler")} ${total === 1 ? "is" : "are"} still running past the timeout`,
      whatNext:
        `${which} timed out after ${formatDuration(first.timeout_ms)}. ` +
        "It keeps its slot and is not retried until its handler returns or the application " +
        "restarts. Make the handler stop when its signal aborts, or raise the kind's timeout.",
      fixes: [showMessage(first, explainContext)],
      count: total,
    }),
  ];
}
