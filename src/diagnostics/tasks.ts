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
      whatNext: `${hint ? `${capitalized(hint)}. ` : ""}Deliveries continue, and the runner tries this again.`,
    });
    return { ...failing, shares: [shareIn(failing)] };
  });
}
