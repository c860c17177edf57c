/** Gives the problems of `status` what a page has and a terminal lacks: links and buttons. */
import type { Source } from "../../app/database/databases.ts";
import { shownError } from "../../app/messages/secrets.ts";
import type { Content, StatusReport } from "../../app/status/status.ts";
import { copyable, escapeControls } from "../../core/text.ts";
import { byFilter, type Fix } from "../../diagnostics/fixes.ts";
import { type Problem, problemKey } from "../../diagnostics/problems.ts";
import type * as Shape from "../shapes.ts";
import { looksOf } from "./links.ts";
import type { Reader } from "./reader.ts";

/** @param exactIn returns what `exactLooks` found in a source */
export function problemsOf(
  { problems, sources }: StatusReport,
  reader: Reader,
  exactIn: (content: Content | null) => ReadonlyMap<string, Shape.Params> | undefined,
): readonly Shape.Problem[] {
  const groups = sources.flatMap(({ content }) => content?.groups ?? []);
  const keys = sources.map((each) => new Set(each.problems.map(problemKey)));
  return problems.map((problem) => {
    const [own, ...others] = sources.filter((_, at) => keys[at]?.has(problemKey(problem)) === true);
    if (own === undefined) return shownProblem(problem);
    const scope = others.length === 0 ? scopeOf(own.source) : {};
    // The sum of several sources has not been compared with any list.
    const exact = others.length === 0 ? exactIn(own.content)?.get(problemKey(problem)) : undefined;
    const look = exact ?? looksOf(problem, own.source, groups)[0];
    const { cause, first } = problem;
    const isCircuit = cause?.is === "destination" && first !== null;
    const shown = {
      ...shownProblem(problem, scope),
      look: look === undefined ? null : within(scope, look),
      lookLabel: look === undefined || look === exact ? null : labelOf(look),
      resume: isCircuit ? resumeFix(first.deliver_to, own.source) : null,
    };
    if (!reader.isDenied([own, ...others].map(({ source }) => source))) return shown;
    const remedies = shown.remedies.map((fix) => ({ ...fix, verb: null, terms: {} }));
    return { ...shown, remedies, resume: null };
  });
}

function labelOf({ id }: Shape.Params): string {
  return id === undefined ? "Show related messages" : `Show message ${id}`;
}

export function shownProblem(
  { tone, why, then, said, fixes, count }: Problem,
  scope: Shape.Params = {},
): Shape.Problem {
  return {
    tone,
    why: escapeControls(why),
    then: escapeControls(then),
    said: shownError(said),
    look: null,
    lookLabel: null,
    resume: null,
    remedies: fixes
      // A problem that counts its messages is itself the link to that list.
      .filter(({ purpose }) => count === 0 || purpose !== "list")
      .map((fix) => shownFix(fix, scope)),
  };
}

export function shownFix(
  {
    label,
    namedLabel = label,
    command,
    verb,
    params,
    purpose,
  }: Omit<Fix, "verb"> & Pick<Shape.Fix, "verb">,
  scope: Shape.Params = {},
): Shape.Fix {
  const shown = copyable(command);
  const offered = purpose === "seen" ? "seen" : verb;
  return {
    label: escapeControls(label),
    command: shown,
    isCopyable: shown === command,
    verb: offered,
    terms: offered === null ? {} : within(scope, params),
    namedLabel: escapeControls(namedLabel),
  };
}

/** Returns the fix that closes the circuit breakers of a destination. */
export function resumeFix(to: string, source: Source): Shape.Fix {
  const fix = byFilter("Reset circuit breaker", "resume", { to }, source.naming);
  return { ...shownFix(fix, scopeOf(source)), only: "circuit" };
}

/** Returns the parameters that keep a filter to one source. Without them it means all sources. */
export function scopeOf({ name, isOneOfSeveral }: Source): Shape.Params {
  return isOneOfSeveral === true ? { source: name } : {};
}

/** An ID names its source itself. */
function within(scope: Shape.Params, params: Shape.Params): Shape.Params {
  return "id" in params ? params : { ...params, ...scope };
}
