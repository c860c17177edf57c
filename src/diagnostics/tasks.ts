/** Reports the background tasks that are failing. Pure. */
import { parseOrText } from "../core/json.ts";
import { type TaskNotice, taskOf } from "../core/tasks.ts";
import { capitalized } from "../core/text.ts";
import { type Problem, problem, shareIn } from "./problems.ts";

/** @param notices their texts by topic */
export function taskProblems(notices: ReadonlyMap<string, string>): Problem[] {
  return Array.from(notices, ([topic, text]) => {
    const { message = text, hint } = Object(parseOrText(text)) as Partial<TaskNotice>;
    const isAdvice = taskOf(topic).task === "retention";
    const failing = problem({
      sort: "task",
      weight: isAdvice ? "kept" : "messages",
      tone: isAdvice ? "waits" : "blocked",
      why: capitalized(message),
      then: `${hint ? `${capitalized(hint)}. ` : ""}Deliveries continue, and the runner tries this again.`,
    });
    return { ...failing, shares: [shareIn(failing)] };
  });
}

/** @param source the name of the source; null if there is only one */
export function unknownRetentionProblem(source: string | null): Problem {
  return problem({
    weight: "kept",
    tone: "waits",
    why: `Workers without the retention option delete nothing${source === null ? "" : ` in ${source}`}`,
    then:
      "A runner has not recorded its retention periods. Upgrade, migrate and then restart it, " +
      "or set retention: {} in your workers if it no longer runs.",
  });
}
