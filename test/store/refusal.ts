/** Assertions on storage errors that do not depend on their exact wording. */
import { OutboxError, type ErrorKind } from "../../src/core/errors.ts";

/** Returns "KIND: MESSAGE; HINT" for the error that `attempt` throws, or "accepted". */
export async function refusal(attempt: () => unknown): Promise<string> {
  try {
    await attempt();
  } catch (error) {
    if (error instanceof OutboxError) return `${error.kind}: ${error.message}; ${error.hint}`;
    throw error;
  }
  return "accepted";
}

/** Matches a `refusal` of this kind that mentions all the facts, in order. */
export function errorWith(kind: ErrorKind, ...facts: readonly string[]): RegExp {
  return new RegExp(`^${kind}: .*${facts.map((fact) => RegExp.escape(fact)).join(".*")}`);
}
