/** Reports the background tasks that are failing. Pure. */
import { parseOrText } from "../core/json.ts";
import { type TaskNotice, taskOf } from "../core/tasks.ts";
import { type Problem, problem } from "./problems.ts";

/** @param notices their texts by topic */
export function taskProblems(notices: ReadonlyMap<string, string>): Problem[] {
  const sentence = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);
  return Array.from(notices, ([topic, text]) => {
    const { message = text, hint } = Object(parseOrText(text)) as Partial<TaskNotice>;
    const isAdvice = taskOf(topic).task === "retention";
    return problem({
      weight: isAdvice ? "kept" : "messages",
      tone: isAdvice ? "waits" : "blocked",
      why: sentence(message),
      then: `${hint ? `${sentence(hint)}. ` : ""}Deliveries continue, and the runner tries this again.`,
    });
  });
}
